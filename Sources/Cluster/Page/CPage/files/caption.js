'use strict';

// One sentence, large, with its place among others and buttons that lead to them. It knows neither mesh nor film.

class Caption {
  // `turn` is called with -1 for the sentence before, with 0 for the same again, and with 1 for the next.
  constructor(parent, turn) {
    this.parent = parent;
    this.place = element('small');
    this.text = element('span');
    this.back = element('button', { title: 'The step before (←)', onclick: () => turn(-1) }, '← Back');
    this.again = element('button', { title: 'This step again (a)', onclick: () => turn(0) }, 'Again');
    this.next = element('button', { title: 'The next step (→)', class: 'primary', onclick: () => turn(1) }, 'Next →');
    parent.append(element('p', { role: 'status' }, this.place, this.text), element('nav', {}, this.back, this.again, this.next));
    // After a click, the space bar should pause the picture and not press the button again.
    parent.addEventListener('click', ({ detail, target }) => { if (detail) target.blur(); });
    parent.hidden = false;
  }

  // `number` counts from 1; 0 is an introduction.
  show({ text, number, total, isBad = false, isBusy = false }) {
    setText(this.place, number ? `${number} of ${total}` : count(total, 'step'));
    setText(this.text, text);
    this.parent.classList.toggle('bad', isBad);
    this.parent.classList.toggle('busy', isBusy);
    this.back.disabled = number <= 1;
    this.again.disabled = number === 0;
    setText(this.next, number ? 'Next →' : 'Start →');
    this.next.disabled = number === total;
    for (const button of this.parent.querySelectorAll(':disabled')) button.blur();       // with the focus it may swallow keys
  }
}
