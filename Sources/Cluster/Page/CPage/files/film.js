'use strict';

// A transaction reaches ten nodes in half a millisecond, far too fast to see. The film is what the page
// plays: quiet time runs as it was, short bursts of messages are stretched until eyes can follow, and the
// next quiet moment is shortened to catch up. Time only moves forwards, so what came first is seen first.
//
// `time` is the mesh's, in milliseconds since the epoch. `position` is the film's, in seconds.

const FLIGHT_SECONDS = 0.75;      // how long a typical message of a stretched burst is seen to fly
const LONGEST_BURST_SECONDS = 3.2;
const SHORT_MS = 60;              // what takes longer, a message or a burst, can be seen as it is
const SHORT_WAVE_MS = 800;        // the same with regions or polled values, whose waves take some tenths of a second
const PATIENCE_SECONDS = 3;       // how far the film may be behind the mesh and still stretch a burst
const BUSY = 100;                 // messages a second from which on it has to catch up first
const CATCH_UP_PACE = 0.3;        // seconds of film for a second of the mesh while it catches up
const NEWS_AFTER_MS = 5_000;      // a type of message that comes more often is routine, and never stretched
const RARE_WINDOW_MS = 10_000;
const MAX_RARE = 20;              // messages of one kind in about that window; enough for two elections among ten nodes
const EXAMPLE_EVERY_MS = 3_000;   // how often the lanes label a message of a more frequent kind
// While the mesh is busy, the page lists only a sample of the transactions. But in a large mesh, a single transaction
// causes enough messages to make the mesh busy. So the page always lists a transaction if no more than this number of
// transactions have begun in the last second.
const FEW_TRANSACTIONS = 5;
// What built-in nodes say to keep their mesh in order is never news, and neither is HTTP's usual answer.
const ROUTINE = ['HANDSHAKE', 'DIGEST', 'SUMMARIES', 'IDS', 'WANT', 'HAVE', 'TUNNELS', 'GRAFT', 'PRUNE', 'WALK', 'SHUFFLE', '200'];

class Film {
  constructor(isLive = true) {
    this.patience = isLive ? PATIENCE_SECONDS : Infinity;
    this.shortMs = SHORT_MS;
    this.start = null;            // the time of the first event
    this.knots = [];              // between two knots time runs evenly, at the pace that the later one names
    this.bursts = [];             // not yet filmed, oldest first
    this.newest = new Map();      // cause → the last of these bursts
    this.heard = new Map();       // kind of message → { time, frequency, labelled } as of the last one
    this.notable = [];            // { time, message, frequency } for the messages that deserve a label in the lanes
    this.traffic = 0;             // messages in about the last second
    this.lastMessage = -Infinity;
    this.latest = [];             // the latest transactions, oldest first, each with the time at which it began
    this.slowUntil = 0;           // when the last of the messages arrives that can be seen as they are
    this.steps = [];              // of a story, with the positions `from` and `to`
    this.followed = new Set();    // messages that a story slows down for
    this.revision = 0;            // raised when positions that were already given out have moved
  }

  // Notes an event that belongs to a burst: a message, or a node that leaves or returns.
  add(report) {
    const { event, time, kind, transaction, missed, isFirst = false, latencyMs, region, start } = report;
    if (event === 'value' || (event === 'site' && region !== 'none')) this.shortMs = SHORT_WAVE_MS;
    if (event === 'site') return;
    if (this.start === null) {
      this.start = time;
      this.knots.push({ time, position: 0, pace: 'real' });
    }
    if (event === 'value') this.#addValue(transaction, start, time);
    if (event === 'node') this.#burst('HANDSHAKE', time).isNews = true;
    if (event !== 'message') return;
    const isNew = transaction !== null && !missed;
    this.traffic = 1 + this.traffic * Math.exp((this.lastMessage - time) / 1000);
    this.lastMessage = time;
    if (isNew && !isFirst) return;                // a duplicate, long after everybody has it
    const burst = this.#burst(isNew ? transaction : kind, time);
    if (isNew || !(time - this.heard.get(kind)?.time < NEWS_AFTER_MS || ROUTINE.includes(kind))) burst.isNews = true;
    if (isNew) {
      this.#rememberTransaction(transaction, time);
      const lastSecond = this.latest.filter((other) => time - other.time < 1000);
      if (lastSecond.length <= FEW_TRANSACTIONS) burst.isOneOfFew = true;
    } else {
      this.#countKind(report);
    }
    if (latencyMs > this.shortMs) {
      burst.visible = true;
      this.slowUntil = Math.max(this.slowUntil, time + latencyMs);
      return;
    }
    burst.end = Math.max(burst.end, time + latencyMs);
    burst.flights += 1;
    burst.flightMs += (latencyMs - burst.flightMs) / burst.flights;
  }

  // Keeps one transaction more than FEW_TRANSACTIONS, which is enough to tell whether that limit has been passed.
  #rememberTransaction(id, time) {
    if (this.latest.some((other) => other.id === id)) return;
    this.latest.push({ id, time });
    if (this.latest.length > FEW_TRANSACTIONS + 1) this.latest.shift();
  }

  #countKind(message) {
    const { kind, time, transaction } = message, last = this.heard.get(kind) ?? { time, frequency: 0, labelled: time };
    const frequency = 1 + last.frequency * Math.exp(-Math.abs(time - last.time) / RARE_WINDOW_MS);
    const isDue = frequency <= MAX_RARE || time - last.labelled >= EXAMPLE_EVERY_MS;
    this.heard.set(kind, { time, frequency, labelled: isDue ? time : last.labelled });
    if (isDue && kind && transaction === null && !ROUTINE.includes(kind)) insert(this.notable, { time, message, frequency });
  }

  // Nobody knows which messages carry a polled value, so each node that gets it counts as one flight.
  #addValue(id, start, time) {
    if (time < this.knots.at(-1).time) this.revision += 1;      // the diagram has painted this moment without the value
    this.slowUntil = Math.max(this.slowUntil, time);
    if (time - start > this.shortMs) return;
    const burst = this.#burst(id, start);
    burst.end = Math.max(burst.end, time);
    burst.flights += 1;
    Object.assign(burst, { flightMs: (burst.end - start) / burst.flights, isNews: true, isValue: true });
  }

  get end() { return this.knots.at(-1).position; }

  // Seconds that the film is behind the mesh.
  get lag() {
    const last = this.knots.at(-1);
    const lag = last.position - (last.time - this.start) / 1000;
    return lag > 0.001 ? lag : 0;
  }

  positionOf(time) {
    const knots = this.knots, last = knots.at(-1);
    if (time >= last.time) {
      const pace = this.#hurries ? CATCH_UP_PACE : 1;
      return Math.max((time - this.start) / 1000, last.position + pace * (time - last.time) / 1000);
    }
    const i = Math.max(1, lastAt(knots, time) + 1);
    const a = knots[i - 1], b = knots[i];
    return a.position + (b.position - a.position) * (time - a.time) / (b.time - a.time);
  }

  timeAt(position) {
    const [a, b] = this.#around(position);
    return b ? a.time + (b.time - a.time) * (position - a.position) / (b.position - a.position) : a.time;
  }

  // How many times slower than the mesh the film runs at `position`.
  slownessAt(position) {
    const [a, b] = this.#around(position);
    return b ? 1000 * (b.position - a.position) / (b.time - a.time) : 1;
  }

  // The stretched pieces between two positions, with the time that they took in the mesh.
  stretchedBetween(from, to) {
    const pieces = [];
    for (let i = Math.max(1, lastAt(this.knots, from, 'position')); i < this.knots.length; i++) {
      const a = this.knots[i - 1], b = this.knots[i];
      if (a.position > to) break;
      if (b.pace === 'stretched') pieces.push({ from: a.position, to: b.position, milliseconds: b.time - a.time });
    }
    return pieces;
  }

  // Films what happened until shortly before `now`. Returns the causes of the bursts that can be seen.
  runTo(now) {
    const seen = [];
    while (this.bursts.length && this.bursts[0].start <= now - this.shortMs) {
      const burst = this.bursts.shift();
      if (this.newest.get(burst.cause) === burst) this.newest.delete(burst.cause);
      this.#append(burst.start);
      const isBusy = this.traffic > BUSY, mayStretch = this.lag <= (burst.isValue ? 2 * this.patience : isBusy ? 0 : this.patience);
      const isStretched = mayStretch && burst.isNews && this.#stretch(burst);
      if (isStretched || burst.visible || burst.isOneOfFew || !isBusy) seen.push(burst.cause);
    }
    this.#append(now - this.shortMs);
    return seen;
  }

  // Stretches the beginning of a transaction's way through the mesh, long after it was filmed.
  follow({ start, carriers }) {
    const messages = [...carriers.values()].filter(({ time, latencyMs }) => time + latencyMs - start < this.shortMs);
    const end = Math.max(start, ...messages.map(({ time, latencyMs }) => time + latencyMs));
    this.#stretch({ start, end, flightMs: mean(messages.map(({ latencyMs }) => latencyMs)) });
  }

  forgetBefore(time) {
    this.knots.splice(0, Math.max(0, lastAt(this.knots, time)));
    this.notable.splice(0, lastAt(this.notable, time) + 1);
    for (const [kind, last] of this.heard) if (last.time < time) this.heard.delete(kind);
  }

  // Gives a burst as much film as it takes to follow it. Returns whether that was possible.
  #stretch({ start, end, flightMs }) {
    const duration = end - start;
    if (duration <= 0 || duration > this.shortMs || flightMs === 0) return false;
    const margin = flightMs / 5;
    const from = Math.max(this.start, start - margin), to = end + margin;
    this.#append(to);
    const first = this.positionOf(from), last = this.positionOf(to);
    const seconds = Math.min(LONGEST_BURST_SECONDS, FLIGHT_SECONDS * duration / flightMs);
    if (last - first >= seconds) return true;

    const after = this.knots.filter((knot) => knot.time > to);
    for (const knot of after) knot.position += first + seconds - last;
    this.knots = [
      ...this.knots.filter((knot) => knot.time < from),
      { time: from, position: first, pace: this.knots.find((knot) => knot.time >= from).pace },
      { time: to, position: first + seconds, pace: 'stretched' },
      ...after,
    ];
    this.revision += 1;
    return true;
  }

  // The burst that something at `time` belongs to.
  #burst(cause, time) {
    let burst = this.newest.get(cause);
    if (!(time - burst?.end < this.shortMs / 4)) {
      burst = { cause, start: time, end: time, flights: 0, flightMs: 0, visible: false, isNews: false, isOneOfFew: false };
      this.bursts.push(burst);
      this.newest.set(cause, burst);
    }
    burst.end = Math.max(burst.end, time);
    return burst;
  }

  // The knots before and after a position; the second is missing as long as there is only one.
  #around(position) {
    const after = Math.max(1, lastAt(this.knots, position, 'position') + 1);
    const i = Math.max(0, Math.min(after, this.knots.length - 1) - 1);
    return [this.knots[i], this.knots[i + 1]];
  }

  get #hurries() { return this.lag > 0 && this.knots.at(-1).time >= this.slowUntil; }

  #append(time) {
    const last = this.knots.at(-1);
    if (time <= last.time) return;
    const paceEnds = this.lag === 0 ? time
      : this.#hurries ? last.time + 1000 * this.lag / (1 - CATCH_UP_PACE) : this.slowUntil;
    const next = { time: Math.min(time, paceEnds), pace: this.#hurries ? 'hurried' : 'real' };
    next.position = this.positionOf(next.time);
    if (last.pace === next.pace && this.knots.length > 1) Object.assign(last, next);
    else this.knots.push(next);
    this.#append(time);
  }
}
