'use strict';

// Connects the parts of a finding's page, and keeps what the reader has chosen.

class FindingPage {
  /** @param {Finding} finding */
  constructor(finding) {
    this.finding = finding;
    /** @type {number | null} the number of the last uncovered step; null while the whole story is shown */
    this.step = null;
    /** @type {PastItem | null} */ this.selected = null;
    /** @type {Element | null} where the focus returns when the details close */
    this.opener = null;
    this.wantsAll = false;
    this.timeline = new LifeTimeline(finding, (item) => this.#select(item));
    this.story = new StoryInWords(finding, (item) => { this.#select(item); this.timeline.reveal([item]); }, (step) => this.#visit(step));
    this.#introduce();
    this.#showAnomaly();
    this.#showClientErrors();
    this.#draw();
    this.#open();

    this.#part('walk').onclick = () => { this.#turnTo(1); this.#part('next').focus(); };
    this.#part('back').onclick = () => this.#turn(-1);
    this.#part('next').onclick = () => this.#turn(1);
    this.#part('close').onclick = () => this.#select(null);
    this.#part('all').onclick = () => { this.wantsAll = !this.wantsAll; this.#draw(); this.#turnTo(this.step); };
    addEventListener('hashchange', () => this.#open());
    addEventListener('keydown', (event) => this.#press(event));
    // A phone resizes the window whenever its address bar slides away, which needs no new layout.
    let width = innerWidth;
    addEventListener('resize', () => { if (width !== innerWidth) this.#draw(); width = innerWidth; });
  }

  /** @param {string} id */
  #part(id) { return /** @type {HTMLElement} */ (byId(id)); }

  #introduce() {
    const { about, headline, phases, faults } = this.finding;
    const date = new Date(about.start).toLocaleDateString('en-GB', { dateStyle: 'long' });
    document.title = `${about.name}: ${headline}`;
    setText(this.#part('origin'), `supervisor ${about.command ? 'maelstrom test' : 'hunt'} · ${about.name} · ${sizeText(this.finding)} · ${date}`);
    this.#part('breach').append(...unbroken(headline));
    setText(this.#part('promise'), promiseText(this.finding));
    setText(this.#part('story'), about.story ?? about.command);
    this.#part('saving').hidden = !about.story;
    this.#part('breach').classList.toggle('long', headline.length > 110);
    this.#part('key-fault').hidden = !faults.length;
    for (const version of ['old', 'new']) this.#part(`key-${version}`).hidden = !phases.flat().some(({ state }) => state === version);
  }

  #showAnomaly() {
    const { finding, timeline } = this, { anomaly } = finding.breach;
    if (!anomaly) return;
    document.body.classList.add('with-anomaly');
    this.#part('anomaly').hidden = false;
    this.#part('anomaly').append(...anomalyParts(anomaly, finding, (item) => { this.#select(item); timeline.reveal([item]); }));
  }

  /** Groups the lines by node, so that the clients of other nodes do not interrupt a stack trace. */
  #showClientErrors() {
    const { history: { client_errors: lines = [] }, labelOf } = this.finding, part = this.#part('client-errors');
    part.hidden = !lines.length;
    for (const node of new Set(lines.map((line) => line.node))) {
      const text = lines.filter((line) => line.node === node).map((line) => line.text).join('\n');
      part.append(element('h3', {}, `clients of ${labelOf(node)}`), element('pre', { tabindex: 0 }, text));
    }
  }

  #draw() {
    const { finding, timeline } = this, arrows = chooseArrows(finding, this.wantsAll);
    countRepeats(finding.messages, arrows);
    const dials = chooseDials(finding, this.wantsAll);
    const total = finding.messages.length, hidden = total - arrows.length, reads = finding.calls.length - timeline.calls.length;
    // A test has no connections, and its own notes say which messages its page has.
    const isStory = Boolean(finding.about.story), hasCut = isStory && finding.faults.some(closesConnections);
    const { lists } = finding.history;
    const sentences = [
      !total && isStory && 'No message between nodes was recorded during the story',
      total && 'An arrow shows when a message was sent, not that it arrived',
      hidden && `${hidden} of ${count(total, 'message')} ${hidden === 1 ? 'is' : 'are'} left out${this.wantsAll ? ', near the end' : ''}`,
      [...arrows, ...dials].some(({ times = 1 }) => times > 1) && 'A number after × also counts the later repeats that have no arrow',
      dials.length === ARROW_LIMITS.dials && !this.wantsAll && 'Further failed attempts to connect may be left out',
      lists && finding.calls.some(({ burst }) => burst) && 'A bar with a double border sums up many transactions, including any that also have a bar of their own',
      lists && finding.finalReads.length && 'The final reads of other keys, if any, are left out',
      !lists && reads && `${count(reads, 'final read')} of other keys ${reads === 1 ? 'is' : 'are'} left out`,
      hasCut && 'What a node writes into a cut connection has no arrow',
      ...finding.about.notes,
    ];
    setText(this.#part('omissions'), sentences.filter(Boolean).map((sentence) => `${sentence}.`).join(' '));
    setText(this.#part('all'), this.wantsAll ? 'Show fewer messages' : total > ARROW_LIMITS.all ? 'Show more messages' : 'Show all messages');
    this.#part('all').hidden = !hidden && dials.length === finding.dials.length && !this.wantsAll;
    timeline.draw([...arrows, ...dials].sort(byBeginning));
    timeline.mark(this.selected);
    timeline.coverFrom(this.#coveredFrom());
  }

  /** Returns the time of the first step that the reader has not come to. */
  #coveredFrom() {
    const { steps } = this.finding;
    if (this.step === null || this.step === steps.length) return Infinity;
    // A breach can lie amid the story, and so before the step that precedes it.
    return Math.max(steps[this.step].at, steps[this.step - 1].at + 1);
  }

  #open() { this.#turnTo(location.hash === '#steps' ? 1 : null); }

  /** @param {number} direction */
  #turn(direction) {
    if (this.step !== null) this.#turnTo(Math.min(this.finding.steps.length, Math.max(1, this.step + direction)));
  }

  /** @param {number | null} step */
  #turnTo(step) {
    const { finding: { steps, witnesses }, timeline } = this, time = step === null ? 0 : steps[step - 1].at;
    this.step = step;
    this.story.show(step);
    timeline.coverFrom(this.#coveredFrom());
    if (step === null || step === steps.length) timeline.reveal(witnesses);
    else timeline.scrollTo(timeline.heightOf(time), timeline.heightOf(this.#coveredFrom()));
    this.#part('walk').hidden = step !== null || steps.length === 1;
    for (const [id, end] of /** @type {const} */ ([['back', 1], ['next', steps.length]])) {
      this.#part(id).hidden = step === null;
      // A disabled button would drop the focus.
      this.#part(id).setAttribute('aria-disabled', String(step === end));
    }
    if (step === null) return;
    setText(this.#part('spoken'), `Step ${step} of ${steps.length}: ${steps[step - 1].text}`);
    document.querySelector('[aria-current=step]')?.scrollIntoView({ block: 'nearest' });
  }

  /** @param {ToldStep} step */
  #visit({ item, at, number }) {
    const { finding, timeline } = this;
    if (item) this.#select(item);
    if (number === finding.steps.length) timeline.reveal(finding.witnesses);
    else if (item) timeline.reveal([item]);
    else timeline.scrollTo(timeline.heightOf(at), timeline.heightOf(at));
  }

  /** @param {PastItem | null} item */
  #select(item) {
    const details = this.#part('details');
    this.selected = item;
    this.timeline.mark(item);
    details.hidden = !item;
    if (!item) { /** @type {HTMLElement | null} */ (this.opener)?.focus(); return; }
    this.opener = document.activeElement;
    this.#part('details-title').replaceChildren(...('letter' in item ? [letterMark(item.letter ?? ''), ' '] : []), itemText(item, this.finding));
    this.#part('facts').replaceChildren(...detailsOf(item, this.finding));
    details.scrollTop = 0;
    details.focus({ preventScroll: true });
  }

  /** @param {KeyboardEvent} event */
  #press(event) {
    if (event.altKey || event.ctrlKey || event.metaKey) return;
    if (event.key === 'Escape' && this.selected) this.#select(null);
    if (this.step === null || (event.key !== 'ArrowLeft' && event.key !== 'ArrowRight')) return;
    event.preventDefault();
    this.#turn(event.key === 'ArrowLeft' ? -1 : 1);
  }
}

new FindingPage(new Finding(JSON.parse(byId('run')?.textContent ?? '')));
