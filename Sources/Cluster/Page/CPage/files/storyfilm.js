'use strict';

// A step of a story may take no time at all, or ten seconds of heartbeats. This film gives each step a few
// seconds, and spends most of them on messages and changes. It is made at once, when the whole run is known.

const FOLLOWED_ALIKE = 2;         // messages of one type and direction that a step slows down for, besides the last
const MOST_FOLLOWED = 200;        // in a step; the others pass at the pace that these set
const CHANGE_SECONDS = 0.7;       // how long a new state of a node or a link stays in sight
const STEP_SECONDS = { waiting: 1, flights: 8, changes: 3 };      // the most film that a step spends on each
const REST_SECONDS = 1.1;         // at the end of a step, in which messages land and nodes find their places
const INSTANT_MS = 0.002;         // about the least by which two times since the epoch reliably differ

class StoryFilm extends Film {
  constructor(mesh, source) {
    super(false);
    Object.assign(this, { mesh, source });
  }

  add({ time }) { this.start ??= time; }
  runTo() { return []; }
  follow() {}

  // Films the whole run. Steps begin an instant early, so that none ends on an event of the next.
  shoot() {
    const { steps, end } = this.source;
    const starts = steps.map(({ time }) => time - INSTANT_MS);
    const ends = [...starts.slice(1), Math.max(end, starts.at(-1)) + STEP_APART_MS];
    this.start = Math.min(this.start, starts[0] - INSTANT_MS);
    this.knots = [{ time: this.start, position: 0 }];
    this.#extend(starts[0], STEP_SECONDS.waiting);
    this.steps = steps.map((step, i) => {
      const from = this.end;
      this.#shootStep(starts[i], ends[i] - INSTANT_MS);
      this.#extend(ends[i], REST_SECONDS);
      return { ...step, number: i + 1, from, to: this.end, milliseconds: ends[i] - starts[i] };
    });
  }

  // The step that plays at a position, or has just ended there; undefined before the first.
  stepAt(position) { return this.steps.findLast(({ from }) => from < position); }

  // The mean of the step, because the pace changes with every message. Steps are timed in whole milliseconds.
  slownessAt(position) {
    const step = this.stepAt(position);
    return step ? 1000 * (step.to - step.from) / Math.max(1, step.milliseconds) : 1;
  }

  #shootStep(start, end) {
    const messages = worthFollowing(this.mesh.sentBetween(start, end));
    for (const message of messages) this.followed.add(message);
    const changes = new Set(this.mesh.changes.map(({ time }) => time));
    const moments = new Set([start, end, ...changes, ...messages.flatMap(({ time, latencyMs }) => [time, time + latencyMs])]);
    const times = [...moments].filter((time) => time >= start && time <= end).sort((a, b) => a - b);
    const pieces = times.slice(1).map((to, i) => {
      const from = times[i], flying = messages.filter(({ time, latencyMs }) => time <= from && from < time + latencyMs);
      return {
        to, waiting: STEP_SECONDS.waiting * (to - from) / (end - start), changes: changes.has(from) ? CHANGE_SECONDS : 0,
        flights: FLIGHT_SECONDS * (to - from) / Math.min(...flying.map(({ latencyMs }) => latencyMs)),
      };
    });
    for (const [use, most] of Object.entries(STEP_SECONDS)) {
      const wanted = pieces.reduce((sum, piece) => sum + piece[use], 0);
      if (wanted > most) for (const piece of pieces) piece[use] *= most / wanted;
    }
    for (const piece of pieces) this.#extend(piece.to, piece.waiting + piece.flights + piece.changes);
  }

  #extend(time, seconds) { this.knots.push({ time, position: this.end + seconds }); }
}

// The first messages of each kind show what a step causes, and the last one what leads to the next step.
function worthFollowing(messages) {
  const kinds = Map.groupBy(messages, ({ from, to, type, transaction }) => `${from} ${to} ${type} ${transaction}`);
  return [...kinds.values()].flatMap((alike) => alike.filter((_, i) => i < FOLLOWED_ALIKE || i === alike.length - 1))
    .slice(0, MOST_FOLLOWED);
}
