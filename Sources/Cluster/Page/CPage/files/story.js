'use strict';

// Tells a saved lesson step by step: the caption, the list of all steps, and their marks on the slider.

const INTO_STEP_SECONDS = 0.001;         // the very beginning of a step is still the end of the one before

class Story {
  // The first step plays only when the viewer asks for it.
  constructor({ film, player, view }) {
    Object.assign(this, { film, player, view });
    this.caption = new Caption(byId('caption'), (direction) => this.turn(direction));
    this.rows = film.steps.map((step) => this.#createRow(step));
    byId('panel').prepend(element('ol', { id: 'steps', 'aria-label': 'Steps' }, ...this.rows));
    byId('timeline').prepend(...film.steps.map((step) => this.#createMark(step)));
    document.body.classList.add('story');
    player.stops = film.steps.map(({ to }) => to);
    player.pause();
    player.seek(film.steps[0].from);
  }

  // Plays the next step, with -1 the one before, with 0 the same again.
  turn(direction) {
    const { film, player } = this, wanted = (film.stepAt(player.position)?.number ?? 0) + direction;
    if (wanted <= film.steps.length) this.#play(film.steps[Math.max(0, wanted - 1)]);
  }

  show({ position }) {
    const { number = 0, text = LESSON_OPENING } = this.film.stepAt(position) ?? {};
    if (number === this.shown) return;
    this.shown = number;
    this.caption.show({ text, number, total: this.rows.length });
    this.rows.forEach((row, i) => row.setAttribute('aria-current', i + 1 === number && 'step'));
    this.rows[number - 1]?.scrollIntoView({ block: 'nearest' });
  }

  #play({ from }) {
    this.view.pointed = null;
    this.player.seek(from + INTO_STEP_SECONDS);
    this.player.play();
  }

  #createRow(step) {
    return element('li', {},
      element('button', { onclick: () => this.#play(step) }, element('b', {}, step.number), element('span', {}, step.text)));
  }

  #createMark({ from }) {
    const mark = element('i');
    mark.style.setProperty('--share', from / this.film.end);
    return mark;
  }
}
