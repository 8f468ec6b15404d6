'use strict';

// The running mesh as one step of the lesson uses it. Once `signal` has aborted the step, every action and wait throws.

const LESSON_MESH = 'mesh-lesson';       // the name of the cluster that `supervisor lesson` makes
const LESSON_NODES = 9;
const LEARNER = 'node-10';
const DEAD_SECONDS = 3_600;              // longer than a class talks about it
const BEAT_MS = 600;                     // lets the class see one change before the next
const MOST_SETTLING_MS = 3_000;
const LOOK_MS = 100;
const MOST_LOOKS = 600;                  // the halves of a partial mesh may need 45 s to find each other
const REVIVALS = { created: 'start', stopped: 'start', backoff: 'start', failed: 'start', paused: 'resume' };

const lastArrival = ({ stored }) => Math.max(...stored.values());

class Stage {
  // `inherited` is what the step before has left.
  constructor({ source, mesh, player, tape, signal, say, inherited }) {
    Object.assign(this, { source, mesh, player, tape, signal, say, inherited });
  }

  get now() { return Date.now() + this.source.clock; }
  get names() { return this.status.nodes.map(({ name }) => name); }
  get isLessonMesh() { return this.status.name === LESSON_MESH; }
  get isFull() { return !this.status.mesh.degree && !this.status.mesh.sparse; }

  // Pools only grow, so no payment has this number yet. If they are unknown, the time serves.
  get newCoin() { return this.status.mesh.converged === null ? Math.round(this.now) : 1 + this.largestPool; }
  get largestPool() { return Math.max(...this.status.nodes.map(({ transactions }) => transactions ?? 0)); }

  without(node) { return this.names.filter((name) => name !== node); }

  // Makes a healthy mesh of whatever there is.
  async prepare() {
    await this.#look();
    if (this.source.silence) throw new Error(this.source.silence);
    await this.act('heal');
    await this.#look();
    if (this.isLessonMesh && this.names.includes(LEARNER)) await this.act('remove', { node: LEARNER });
    await this.#until('a node does not stop', () => this.status.nodes.every(({ state }) => state !== 'stopping'));
    for (const { name, state } of this.status.nodes) if (REVIVALS[state]) await this.act(REVIVALS[state], { node: name });
    const regulars = this.names.filter((name) => nodeNumber(name) <= LESSON_NODES);
    if (regulars.length < LESSON_NODES) await this.act('add', { up_to: this.names.length + LESSON_NODES - regulars.length });
    await this.#allReady();
    await this.settle();
    this.begin();
  }

  // The step proper begins here: the picture and the tape skip its preparation.
  begin() {
    if (this.player.live) this.player.goLive();
    this.tape.begin(this.source.advance());
  }

  // Hands a broken mesh on to the next step.
  leave(kind, details) {
    this.left = { kind, shape: this.#shape, ...details };
    return this.left;
  }

  // What the step before has left; null if that is something else, or if somebody has changed the mesh since.
  async inherit(kind) {
    await this.#look();
    if (this.inherited?.kind !== kind || this.inherited.shape !== this.#shape) return null;
    this.begin();
    return this.inherited;
  }

  // A page cannot choose the program of a node, so in the user's own cluster the user does.
  async admitLearner() {
    if (this.isLessonMesh) await this.act('add');
    else if (!this.names.includes(LEARNER)) {
      this.say(`Your turn: write “overrides: {${LEARNER}: {command: [your, program]}}” into cluster.yaml, `
        + 'then type “supervisor down --keep && supervisor up 10”.');
      while (!this.mesh.arrangements.at(-1).names.includes(LEARNER)) await this.rest(BEAT_MS);
    }
    await this.#allReady();
    await this.settle();
  }

  // Sends a transaction to the first of these nodes, and returns its wave once all of them were seen to get it.
  async pay(to, names, coin = this.newCoin) {
    const data = { from: 'Ada', to, coin }, { id } = identify(JSON.stringify({ data }));
    await this.act('send', { node: names[0], data: JSON.stringify(data) });
    await this.#until(`${names[0]} does not pass the transaction on`, () => this.mesh.transactions.has(id));
    const wave = this.mesh.transactions.get(id);
    this.mesh.colour(wave);
    await this.reach(wave, names);
    return wave;
  }

  spread() { return this.pay('Ben', this.names); }

  async reach({ stored }, names) {
    await this.#until('the transaction does not reach every node', () => names.every((name) => stored.get(name) <= this.now));
    await this.shown(lastArrival({ stored }));
  }

  // Waits for the mesh, and then briefly for steady links and equal pools: a learner's program may never catch up.
  async settle() {
    const end = this.now + MOST_SETTLING_MS;
    const isCalm = () => this.status.mesh.converged !== false && this.now > this.mesh.changes.at(-1).time + BEAT_MS;
    await this.#until('the mesh does not form', () => this.status.mesh.formed && (isCalm() || this.now > end));
  }

  // Waits until the picture, which stretches short moments and can be paused, has shown this time.
  async shown(time) {
    while (this.player.time < time) await this.rest(LOOK_MS);
  }

  async act(verb, details) {
    this.signal.throwIfAborted();
    await this.source.act(verb, details);
  }

  // A hidden page hears no messages and gets no frames, so the step waits with it.
  async rest(ms) {
    await new Promise((resolve) => setTimeout(() => requestAnimationFrame(resolve), ms));
    this.signal.throwIfAborted();
  }

  get #shape() { return [this.status.mesh.faults.revision, ...this.status.nodes.map(({ pid, state }) => pid + state)].join(); }

  #allReady() { return this.#until('a node does not start', () => this.status.nodes.every(({ state }) => state === 'ready')); }

  async #look() { this.status = await this.source.status(); }

  async #until(complaint, holds) {
    for (let looks = 0; looks < MOST_LOOKS; looks++) {
      await this.#look();
      if (holds()) return;
      const failed = this.status.nodes.find(({ state }) => state === 'failed');
      if (failed) throw new Error(`${failed.name} has failed: ${failed.last_exit?.summary ?? failed.reason}`);
      await this.rest(LOOK_MS);
    }
    throw new Error(complaint);
  }
}
