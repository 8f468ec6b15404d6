'use strict';

// The running mesh: what the daemon reports, and what it is asked to do. Everything is a request to the
// control API, which the daemon serves under /v1 to a page that has a session.

const HOLD_MS = 40;               // nodes report up to 5 ms late, and a busy machine takes its time
const HISTORY_MS = 180_000;       // how much of the past a new page asks for
const STATUS_EVERY_MS = 2_000;    // at least; a large mesh has a long status and is asked less often
const PROGRESS_EVERY_MS = 250;    // instead, while a node catches up
const STATUS_AFTER_MS = 60;       // after an event, so that many events cause one request
const STATUS_MS_PER_NODE = 5;     // added to it
const RETRY_MS = 1_000;
const PATIENCE_MS = 10_000;       // with the status and a session, which the daemon answers at once
const NO_ANSWER = 'The supervisor does not answer';
const NO_KEY = 'Open the address that “supervisor ui” prints';
const LOG_LINES = 60;
const MASKED_AT_ONCE = 200_000;   // characters of a recording; in UTF-8 they fit into the body of a request
const MOST_PER_TURN = 4_000;      // messages that are read one by one in `TURN_MS`; the others are counted
const TURN_MS = 1_000;
const PEOPLE = ['ada', 'ben', 'cleo', 'dan', 'eve', 'finn', 'gus', 'hana'];

class Stream {
  constructor(mesh) {
    this.isLive = true;
    this.mesh = mesh;             // has the labels for remarks
    this.held = [];               // what was told and is not shown yet
    this.stream = null;
    this.cursors = { events: 0, messages: 0 };
    this.supervisor = null;       // the daemon's process; another one counts messages anew
    this.clock = 0;               // how far the daemon's clock is ahead
    this.turn = { ends: 0, read: 0, missed: 0 };
    this.trouble = 'Connecting';  // why nothing comes; null if all is well
    this.silence = '';            // why there are no messages
    this.findings = [];           // the notes of the status
    this.labelledFindings = null; // the same with labels, if the daemon has sent them
    this.isDown = false;          // the cluster was taken down
    this.pass = null;
    this.isProven = false;        // the daemon has shown its proof since the stream last ended
  }

  // Calls `listener` with everything that is remembered, then with all that happens.
  subscribe(listener) {
    this.listener = listener;
    this.reports = new Reports((event) => this.held.push(event));
    document.addEventListener('visibilitychange', () => { if (document.hidden) this.#close(); else this.#open(); });
    // An address that is pasted into this tab loads nothing by itself.
    addEventListener('hashchange', () => { if (this.#takeKey() && this.trouble) reload(); });
    if (!document.hidden) this.#open();
  }

  // Tells what happened until shortly before now, in order, and returns that moment.
  advance() {
    const until = Date.now() + this.clock - HOLD_MS;
    if (this.turn.missed) this.#countMissed();
    if (this.held.length) {
      const due = this.held.filter(({ time }) => time <= until).sort((a, b) => a.time - b.time);
      if (due.length) this.held = this.held.filter(({ time }) => time > until);
      for (const event of due) this.listener(event);
    }
    return until;
  }

  // Asks for a change. Throws what the daemon says against it, and may return a remark.
  async act(verb, { node, link, ...details } = {}) {
    switch (verb) {
      case 'add': return this.#changeNodes('POST', '/v1/nodes', JSON.stringify(details, ['up_to', 'role']));
      case 'kill': await this.#ask('POST', `/v1/nodes/${node}/kill${details.seconds ? `?for=${details.seconds}` : ''}`); break;
      case 'remove': return this.#changeNodes('DELETE', `/v1/nodes/${node}`);
      case 'rebind': await this.#ask('POST', `/v1/nodes/${node}/rebind`); return `The NAT of ${this.mesh.labelOf(node)} has forgotten its mappings`;
      case 'send': return this.#send(node, details.data ?? JSON.stringify((await this.#askJSON('/v1/status')).sample) ?? anyPayment());
      case 'save': save(`${byId('name').textContent}.html`, await (details.run ? this.pageWith(details.run) : this.recording())); return;
      case 'heal': await this.#ask('DELETE', '/v1/faults'); break;
      case 'faults': await this.#changeFaults((faults) => ({ ...faults, ...details })); break;
      case 'partition': await this.#changeFaults((faults) => ({ ...faults, partition: details.groups })); break;
      case 'slow-motion': await this.#changeFaults((faults, status) => slowed(faults, status, details.on)); break;
      case 'impair': await this.#impair(link.split(' '), details); break;
      default: await this.#ask('POST', `/v1/nodes/${node}/${verb}`);       // start, stop, restart, pause, resume
    }
    this.#askStatus();
  }

  // Adds or removes nodes, and returns the notes of the answer.
  async #changeNodes(method, path, body) {
    const { notes = [], labelled_notes: labelled } = JSON.parse(await this.#ask(method, path, body));
    this.#askStatus();
    return (labelled ?? notes).join('\n');
  }

  async #send(node, data) {
    const receipt = JSON.parse(await this.#ask('POST', `/v1/transactions${node ? `?node=${node}` : ''}`, data));
    this.#askStatus();
    const label = this.mesh.labelOf(receipt.node);
    if (receipt.reply) return `${label} answers ${JSON.stringify(receipt.reply)}`;
    return receipt.duplicate && `Already stored: ${label} has this transaction`;
  }

  // The status, with the pools as they are at this moment.
  status() { return this.#askJSON('/v1/status?sync=1'); }

  // The newest lines of a node's log, oldest first.
  async logOf(node) {
    return readLines(await this.#ask('GET', `/v1/logs?node=${node}&lines=${LOG_LINES}`));
  }

  // A page with all that the daemon remembers in it, which needs no server. The daemon has it without a run.
  async recording() {
    const [status, logs] = await Promise.all([this.#askJSON('/v1/status'), this.#ask('GET', `/v1/logs?lines=${LOG_LINES}`)]);
    const run = {
      version: 1, name: status.name, saved: new Date(this.#now).toISOString(), status,
      notes: [this.silence].filter(Boolean),
      events: await this.#past('events'), messages: await this.#past('messages'), logs: readLines(logs),
    };
    [run.status] = await this.#masked([{ ...status, nodes: [] }]);
    run.status.nodes = await this.#masked(status.nodes);
    for (const kind of ['events', 'messages', 'logs']) run[kind] = await this.#masked(run[kind]);
    return this.pageWith(run);
  }

  // Returns the documents without secrets. Only the daemon knows the secrets.
  async #masked(documents) {
    const parts = [[]];
    let length = 0;
    for (const text of documents.map((entry) => JSON.stringify(entry))) {
      if (length + text.length > MASKED_AT_ONCE) { parts.push([]); length = 0; }
      parts.at(-1).push(text);
      length += text.length;
    }
    const masked = [];
    for (const part of parts) masked.push(JSON.parse(await this.#ask('POST', '/v1/mask', `[${part.join(',')}]`)));
    return masked.flat();
  }

  async pageWith(run) {
    const place = 'id="run">', page = await this.#ask('GET', '/saved.html');
    return page.replace(place, () => place + JSON.stringify(run).replaceAll('<', '\\u003c'));
  }

  // Connection

  async #open() {
    if (this.opening || this.stream) return;
    this.opening = true;
    try {
      await this.#enter();
      const status = await this.#askJSON('/v1/status');
      // Browsers have no cryptography for plain http from another machine.
      const grant = crypto.subtle && await this.#ask('POST', '/v1/pass');
      this.pass = grant ? new Pass(grant) : null;
      const { pid } = status.supervisor;
      if (this.supervisor === null) await this.#readPast(status);
      else if (this.supervisor !== pid) await this.#beginAgain();
      this.supervisor = pid;
      document.title = status.name;
      byId('name').textContent = status.name;
      this.#readStatus(status, this.#now);
      this.trouble = null;
      this.isDown = false;
      if (!document.hidden) this.#follow();
    } catch (error) {
      this.#retry(error.message);
    }
    this.opening = false;
  }

  // Exchanges the key in the address for a cookie. The key stays in this tab, for a daemon that has forgotten it.
  async #enter() {
    if (this.#takeKey()) await request('POST', '/session', sessionStorage.getItem('key'));
  }

  #takeKey() {
    if (location.hash.length <= 1) return false;
    sessionStorage.setItem('key', location.hash.slice(1));
    history.replaceState(null, '', location.pathname + location.search);
    return true;
  }

  // Anybody may have the port while no stream is open. A new cluster shares no past with the one shown.
  async #requireProof() {
    if (!this.pass || this.isProven) return;
    const { ticket, isNew } = await this.pass.check();
    this.isProven = !document.hidden;
    if (!isNew) return;
    sessionStorage.setItem('key', ticket);
    await reload();
  }

  // What the daemon remembers of a stream. Programs of one's own may run without the wire, which reads their
  // messages: then everything else is shown, and why there are none.
  async #past(name) {
    try {
      const text = await this.#ask('GET', `/v1/${name}?since=0&follow=false`);
      return [...text.matchAll(/^data: (.*)$/gm)].map(([, data]) => JSON.parse(data));
    } catch (error) {
      if (name !== 'messages' || !(error instanceof Refusal)) throw error;
      this.silence = error.message;
      return [];
    }
  }

  async #readPast(status) {
    const [events, messages] = await Promise.all([this.#past('events'), this.#past('messages')]);
    this.cursors = { events: events.at(-1)?.cursor ?? 0, messages: messages.at(-1)?.cursor ?? 0 };
    this.reports.past({ status, events, messages }, this.#now - HISTORY_MS);
  }

  // Another daemon counts messages anew, and that of another cluster events too. It may also have other nodes,
  // whose messages can be read or not.
  async #beginAgain() {
    this.silence = '';
    const [events] = await Promise.all([this.#past('events'), this.#past('messages')]);
    const last = events.at(-1)?.cursor ?? 0;
    this.cursors = { events: last < this.cursors.events ? 0 : this.cursors.events, messages: 0 };
  }

  // Events and messages come in one stream, because all windows of a browser share six connections to the daemon.
  #follow() {
    const { events, messages } = this.cursors;
    this.stream = new EventSource(`/v1/events?since=${events}${this.silence ? '' : `&messages=${messages}`}`);
    const listen = (name, kinds, read) => {
      for (const kind of kinds) {
        this.stream.addEventListener(kind, (event) => {
          this.cursors[name] = Number(event.lastEventId) || this.cursors[name];
          read(event.data);
        });
      }
    };
    listen('events', ['node_added', 'node_removed', 'node_state', 'mesh', 'faults', 'supervisor', 'warning', 'value'],
      (data) => this.#readEvent(JSON.parse(data)));
    listen('messages', ['message', 'skipped', 'unwatched'], (data) => this.#readMessage(data));
    // Proxies end a stream that is quiet. That is no trouble, unless the next attempt fails.
    let trouble = NO_ANSWER;
    this.stream.onopen = () => { trouble = null; };
    this.stream.onerror = () => this.#retry(trouble);
  }

  // A page that nobody sees asks for nothing, and so costs the mesh nothing.
  #close() {
    this.isProven = false;
    this.stream?.close();
    this.stream = null;
    clearTimeout(this.soon);
    this.soon = null;
  }

  #retry(trouble) {
    this.#close();
    this.trouble = this.isDown && [null, NO_ANSWER].includes(trouble) ? 'The cluster was taken down' : trouble;
    setTimeout(() => { if (!document.hidden) this.#open(); }, RETRY_MS);
  }

  get #now() { return Date.now() + this.clock; }

  // Reading

  #readEvent(event) {
    this.reports.event(event);
    if (event.wave) return;
    if (event.message === 'the cluster is down') this.isDown = true;
    if (event.event === 'faults') {
      this.faultsSince ??= timeOf(event.time);
      this.#askStatus();
    } else if (event.event !== 'mesh' || this.#changesLinks(event.mesh)) this.#askStatusSoon();
  }

  // Whether links or nodes have changed; that pools differ or agree again is no reason to ask for the status.
  #changesLinks({ links, links_cut: cut, ready, nodes }) {
    const before = this.progress;
    this.progress = [links, cut, ready, nodes].join(' ');
    return this.progress !== before;
  }

  #readMessage(data) {
    const now = performance.now(), { turn } = this;
    if (now > turn.ends) Object.assign(turn, { ends: now + TURN_MS, read: 0 });
    turn.read += 1;
    if (turn.read > MOST_PER_TURN) { turn.missed += 1; return; }
    this.reports.message({ ...JSON.parse(data), at: this.#now });
  }

  #countMissed() {
    this.held.push({ event: 'missed', time: this.#now - HOLD_MS, count: this.turn.missed });
    this.turn.missed = 0;
  }

  // Corrects the clock by the Date header, which the daemon wrote between `asked` and now, in whole seconds. The times of
  // events cannot serve: a stream that resumes or lags delivers old ones, which would set the clock back.
  #adjustClock(answer, asked) {
    const date = Date.parse(answer.headers.get('date'));
    if (date) this.clock = within(this.clock, date - Date.now(), date + 1000 - asked);
  }

  // Events say that something changed, the status says what is linked with what.
  #askStatusSoon() {
    this.#askStatusIn(STATUS_AFTER_MS + STATUS_MS_PER_NODE * this.reports.states.size);
  }

  #askStatusIn(ms) {
    const due = performance.now() + ms;
    if (this.soon && this.statusDue <= due) return;
    clearTimeout(this.soon);
    this.statusDue = due;
    this.soon = setTimeout(() => { this.soon = null; this.#askStatus(); }, ms);
  }

  #readStatus(status, time, faultsSince) {
    this.reports.status(status, time, faultsSince);
    this.findings = status.notes;
    this.labelledFindings = status.labelled_notes;
    const everyMs = status.nodes.some((node) => node.catching_up_to) ? PROGRESS_EVERY_MS : STATUS_EVERY_MS;
    this.#askStatusIn(Math.max(everyMs, 10 * STATUS_MS_PER_NODE * status.nodes.length));
  }

  async #askStatus() {
    if (!this.stream) return;
    if (this.asking) { this.#askStatusSoon(); return; }
    this.asking = true;
    try {
      const asked = this.#now, { faultsSince } = this;
      this.faultsSince = undefined;
      this.#readStatus(await this.#askJSON('/v1/status'), asked, faultsSince);
    } catch (error) {
      // If the daemon is gone, the stream notices it too. If the browser has no connection left, closing the stream frees one.
      if (error.cause?.name === 'TimeoutError') this.#retry(`${NO_ANSWER}. If six windows show this page, close one`);
      else this.#askStatusIn(STATUS_EVERY_MS);
    }
    this.asking = false;
  }

  // Requests

  async #ask(method, path, body) {
    await this.#requireProof();
    const asked = Date.now();
    let answer = await request(method, path, body);
    if (answer.ok) this.#adjustClock(answer, asked);
    const key = sessionStorage.getItem('key');
    if (answer.status === 401 && key) {
      answer = await request('POST', '/session', key);
      if (answer.ok) answer = await request(method, path, body);
      if (answer.status === 401) throw new Error('Allow cookies for this page');
    }
    if (answer.status === 401) throw new Error(NO_KEY);
    const text = await answer.text();
    if (answer.status === 502 || answer.status === 504) throw new Error(NO_ANSWER);      // says a proxy
    if (!answer.ok) throw new Refusal(answer.status, text || NO_ANSWER);
    return text;
  }

  async #askJSON(path) { return JSON.parse(await this.#ask('GET', path)); }

  // A loss is one of messages where the daemon can lose them, and otherwise one of packets.
  async #impair(ends, details) {
    try {
      await this.#changeFaults((faults) => impaired(faults, ends, details));
    } catch (error) {
      if (error.status !== 400 || !details.loss) throw error;
      await this.#changeFaults((faults) => impaired(faults, ends, { ...details, retransmits: true }));
    }
  }

  // Changes the present faults, and begins again if somebody else has changed them meanwhile.
  async #changeFaults(change) {
    for (let refused = null, revision = null; ;) {
      const status = await this.#askJSON('/v1/status'), { faults } = status.mesh;
      if (faults.revision === revision) throw refused;
      revision = faults.revision;
      try {
        await this.#ask('PUT', '/v1/faults', JSON.stringify(change(faults, status)));
        return;
      } catch (error) {
        if (error.status !== 409) throw error;
        refused = error;
      }
    }
  }
}

// What the daemon says against a request.
class Refusal extends Error {
  constructor(status, text) {
    let message = text, labelled;
    try { ({ message, labelled_message: labelled } = JSON.parse(text).error); } catch { /* Plain text. */ }
    super(message);
    this.labelledMessage = labelled;
    this.status = status;
  }
}

async function request(method, path, body) {
  const signal = ['/session', '/proof', '/v1/pass', '/v1/status'].includes(path) ? AbortSignal.timeout(PATIENCE_MS) : null;
  try {
    return await fetch(path, { method, body, signal, cache: 'no-store' });
  } catch (cause) {
    throw new Error(NO_ANSWER, { cause });
  }
}

// Never resolves, so the caller stops here.
const reload = () => new Promise(() => location.reload());

const readLines = (text) => text.split('\n').filter(Boolean).map((line) => JSON.parse(line));

function save(name, text) {
  const href = URL.createObjectURL(new Blob([text], { type: 'text/html' }));
  element('a', { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}

function anyPayment() {
  const any = (number) => Math.floor(Math.random() * number);
  const from = any(PEOPLE.length), to = (from + 1 + any(PEOPLE.length - 1)) % PEOPLE.length;
  return JSON.stringify({ from: PEOPLE[from], to: PEOPLE[to], amount: 1 + any(99) });
}

// Faults with other conditions on one link, in both directions: cut, delayMs, loss, retransmits, rate, duplicate, reorder.
function impaired(faults, [a, b], { cut, delayMs, loss, retransmits, rate, duplicate, reorder }) {
  const change = {};
  if (delayMs !== undefined) change.delay_seconds = delayMs / 1000;
  if (loss !== undefined) change.loss = loss;
  if (retransmits) change.retransmits = true;
  if (rate !== undefined) change.bytes_per_second = rate;
  if (duplicate !== undefined) change.duplicate = duplicate;
  if (reorder !== undefined) change.reorder = reorder;
  const isThis = ([one, other]) => linkKey(one, other) === linkKey(a, b);
  const others = (pairs) => pairs.filter((pair) => cut === undefined || !isThis(pair));
  return {
    ...faults, down: others(faults.down).concat(cut ? [[a, b]] : []), down_silent: others(faults.down_silent),
    links: changedWays(faults.links, [[a, b], [b, a]], () => change),
  };
}

// Faults with every link a second slower, or with that second taken away.
function slowed(faults, { nodes }, on) {
  const second = SLOW_MOTION_MS / 1000;
  const ways = nodes.flatMap(({ name, peers }) => (peers ?? []).map((peer) => [name, peer]))
    .filter(([, peer]) => nodes.some(({ name }) => name === peer));
  const all = on ? ways.flatMap(([a, b]) => [[a, b], [b, a]]) : faults.links.map(({ from, to }) => [from, to]);
  return {
    ...faults, links: changedWays(faults.links, all, ({ delay_seconds: delay = 0 }) => {
      if (on) return { delay_seconds: delay < second ? delay + second : delay };
      return { delay_seconds: delay >= second ? delay - second : delay };
    }),
  };
}

function changedWays(links, ways, change) {
  const all = new Map(links.map((way) => [`${way.from} ${way.to}`, way]));
  for (const [from, to] of new Map(ways.map((way) => [way.join(' '), way])).values()) {
    const old = all.get(`${from} ${to}`) ?? { from, to };
    all.set(`${from} ${to}`, { ...old, ...change(old) });
  }
  // Members without effect are left out, which keeps the request small in a large mesh.
  const matters = ([name, value]) => ['from', 'to'].includes(name) || (value && value.length !== 0);
  return [...all.values()].map((way) => Object.fromEntries(Object.entries(way).filter(matters)))
    .filter((way) => Object.keys(way).length > 2);
}
