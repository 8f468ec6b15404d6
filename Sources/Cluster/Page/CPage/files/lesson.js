'use strict';

// Leads through LESSON_STEPS on the running mesh. The address holds the step, as ?lesson=4, so a reload goes on there.
// Step 0 is the opening, which changes nothing: the teacher asks the class before the first step plays.

class Lesson {
  constructor({ source, mesh, player, view, select }) {
    Object.assign(this, { source, mesh, player, view, select });
    this.tape = new Tape();
    this.number = null;                  // of the step; null without a lesson
    this.playing = Promise.resolve();
    const asked = new URLSearchParams(location.search).get('lesson');
    this.wanted = asked === null ? null : within(parseInt(asked, 10) || 0, 0, LESSON_STEPS.length);
    byId('lesson').hidden = false;
    byId('lesson').addEventListener('click', () => (this.isOn ? this.#end() : this.#offer(0)));
  }

  get isOn() { return this.number !== null; }

  // Plays the next step, with -1 the one before, with 0 the same again.
  turn(direction) {
    if (this.isOn && LESSON_STEPS[this.number + direction - 1]) this.#play(this.number + direction);
  }

  // Opens the step of the address once the daemon answers, and repeats a step that the daemon's absence has spoilt.
  follow() {
    const isAway = this.source.trouble !== null;
    if (isAway && this.isOn && this.wanted === null) {
      this.wanted = this.number;
      this.step.abort();
      this.#say('The lesson goes on when the mesh is back.', { isBusy: true });
    } else if (!isAway && this.wanted !== null) {
      if (this.isOn) this.#play(this.number); else this.#offer(this.wanted);
      this.wanted = null;
    }
  }

  #offer(number) {
    // A link from another site has the cookie, but not the key.
    if (byId('name').textContent === LESSON_MESH && sessionStorage.getItem('key')) { this.#play(number); return; }
    byId('agree').onclick = () => this.#play(number);
    byId('consent').showModal();
  }

  #play(number) {
    this.#moveTo(number);
    this.select({});
    this.view.chosen = null;
    this.player.goLive();
    if (number === 0) { this.#say(LESSON_OPENING); return; }
    this.#say(LESSON_STEPS[number - 1].intro, { isBusy: true });
    const { signal } = this.step;
    // The last request of an aborted step must not overtake the first one of this step.
    this.playing = this.playing.then(() => signal.aborted || this.#perform(number, signal));
  }

  async #perform(number, signal) {
    const { source, mesh, player, tape } = this, { play, shows } = LESSON_STEPS[number - 1];
    const say = (text, mood) => signal.aborted || this.#say(text, mood);
    const stage = new Stage({ source, mesh, player, tape, signal, say, inherited: this.left });
    try {
      const text = await play(stage);
      await stage.shown(mesh.changes.at(-1).time);
      await stage.rest(LOOK_MS);         // the last verdict is still on its way to the tape
      tape.keep({ number, text, shows, end: stage.now });
      say(text);
    } catch (error) {
      say(`This step has stopped: ${error.message}`, { isBad: true });
    }
    this.left = stage.left;
    tape.discard();
  }

  #end() {
    this.#moveTo(null);
    this.wanted = null;
  }

  #moveTo(number) {
    this.step?.abort();
    this.step = new AbortController();
    this.number = number;
    this.caption ??= new Caption(byId('caption'), (direction) => this.turn(direction));
    byId('caption').hidden = !this.isOn;
    byId('lesson').textContent = this.isOn ? 'End lesson' : 'Lesson';
    document.documentElement.classList.toggle('lesson', this.isOn);
    const address = new URL(location);
    if (this.isOn) address.searchParams.set('lesson', number); else address.searchParams.delete('lesson');
    history.replaceState(null, '', address);
  }

  #say(text, mood) { this.caption.show({ text, number: this.number, total: LESSON_STEPS.length, ...mood }); }
}
