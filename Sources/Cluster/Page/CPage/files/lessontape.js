'use strict';

// Keeps the steps of a lesson for saving. The daemon remembers neither earlier links nor an earlier cluster, so each
// take holds the page's own events: how everything stood when the step began, and what happened then.

const MOST_TAKE_EVENTS = 5_000;          // beyond them a take gets no further messages
const MOST_TAPE_CHARACTERS = 2e6;        // what a tab may store; beyond them the oldest takes go

class Tape {
  constructor() {
    this.standing = new Map();           // the latest event about each node, each link, the faults and the verdict
    this.take = null;
    this.takes = JSON.parse(sessionStorage.getItem('lesson')) ?? [];      // the page reloads for a new cluster
  }

  add(event) {
    if (['log', 'missed', 'traffic'].includes(event.event)) return;
    if (event.event === 'message') {
      if (this.take?.events.length < MOST_TAKE_EVENTS) this.take.events.push({ ...event });
      return;
    }
    const key = `${event.event} ${event.node ?? event.link}`;
    const gist = (one) => JSON.stringify({ ...one, time: 0, memoryBytes: 0, sent: 0, received: 0 });
    if (gist(event) !== gist(this.standing.get(key))) this.take?.events.push(event);
    if (event.state === 'closed') this.standing.delete(key); else this.standing.set(key, event);
  }

  begin(time) { this.take = { time, events: [...this.standing.values()].map((event) => ({ ...event, time })) }; }
  discard() { this.take = null; }

  // A repeated step replaces its take.
  keep({ number, text, end, shows = [] }) {
    const events = this.take.events.filter(({ type }) => !type || ['TRANSACTION', ...shows].includes(type));
    if (this.takes.at(-1)?.number === number) this.takes.pop();
    this.takes.push({ number, text, time: this.take.time, end, events });
    while (JSON.stringify(this.takes).length > MOST_TAPE_CHARACTERS) this.takes.shift();
    sessionStorage.setItem('lesson', JSON.stringify(this.takes));
  }

  // The document that a Recording plays.
  get run() {
    const { takes } = this, written = (time) => new Date(time).toISOString();
    if (takes.length === 0) throw new Error('Play a step to its end, then save');
    return {
      version: 1, name: 'lesson', saved: written(takes.at(-1).end), notes: ['Without routine messages'],
      steps: takes.map(({ time, text }) => ({ time: written(time), text })),
      lesson: takes.flatMap((take, i) => [...leftovers(takes[i - 1]?.events ?? [], take), ...take.events]),
    };
  }
}

// Events that end the nodes and links of the take before, as far as this one begins without them.
function leftovers(before, { time, events }) {
  const first = events.filter((event) => event.time === time);
  return Object.entries({ link: 'closed', node: 'removed' }).flatMap(([kind, state]) => before
    .filter((old) => old.event === kind && old.state !== state && !first.some((event) => event[kind] === old[kind]))
    .map((old) => ({ ...old, time, state })));
}
