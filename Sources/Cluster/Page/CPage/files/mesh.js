'use strict';

// What happened in the mesh, kept so that any moment of it can be asked for again.

const HUES = 8;                          // as many as the style sheet has waves
const SHOWN_WAVES = 6;                   // in the list; the spare hues are for nodes that still wear an older wave
const READ_WAVES = 4;                    // EventLog.maxWatchedWaves
const KEEP_MS = 180_000;
const KEEP_MESSAGES = 60_000;
const KEEP_CHARACTERS = 30e6;            // of their texts
const KEEP_TRANSACTIONS = 2_000;
const KEEP_WAVES = 200;
const KEEP_LOG_LINES = 500;
const COUNTED_MS = 1_000;                // a count of missed messages concerns the waves this near to it
const OLD_NEWS_MS = 50;                  // nodes report up to 20 ms late that they have a transaction
const VALUE_SHOWN_MS = 15_000;           // after its last sighting; nobody reads the nodes for ever

const isStale = ({ lastSeen }, time) => time > lastSeen + VALUE_SHOWN_MS;
const linkKey = (a, b) => (nodeNumber(a) < nodeNumber(b) ? `${a} ${b}` : `${b} ${a}`);
const CLIENT = 'client';             // the command of `run --client-faults`
const UNKNOWN_ROLE = '?';            // of a node that was removed before the page's first status
const nodeNumber = (name) => (name === CLIENT ? 0 : Number(name.slice(name.lastIndexOf('-') + 1)));
const shortName = (name) => (name === CLIENT ? name : nodeNumber(name));
const isImpaired = ({ delayMs, loss, rate, duplicate, reorder }) => delayMs > 0 || loss > 0 || rate > 0 || duplicate > 0 || reorder > 0;
const fatesOf = (message, mesh) => (message.reason ? [`dropped: ${mesh.dropReasonOf(message)}`] : ['lost', 'duplicated', 'reordered'].filter((fate) => message[fate]));

class Mesh {
  constructor() {
    this.nodes = new Map();          // name → { name, states, facts }
    this.links = new Map();          // "node-1 node-2" → { key, ends, states }
    // A node's site is its configuration. The page keeps only the latest one, and uses it for past moments too.
    this.sites = new Map();          // name → { label, role, isJob, keepsData, published, region, wall }
    this.roles = [];                 // { name, job, depth } in the order of `after`; empty unless there are several
    this.peerDepths = new Set();     // the depths at which two nodes have linked with each other
    this.siteRevision = 0;
    this.messages = [];
    this.meanLength = 0;             // of their texts, roughly
    this.transactions = new Map();   // id → { id, text, start, stored, carriers, hue, isOld }
    this.waves = [];                 // transactions that were seen spreading, oldest first
    this.arrangements = [];          // which nodes there are, and the groups a partition makes of them
    this.verdicts = [];              // what the daemon says: formed, converged
    this.missed = [];                // messages that cannot be shown
    this.traffic = [];               // samples of the bytes between the nodes
    this.log = [];
    this.changes = [];               // moments at which a node, a link or an arrangement changed
    this.revision = 0;               // raised with each of them
    this.slowest = null;             // the message that takes longest
    this.hasDatagrams = false;
    this.hasClient = false;
  }

  add(event) {
    switch (event.event) {
      case 'node': return this.#addNodeState(event);
      case 'facts': this.#addFacts(event); return;
      case 'site': return this.#addSite(event);
      case 'roles': return this.#addRoles(event);
      case 'link': return this.#addLinkState(event);
      case 'message': return this.#addMessage(event);
      case 'value': return this.#addValue(event);
      case 'verdict': return this.#addVerdict(event);
      case 'traffic': insert(this.traffic, event); return;
      case 'missed': return this.#addMissed(event);
      case 'faults':
        return this.#arrange(event.time, { groups: event.partition, slowMotion: event.slowMotion, faulty: event.any });
      case 'log': insert(this.log, event);
    }
  }

  // Makes a transaction a wave. Waves that can be listed together get different colours.
  colour(transaction) {
    if (!transaction || transaction.hue !== null) return;
    const { waves } = this, first = lastAt(waves, transaction.start, 'start') + 1;
    const worn = [...this.nodes.keys()].map((name) => this.waveAt(name, transaction.start)?.hue);
    waves.splice(first, 0, transaction);
    for (let i = first; i < waves.length; i++) {
      const before = waves.slice(Math.max(0, i + 1 - SHOWN_WAVES), i).map(({ hue }) => hue);
      if (i > first && !before.includes(waves[i].hue)) continue;
      const avoided = [...worn, ...waves.slice(i + 1, i + SHOWN_WAVES).map(({ hue }) => hue)];
      const free = Array.from({ length: HUES }, (_, n) => ((before.at(-1) ?? -1) + 1 + n) % HUES).filter((hue) => !before.includes(hue));
      waves[i].hue = free.find((hue) => !avoided.includes(hue)) ?? free[0];
    }
    if (this.missedBefore(transaction.start + COUNTED_MS, 2 * COUNTED_MS)) this.#complete(transaction);
  }

  // The colour of the wave that a message carries, or null.
  hueOf({ transaction }) { return this.transactions.get(transaction)?.hue ?? null; }

  get longestFlightMs() { return this.slowest?.latencyMs ?? 0; }

  // Which nodes there are, and how they are divided. Before all that is known, the oldest that is.
  arrangementAt(time) { return this.arrangements[Math.max(0, lastAt(this.arrangements, time))]; }

  // A node's last change of state; for a time before its first one, that.
  nodeAt(name, time) { return atOrFirst(this.nodes.get(name).states, time); }

  // What is known of a node besides its state.
  factsAt(name, time) { return atOrFirst(this.nodes.get(name).facts, time) ?? {}; }

  get hasRoles() { return this.roles.length > 0; }

  // Undefined unless the cluster has several roles.
  roleOf(name) { return this.hasRoles ? this.sites.get(name)?.role : undefined; }

  isJob(name) { return Boolean(this.sites.get(name)?.isJob); }

  get hasLabels() { return [...this.sites.values()].some(({ label }) => label); }

  // Returns the user's name for a node, such as "web". The page keeps only the present labels, so it returns
  // node-N if `time` belongs to an earlier node with that number.
  labelOf(name, time = Infinity) {
    const label = this.sites.get(name)?.label;
    const isReplaced = label && this.nodes.get(name)?.states.slice(0, -1).some((one) => one.state === 'removed' && one.time >= time);
    return label && !isReplaced ? label : name;
  }

  // Returns the label, or in a cluster without roles the number.
  shortLabelOf(name) { return this.sites.get(name)?.label ?? String(shortName(name)); }

  // Returns the reason in a node's facts, with labels.
  reasonOf({ reason, labelledReason }) { return labelledReason ?? reason ?? ''; }

  // Returns what a line of the log says after the name of its node, with labels.
  textOf({ text, labelledText, drop, time }) {
    if (!drop) return labelledText ?? text;
    return `missed a ${drop.datagram ? 'datagram' : 'dial'} from ${this.labelOf(drop.from, time)}: ${this.dropReasonOf(drop, time)}`;
  }

  // Returns why the network has dropped a message, with labels.
  dropReasonOf({ reason, reasonParts }, time) {
    return reasonParts?.map(({ node, text }) => (node ? this.labelOf(node, time) : text)).join('') ?? reason;
  }

  // Returns the node at which the network has dropped a message.
  dropperOf({ reasonParts }) { return reasonParts?.find(({ node }) => node)?.node; }

  // Groups nodes by their roles. A new node is left out until the next status, so that it appears in its place.
  roleGroups(names) {
    const roleOf = (name) => this.roleOf(name) ?? (this.nodes.get(name)?.states.at(-1).state === 'removed' ? UNKNOWN_ROLE : null);
    return [...this.roles, { name: UNKNOWN_ROLE, depth: this.roles.at(-1)?.depth }].map(({ name: role, depth, job }) => ({
      role, depth, isJob: Boolean(job), hasPeers: this.peerDepths.has(depth), members: names.filter((name) => roleOf(name) === role),
    })).filter(({ members }) => members.length).map((group) => ({ ...group, labels: group.members.map((name) => this.labelOf(name)) }));
  }

  inOrderOfRoles(names) { return this.hasRoles ? [...new Set([...membersOf(this.roleGroups(names)), ...names])] : names; }

  // The regions of all known nodes, and `none` if some have no region.
  get regions() { return new Set([...this.sites.values()].map(({ region }) => region)); }

  // Null for a new node until the next status, so that it appears in its place.
  regionOf(name) { return this.sites.get(name)?.region ?? (this.nodes.get(name)?.states.at(-1).state === 'removed' ? 'unknown' : null); }

  // How many nodes can be drawn with each of their links. On a map, links cross the islands, so they are bundled sooner.
  get maxUnbundled() { return this.regions.size > 1 ? FEW_NODES : RING_UP_TO; }

  trafficAt(time) { return atOrFirst(this.traffic, time) ?? { time: 0, flows: [] }; }

  // What the program is like does not depend on the moment that is shown.
  get hasNoPools() { return Boolean(this.verdicts.at(-1)?.hasNoPools); }
  get cannotSend() { return Boolean(this.verdicts.at(-1)?.cannotSend); }

  linkAt(key, time) {
    const link = this.links.get(key);
    return link?.states[lastAt(link.states, time)];
  }

  // Returns "2/3" for the nodes that have a wave. A polled value may also be where no read has looked for it.
  reachOf(wave, time) {
    const names = this.arrangementAt(time).names.filter((name) => !this.isJob(name));
    const rest = names.filter((name) => !(wave.stored.get(name) <= time));
    if (wave.stored.size === 0) return 'unknown';
    const isKnown = rest.every((name) => this.isWatched(wave, name, time));
    return `${isKnown ? '' : '≥ '}${names.length - rest.length}/${names.length}`;
  }

  // `send` reads only the nodes that were ready at its write, and only for a while and for the latest values.
  isWatched(wave, name, time) {
    const { state, time: since } = this.nodeAt(name, wave.start);
    const isOver = isStale(wave, time) || this.waves[lastAt(this.waves, time, 'start') - READ_WAVES]?.start >= wave.start;
    return !wave.lastSeen || (!isOver && state === 'ready' && since <= wave.start);
  }

  // The newest wave that has reached a node, or `chosen` alone.
  waveAt(name, time, chosen = null) {
    if (chosen) return chosen.stored.get(name) <= time ? chosen : null;
    for (let i = lastAt(this.waves, time, 'start'); i >= 0; i--) {
      if (isStale(this.waves[i], time)) break;
      if (this.waves[i].stored.get(name) <= time) return this.waves[i];
    }
    return null;
  }

  // Messages sent between two moments.
  sentBetween(from, to) {
    return this.messages.slice(lastAt(this.messages, from) + 1, lastAt(this.messages, to) + 1);
  }

  // How many messages of these last milliseconds cannot be shown.
  missedBefore(time, ms) {
    const recent = this.missed.slice(lastAt(this.missed, time - ms) + 1, lastAt(this.missed, time) + 1);
    return recent.reduce((sum, { count }) => sum + count, 0);
  }

  // How the mesh is at `time`: who works, who is linked, and what the daemon says about it.
  health(time) {
    const arrangement = this.arrangementAt(time);
    const ready = [], troubled = [];
    for (const name of arrangement.names) {
      const { state } = this.nodeAt(name, time);
      if (state === 'ready') ready.push(name);
      else if (state !== 'done') troubled.push({ name, state });
    }
    const neighbours = new Map(arrangement.names.map((name) => [name, 0]));
    let links = 0, cut = 0, impaired = 0;
    for (const { ends, states } of this.links.values()) {
      const link = states[lastAt(states, time)];
      if (link?.state === 'cut') cut += 1;
      if (link?.state !== 'open') continue;
      if (isImpaired(link)) impaired += 1;
      links += 1;
      for (const end of ends) neighbours.set(end, neighbours.get(end) + 1);
    }
    const verdict = atOrFirst(this.verdicts, time) ?? { time: 0, formed: false, converged: null };
    return { ...arrangement, ready, troubled, links, cut, impaired, neighbours, verdict };
  }

  // Forgets what is too old, but keeps the last state of everything. Returns from when on all is known.
  trim(now) {
    const most = Math.floor(Math.min(KEEP_MESSAGES, KEEP_CHARACTERS / (1 + this.meanLength)));
    const oldest = Math.max(now - KEEP_MS, this.messages.at(-most)?.time ?? 0);
    const drop = (list) => { if (list[1]?.time <= oldest) list.splice(0, Math.max(0, lastAt(list, oldest))); };
    [this.messages, this.changes, this.arrangements, this.verdicts, this.missed, this.traffic].forEach(drop);
    this.waves.splice(0, this.waves.length - KEEP_WAVES);
    for (const { states, facts } of this.nodes.values()) { drop(states); drop(facts); }
    for (const { states } of this.links.values()) drop(states);
    this.#forgetNodes(oldest);
    this.log.splice(0, this.log.length - KEEP_LOG_LINES);
    for (const id of this.transactions.keys()) {
      if (this.transactions.size <= KEEP_TRANSACTIONS) break;
      this.transactions.delete(id);
    }
    if (this.slowest?.time < oldest) {
      this.slowest = this.messages.reduce((a, b) => (a?.latencyMs > b.latencyMs ? a : b), null);
    }
    return oldest;
  }

  // Nodes that were removed before all that can still be shown.
  #forgetNodes(oldest) {
    for (const [name, { states }] of this.nodes) {
      if (states.length > 1 || states[0].state !== 'removed' || states[0].time > oldest) continue;
      this.nodes.delete(name);
      this.sites.delete(name);
      for (const [key, { ends }] of this.links) if (ends.includes(name)) this.links.delete(key);
    }
  }

  // Some changes are told late, so the newest one does not tell whether there are others.
  #noteChange(time) {
    insert(this.changes, { time });
    this.revision += 1;
  }

  #addNodeState(event) {
    const { node: name, time } = event;
    if (!this.nodes.has(name)) this.nodes.set(name, { name, states: [], facts: [] });
    const known = this.arrangements.at(-1)?.names ?? [];
    if (event.state === 'removed') this.#arrange(time, { names: known.filter((one) => one !== name) });
    else if (!known.includes(name)) {
      this.#arrange(time, { names: [...known, name].sort((a, b) => nodeNumber(a) - nodeNumber(b)) });
    }
    insert(this.nodes.get(name).states, event);
    this.#noteChange(time);
  }

  #addFacts(event) {
    const { facts } = this.nodes.get(event.node), last = facts.at(-1);
    const known = ['pid', 'host', 'port', 'listens', 'restarts', 'transactions', 'catchingUpTo', 'memoryBytes', 'reason', 'labelledReason', 'id', 'sent', 'received', 'nat', 'gateway', 'uplink', 'downlink'];
    if (!last || known.some((name) => last[name] !== event[name])) insert(facts, event);
  }

  #addSite({ node, ...site }) {
    this.sites.set(node, site);
    if (this.hasRoles) for (const { key, ends } of this.links.values()) if (ends.includes(node)) this.#notePeers(key);
    this.siteRevision += 1;
    this.revision += 1;
  }

  #addRoles({ roles }) {
    const depths = roleDepths(roles);
    this.roles = roles.map((role) => ({ ...role, depth: depths.get(role.name) })).sort((a, b) => a.depth - b.depth);
    this.siteRevision += 1;
    this.revision += 1;
  }

  #notePeers(key) {
    const [role, other] = key.split(' ').map((node) => this.roles.find(({ name }) => name === this.roleOf(node)));
    if (!role || role.depth !== other?.depth || this.peerDepths.has(role.depth)) return;
    this.peerDepths.add(role.depth);
    this.siteRevision += 1;
  }

  #addLinkState(event) {
    const key = event.link;
    if (this.hasRoles && event.state === 'open') this.#notePeers(key);
    if (!this.links.has(key)) this.links.set(key, { key, ends: key.split(' '), states: [] });
    insert(this.links.get(key).states, event);
    this.#noteChange(event.time);
  }

  #addMessage(message) {
    insert(this.messages, message);
    if (message.datagram) this.hasDatagrams = true;
    if (message.from === CLIENT || message.to === CLIENT) this.hasClient = true;
    this.meanLength += (message.text.length - this.meanLength) / 1000;
    if (message.latencyMs > this.longestFlightMs) this.slowest = message;
    if (message.transaction === null || message.from === CLIENT) return;
    const transaction = this.#transaction(message), { stored, carriers } = transaction;
    const { from, to, time, lost } = message, arrival = time + message.latencyMs;
    if (!(stored.get(from) <= time)) stored.set(from, time);
    if (lost || stored.get(to) <= arrival) return;
    // A node that is suspended reads the message later. That all have converged then says that it did.
    if (!this.nodes.has(to) || this.nodeAt(to, time).state === 'paused') return;
    stored.set(to, arrival);
    carriers.set(to, message);
    message.isFirst = true;
  }

  // A polled value is a wave with `lastSeen`. It colours only the nodes at which a client has read it.
  #addValue({ node, time, start, ...value }) {
    const wave = this.#transaction({ ...value, time: start });
    wave.lastSeen = Math.max(time, wave.lastSeen ?? time);
    if (node && !wave.stored.has(node)) wave.stored.set(node, time);
    this.colour(wave);
  }

  #addMissed(event) {
    insert(this.missed, event);
    if (!event.count) return;
    for (const wave of this.waves.slice(lastAt(this.waves, event.time - COUNTED_MS, 'start') + 1)) this.#complete(wave);
  }

  // Busy nodes only count most of their messages, and a wave would seem to stop where the reports do. It is
  // taken to reach every ready node to which links without faults lead.
  #complete({ start, stored, lastSeen }) {
    if (lastSeen) return;
    const ready = this.arrangementAt(start).names.filter((name) => this.nodeAt(name, start).state === 'ready');
    const lacking = new Set(ready.filter((name) => !stored.has(name))), last = Math.max(...stored.values());
    for (const from of stored.keys()) {                   // also visits the nodes that the loop adds
      for (const to of lacking) {
        const link = this.linkAt(linkKey(from, to), start);
        if (link?.state !== 'open' || isImpaired(link)) continue;
        stored.set(to, last);
        lacking.delete(to);
      }
    }
  }

  // Nodes that have converged have every transaction, also those whose way could not be seen.
  #addVerdict(verdict) {
    const last = this.verdicts.at(-1);
    if (last?.time <= verdict.time && ['formed', 'converged', 'isLinkless', 'lacksLinks', 'isSplit', 'hasNoPools', 'cannotSend'].every((name) => last[name] === verdict[name])) {
      last.until = verdict.time;
    } else insert(this.verdicts, verdict);
    if (!verdict.converged) return;
    const { names } = this.arrangementAt(verdict.time);
    for (const { start, stored, lastSeen } of this.waves) {
      if (lastSeen || start > verdict.time - OLD_NEWS_MS || stored.size >= names.length) continue;
      for (const name of names) {
        if (!stored.has(name) && this.nodeAt(name, verdict.time).state === 'ready') stored.set(name, verdict.time);
      }
    }
  }

  // A transaction that was first seen when a node caught up is not new: nobody knows how it once spread.
  #transaction({ transaction: id, time, text, missed }) {
    let transaction = this.transactions.get(id);
    if (!transaction) {
      transaction = { id, text, start: time, stored: new Map(), carriers: new Map(), hue: null, isOld: missed };
      this.transactions.set(id, transaction);
    }
    return transaction;
  }

  #arrange(time, change) {
    const last = this.arrangements.at(-1);
    const next = { names: [], groups: [], slowMotion: false, faulty: false, ...last, ...change, time };
    if (last?.time >= time) { this.arrangements.pop(); next.time = last.time; }
    this.arrangements.push(next);
    this.#noteChange(time);
  }
}

// Adds to a list that is sorted by time. Almost everything comes last, or nearly so.
function insert(list, item) {
  let i = list.length;
  while (i > 0 && list[i - 1].time > item.time) i -= 1;
  if (i === list.length) list.push(item); else list.splice(i, 0, item);
}

const atOrFirst = (list, time) => list[Math.max(0, lastAt(list, time))];
