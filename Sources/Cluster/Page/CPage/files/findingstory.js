'use strict';

// The story in words, and the list of the witnesses.

const STORY_LIMITS = {
  /** A longer story is folded, except for the steps with a witness and the faults around them. */
  steps: 12,
  /** If a story has at most so many faults, none is folded. */
  faults: 6,
  /** The most witnesses in the list, half from each end. */
  witnesses: 8,
  /** The most letters of witnesses after a step. */
  letters: 4,
};

class StoryInWords {
  /**
   * @param {Finding} finding
   * @param {(item: PastItem) => void} select
   * @param {(step: ToldStep) => void} visit
   */
  constructor(finding, select, visit) {
    this.finding = finding;
    this.visit = visit;
    const { steps, witnesses } = finding, listed = listedWitnesses(witnesses);
    const calls = listed.filter((witness) => witness.is === 'message' || !witness.isFinal);
    /** @type {(one: PastItem, other: PastItem) => boolean} */
    const overlap = (one, other) => one.began <= other.ended && other.began <= one.ended;
    /** @param {ToldStep} step */
    const matters = ({ number, item, witnesses: own }) => number === steps.length || own.some((one) => listed.includes(one))
      || item?.is === 'crash' || (item?.is === 'fault' && (finding.faults.length <= STORY_LIMITS.faults || calls.some((call) => overlap(item, call))));
    this.folded = new Set(steps.length > STORY_LIMITS.steps ? steps.filter((step) => !matters(step)) : []);
    // A button for one step would take as much room as the step.
    for (const step of [...this.folded]) {
      if (!this.folded.has(steps[step.number - 2]) && !this.folded.has(steps[step.number])) this.folded.delete(step);
    }

    byId('witnesses')?.append(...listed.flatMap((witness, index) => {
      const skipped = witnesses.indexOf(witness) - witnesses.indexOf(listed[index - 1]) - 1;
      const words = element('span', {}, ...unbroken(itemText(witness, finding)), element('small', {}, timingText(witness, listed[index - 1], finding)));
      const row = element('li', {}, element('button', { onclick: () => select(witness) }, letterMark(witness.letter ?? ''), words));
      return skipped > 0 ? [element('li', { class: 'soft' }, `and ${skipped} more, marked in the timeline`), row] : [row];
    }));
  }

  /** @param {number | null} current the number of the last step to show; null for the whole story */
  show(current) {
    const { steps } = this.finding, rows = [];
    for (let index = 0; index < (current ?? steps.length); index++) {
      const start = index;
      if (current !== null || !this.folded.has(steps[index])) { rows.push(this.#row(steps[index], current)); continue; }
      while (this.folded.has(steps[index + 1])) index++;
      rows.push(this.#fold(steps.slice(start, index + 1)));
    }
    byId('steps')?.replaceChildren(...rows);
    byId('proof')?.toggleAttribute('hidden', !this.finding.witnesses.length || (current ?? steps.length) < steps.length);
  }

  /** @type {(step: ToldStep, current: number | null) => HTMLElement} */
  #row(step, current) {
    const isBreach = step.number === this.finding.steps.length, { witnesses } = step;
    const letters = witnesses.slice(0, STORY_LIMITS.letters).flatMap(({ letter = '' }) => [' ', letterMark(letter)]);
    const marks = element('span', { class: 'whole' }, ...letters, witnesses.length > STORY_LIMITS.letters ? ' …' : '');
    const words = element('span', {}, element('bdi', {}, ...unbroken(step.text)), ' ', marks);
    const number = element('b', { class: isBreach ? 'number bad' : 'number' }, step.number);
    return element('li', { class: isBreach ? 'bad' : '', 'data-step': step.number, 'aria-current': step.number === current && 'step' },
      element('button', { onclick: () => this.visit(step) }, number, words));
  }

  /** @param {ToldStep[]} steps */
  #fold(steps) {
    const unfold = () => {
      for (const step of steps) this.folded.delete(step);
      this.show(null);
      /** @type {HTMLElement | null} */ (document.querySelector(`[data-step="${steps[0].number}"] button`))?.focus();
    };
    const faults = steps.filter(({ item }) => item?.is === 'fault').length;
    const text = `Show steps ${steps[0].number} to ${steps[steps.length - 1].number}${faults ? `, with ${count(faults, 'fault')}` : ''}`;
    return element('li', { class: 'fold' }, element('button', { onclick: unfold }, text));
  }
}

/** @param {Witness[]} witnesses */
function listedWitnesses(witnesses) {
  const half = STORY_LIMITS.witnesses / 2;
  return witnesses.filter((_, index) => index < half || index >= witnesses.length - half);
}

/**
 * Returns when a witness began, relative to the previous one if possible: many breaches depend on whether two calls overlap.
 * @param {Witness} witness
 * @param {Witness | undefined} before
 * @param {Finding} finding
 */
function timingText(witness, before, { occasion }) {
  if (witness.is === 'message') return witness.began < 0 ? 'sent before the story' : `sent at ${spanText(witness.began)}`;
  if (witness.isFinal) return `after ${occasion}, at ${spanText(witness.began)}`;
  if (before?.is !== 'call') return `began at ${spanText(witness.began)}, and took ${spanText(witness.ended - witness.began)}`;
  if (witness.began <= before.ended) return `began while ${before.letter} was still open`;
  // A refused or unknown call may have ended without an answer.
  const end = before.outcome === 'acknowledged' || before.outcome === 'mismatch' ? 'was answered' : 'had ended for its client';
  return `began ${spanText(witness.began - before.ended)} after ${before.letter} ${end}`;
}
