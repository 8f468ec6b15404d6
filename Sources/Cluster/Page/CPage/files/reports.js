'use strict';

// Turns the documents of the control API into the events that the mesh and the film take. Live pages and
// recorded ones use the same documents, so both look the same.
//
// Events have `event` and `time`, in milliseconds since the epoch with fractions:
//
//   node      node, state, reason; a job also has the states running and done
//   facts     node, id, pid, host, port, listens, restarts, memoryBytes, transactions, sent, received, nat, gateway, uplink, downlink;
//             null where unknown; catchingUpTo while the node fetches the pool of its peers; reason and labelledReason
//   site      node, label, role, isJob, keepsData, published, region, wall (nat, firewall or null)
//   roles     roles, each with name, after and job; none unless the cluster has several
//   traffic   flows; see flows.js
//   link      link ("node-1 node-2"), state (open, closed, cut), delayMs, loss, rate, duplicate, reorder
//   message   id, from, to, type, kind, bytes, text, transaction, latencyMs, lost, and if true: datagram, duplicated,
//             reordered; told when it is sent. A message without a type has a name in its place. One that the
//             network has dropped without a fault has a `reason` and its `reasonParts`
//   value     transaction, text, start, node; a client has written a value, or with `node`, has first read it there
//   faults    partition (groups of nodes), slowMotion (every link takes a second longer), any
//   verdict   formed, converged, isLinkless (some nodes need no links), lacksLinks, isSplit, hasNoPools, cannotSend; what the
//             daemon says about the mesh as a whole
//   log       node, level, text, labelledText, kind, isWarning; lines of one kind can be gathered. A line about a dropped
//             message has `drop` (from, datagram, reason, reasonParts) in place of a text
//   missed    count; messages that cannot be shown. With `since`, nobody watched from then on

const FLIGHT_MS = 0.1;            // how long a message takes on one machine; nobody measures it
const SLOW_MOTION_MS = 1000;
const DROP_LOG_EVERY_MS = 30_000; // for each node; a peer that keeps trying would fill the log
const NAME_CHARACTERS = 24;
const NAME_BYTES = 3;
const ID_CHARACTERS = 3_000;      // of a text that is cut off; where it ends depends on its spacing
const SHOWN_SOCKETS = 12;
const WORKING = ['ready', 'unready', 'paused'];
const LEVELS = { failed: 'error', backoff: 'error', created: 'debug', starting: 'debug' };

class Reports {
  constructor(tell) {
    this.tell = tell;
    this.states = new Map();      // node → its state
    this.sites = new Map();       // node → what was last told of its place in the network
    this.drops = new Map();       // node → when the log last told that a message to it was dropped
    this.changed = new Map();     // node → when an event last told its state
    this.links = new Map();       // "node-1 node-2" → { key, ends, linked, shown }
    this.faults = { partition: [], down: [], links: [] };
    this.hasOtherFaults = false;  // whether a node has a fault of its own, or a trap is set
    this.apart = () => false;     // whether faults cut the link of two nodes
    this.impaired = new Map();    // "node-1 node-2" → the faults of that direction
    this.roles = [];
    this.hasNoPools = false;
    this.cannotSend = false;
    this.flows = null;            // the latest sample
  }

  // Tells what happened up to now. Events before `start` only say how things were then.
  past({ status, events, messages, former_nodes: former = [] }, start) {
    this.#tellRoles(status, start);
    this.#tellSites([...former, ...status.nodes], start);
    this.#learnProgram(status);
    const known = new Set(events.filter(({ wave }) => !wave).map(({ node }) => node));
    for (const node of status.nodes) if (!known.has(node.name)) this.#setState(node.name, stateWord(node), start);
    // Events tell of partitions only, the status of all faults there are now.
    const lastFaults = events.findLast(({ event }) => event === 'faults');
    if (!lastFaults) this.#setFaults(status.mesh.faults, start);
    this.#learnLinks(status);
    this.#showLinks(start);
    const entries = dated([...events, ...dated(messages).filter(({ at }) => at >= start)]);
    for (const entry of entries.sort((a, b) => a.at - b.at)) {
      if (entry.event) this.event(entry, start); else this.message(entry);
      if (entry === lastFaults) this.#setFaults(status.mesh.faults, Math.max(start, entry.at));
    }
  }

  // A status holds from `time` on, its faults perhaps for longer.
  status(status, time, faultsSince = time) {
    const { mesh, nodes } = status;
    this.#learnProgram(status);
    this.#tellTraffic(nodes, time);
    this.#tellRoles(status, time);
    this.#tellSites(nodes, time);
    // Events come another way and may have overtaken the status.
    const isOld = (name) => this.changed.get(name) >= time;
    for (const node of nodes) if (!isOld(node.name)) this.#setState(node.name, stateWord(node), time);
    for (const name of this.states.keys()) {
      if (!nodes.some((node) => node.name === name) && !isOld(name)) this.#setState(name, 'removed', time);
    }
    for (const node of nodes) {
      if (!this.states.has(node.name)) continue;
      const { name, pid, port, restarts, transactions, memory_bytes: memoryBytes, last_exit: exit } = node;
      const reason = explanation(node.reason, exit?.summary, exit?.advice);
      const labelledReason = (node.labelled_reason ?? exit?.labelled_summary)
        && explanation(node.labelled_reason ?? node.reason, exit?.labelled_summary ?? exit?.summary, exit?.advice);
      this.tell({
        event: 'facts', time: isOld(name) ? this.changed.get(name) : time, node: name, pid, host: node.host, port,
        listens: socketsOf(node), restarts, transactions, catchingUpTo: node.catching_up_to, memoryBytes, reason, labelledReason,
        faults: faultsOf(node), id: node.id, sent: node.bytes_sent, received: node.bytes_received,
        nat: node.nat, gateway: node.gateway, uplink: node.uplink_bytes_per_second, downlink: node.downlink_bytes_per_second,
      });
    }
    this.#learnLinks({ mesh, nodes });
    this.#setFaults(mesh.faults, faultsSince, Boolean(status.traps) || nodes.some(({ faults }) => faults));
    this.#showLinks(time);
    this.#tellVerdict(mesh, nodes.filter(({ state }) => state === 'ready').length, time);
  }

  #learnProgram({ has_pools: hasPools, takes_submissions: canSend }) {
    this.hasNoPools = !hasPools;
    this.cannotSend = !canSend;
  }

  // Only a running daemon lists the roles. Without that list, the nodes tell which there are.
  #tellRoles({ roles: listed = [], nodes }, time) {
    const all = [...listed];
    for (const { role, job } of nodes) if (role && !all.some(({ name }) => name === role)) all.push({ name: role, after: [], job });
    const roles = all.length > 1 ? all : [];
    if (JSON.stringify(roles) === JSON.stringify(this.roles)) return;
    this.roles = roles;
    this.tell({ event: 'roles', time, roles });
  }

  #tellSites(nodes, time) {
    for (const node of nodes) {
      const { name, label, role, job: isJob, keep_data: keepsData, published, region = 'none', nat, public: isPublic = true } = node;
      const site = { label, role, isJob, keepsData, published, region, wall: nat ? 'nat' : isPublic ? null : 'firewall' };
      if (JSON.stringify(this.sites.get(name)) === JSON.stringify(site)) continue;
      this.sites.set(name, site);
      this.tell({ event: 'site', time, node: name, ...site });
    }
  }

  #tellTraffic(nodes, time) {
    const sample = sampleFlows(nodes, time, this.flows);
    if (!sample) return;
    this.flows = sample;
    this.tell({ event: 'traffic', ...sample });
  }

  // The daemon calls programs without links formed and converged, since scripts have nothing to wait for. That does not
  // mean that a transaction has reached them all.
  #tellVerdict({ formed, converged, sparse = false, links, links_expected: expected, idle = 0 }, ready, time) {
    const isLinkless = formed && (expected === 0 || idle > 0) && ready > 1;
    const lacksLinks = !formed && links < expected;
    this.tell({
      event: 'verdict', time, formed, isLinkless, lacksLinks, isSplit: lacksLinks && sparse, converged: isLinkless && converged ? null : converged,
      hasNoPools: this.hasNoPools, cannotSend: this.cannotSend,
    });
  }

  event({ event, time: written, node, state, done, message, labelled_message: labelled, mesh, partition, wave }, earliest = 0) {
    if (wave) return this.#tellWave(wave, earliest);
    const time = Math.max(earliest, timeOf(written));
    if (event === 'mesh') this.#tellVerdict(mesh, mesh.ready, time);
    else if (event === 'node_removed') this.#setState(node, 'removed', time);
    else if (state) this.#setState(node, stateWord({ state, done, job: this.sites.get(node)?.isJob }), time);
    if (state || event === 'node_removed') this.changed.set(node, time);
    if (partition) this.#setFaults({ ...this.faults, partition }, time);
    if (event === 'mesh') return;
    const text = message.replace(/^(node-\d+):? /, (start, name) => (name === node ? '' : start));
    // The label that the daemon has written may not be the present one, but it is always one word.
    const spaced = event === 'faults' ? labelled?.replace(/,(?! )/g, ', ') : labelled;   // as the headline writes a partition
    const labelledText = text === message ? spaced : spaced?.replace(/^[\w.-]+:? /, '');
    const level = event === 'warning' ? 'error' : LEVELS[state] ?? 'info';
    this.tell({ event: 'log', time, node, level, text, labelledText, kind: state ?? `${event} ${text.split(':')[0]}`, isWarning: event === 'warning' });
  }

  #tellWave({ value, sent_ms: start, seen }, earliest) {
    if (start < earliest) return;
    const wave = { event: 'value', transaction: `${value} ${start}`, text: JSON.stringify({ data: value }), start };
    if (seen.length === 0) this.tell({ ...wave, time: start });
    for (const { node, after_seconds: seconds } of seen) this.tell({ ...wave, time: start + 1000 * seconds, node });
  }

  message(entry) {
    const { cursor, time: written, from, to, bytes, text, lost = false, delay_seconds: delay = 0, count } = entry;
    if (entry.skipped) return this.tell({ event: 'missed', time: entry.at, count: entry.skipped });
    if (entry.unwatched_since) {
      return this.tell({ event: 'missed', time: timeOf(entry.until), since: timeOf(entry.unwatched_since), count: 0 });
    }
    const time = timeOf(written);
    if (count) return this.tell({ event: 'missed', time, count });
    const { type = null, hex, datagram, duplicated, reordered, reason, reason_parts: reasonParts } = entry;
    if (reason) this.#logDrop(entry, time); else this.#useLink(this.#link(from, to), time);
    const seconds = entry.latency_seconds ?? FLIGHT_MS / 1000 + delay;
    const { id: transaction = null, missed = false } = type === 'TRANSACTION' ? this.#identify(text ?? '') : {};
    this.tell({
      event: 'message', id: cursor, time, from, to, type: type ?? nameOf(entry), kind: messageKind(entry), bytes, lost, transaction, missed,
      text: hex ? [entry.readable, firstBytes(entry, Infinity)].filter(Boolean).join('\n\n') : text ?? '',
      latencyMs: 1000 * seconds, delayMs: 1000 * delay,
      datagram, duplicated, reordered, reason, reasonParts,
    });
  }

  #useLink(link, time) {
    if (link.linked && link.shown.state !== 'closed') return;
    link.linked = true;
    this.#showLink(link, time);
  }

  #logDrop({ from, to, reason, reason_parts: reasonParts, datagram }, time) {
    if (time - this.drops.get(to) < DROP_LOG_EVERY_MS) return;
    this.drops.set(to, time);
    this.tell({ event: 'log', time, node: to, level: 'info', kind: 'drop', drop: { from, datagram, reason, reasonParts } });
  }

  // A node sends the same text to one peer after the other, and parsing it is most of what a message costs.
  #identify(text) {
    if (this.identified?.text !== text) this.identified = { text, ...identify(text) };
    return this.identified;
  }

  // Nodes and links

  #setState(node, state, time) {
    if (this.states.get(node) === state) return;
    if (state === 'removed') for (const known of [this.states, this.sites, this.drops]) known.delete(node);
    else this.states.set(node, state);
    this.tell({ event: 'node', time, node, state });
    for (const [key, link] of this.links) {
      if (!link.ends.includes(node)) continue;
      this.#showLink(link, time);
      if (state === 'removed') this.links.delete(key);
    }
  }

  #link(a, b) {
    const key = linkKey(a, b);
    if (!this.links.has(key)) {
      this.links.set(key, { key, ends: key.split(' '), linked: false, shown: { state: 'closed' }, since: 0 });
    }
    return this.links.get(key);
  }

  // A link that faults cut, or whose node is away, stays as it was: it returns with them.
  #learnLinks({ mesh, nodes }) {
    const peers = new Map(nodes.filter((node) => node.peers).map((node) => [node.name, new Set(node.peers)]));
    for (const [name, names] of peers) {
      for (const other of names) if (peers.has(other) || this.states.has(other)) this.#link(name, other).linked = true;
    }
    const apart = partedBy(mesh.faults);
    for (const link of this.links.values()) {
      const [a, b] = link.ends;
      if (!peers.has(a) || !peers.has(b) || apart(a, b)) continue;
      if (this.#works(link)) link.linked = peers.get(a).has(b) || peers.get(b).has(a);
    }
    // Only in a full mesh is every pair that faults keep apart a cut link.
    if (mesh.degree || !mesh.links_cut || (this.roles.length && !this.#expectsAllLinks(mesh, nodes))) return;
    const names = nodes.map(({ name }) => name);
    names.forEach((a, i) => names.slice(i + 1).forEach((b) => { if (apart(a, b)) this.#link(a, b).linked = true; }));
  }

  #expectsAllLinks(mesh, nodes) {
    const ready = nodes.filter(({ state }) => state === 'ready').length;
    return mesh.links_expected >= ready * (ready - 1) / 2;
  }

  #works({ ends }) { return ends.every((name) => WORKING.includes(this.states.get(name))); }

  #showLinks(time) { for (const link of this.links.values()) this.#showLink(link, time); }

  #showLink(link, time) {
    const [a, b] = link.ends;
    const ways = [this.impaired.get(`${a} ${b}`), this.impaired.get(`${b} ${a}`)].filter(Boolean);
    const rates = ways.map((way) => way.bytes_per_second).filter(Boolean);
    const next = {
      state: !link.linked || !this.#works(link) ? 'closed' : this.apart(a, b) ? 'cut' : 'open',
      delayMs: Math.max(0, ...ways.map((way) => Math.round(1000 * way.delay_seconds))),
      loss: Math.max(0, ...ways.map((way) => way.loss)),
      rate: rates.length ? Math.min(...rates) : null,
      duplicate: Math.max(0, ...ways.map((way) => way.duplicate ?? 0)),
      reorder: Math.max(0, ...ways.map((way) => way.reorder ?? 0)),
    };
    if (Object.keys(next).every((name) => next[name] === link.shown[name])) return;
    link.shown = next;
    link.since = Math.max(link.since, time);      // what is told later also holds later
    this.tell({ event: 'link', time: link.since, link: link.key, ...next });
  }

  #setFaults(faults, time, hasOtherFaults = this.hasOtherFaults) {
    const textOf = (one) => JSON.stringify({ ...one, revision: 0 });
    if (textOf(this.faults) === textOf(faults) && hasOtherFaults === this.hasOtherFaults) return;
    this.faults = faults;
    this.hasOtherFaults = hasOtherFaults;
    this.apart = partedBy(faults);
    this.impaired = new Map(faults.links.map((way) => [`${way.from} ${way.to}`, way]));
    const { partition, down, down_silent: silent = [], links } = faults;
    const any = hasOtherFaults || partition.length + down.length + silent.length + links.length > 0;
    this.tell({ event: 'faults', time, partition, slowMotion: this.#isSlow(), any });
    this.#showLinks(time);
  }

  #isSlow() {
    const links = [...this.links.values()].filter(({ linked }) => linked);
    const isSlow = (way) => this.impaired.get(way)?.delay_seconds >= SLOW_MOTION_MS / 1000;
    return links.length > 0 && links.every(({ ends: [a, b] }) => isSlow(`${a} ${b}`) && isSlow(`${b} ${a}`));
  }
}

// The daemon calls a job `starting` while it runs, and `stopped` when it is done.
const stateWord = ({ state, job, done, pid }) => (done ? 'done' : job && state === 'starting' && pid !== null ? 'running' : state);

// Joins why a node is not ready with what is known of its last exit; null if there is nothing to say.
const explanation = (reason, summary, advice) => [reason, summary && `Last exit: ${summary}`, advice].filter(Boolean).join('. ') || null;

// Names a message without a type by the beginning of its text, or by its size and its first bytes.
function nameOf({ text, readable, hex, bytes }) {
  const characters = [...((hex ? readable : text) ?? '').trim().replace(/[\s\p{Cc}]+/gu, ' ')];
  if (characters.length > NAME_CHARACTERS) return `${characters.slice(0, NAME_CHARACTERS).join('')}…`;
  return characters.join('') || (hex ? `${bytes} B: ${firstBytes({ hex, bytes }, NAME_BYTES)}` : count(bytes, 'byte'));
}

function firstBytes({ hex, bytes }, most) {
  const pairs = hex.match(/../g).slice(0, most);
  return pairs.join(' ') + (pairs.length < bytes ? ' …' : '');
}

// Returns "7946/tcp+udp 127.0.0.2:53/udp"; null if unknown.
function socketsOf({ host: own, port: main, listens }) {
  if (!listens) return null;
  const usual = [own, '0.0.0.0', '[::]', '127.0.0.1', '[::1]'], rank = ({ port }) => (port === main ? 0 : port);
  const places = new Map();
  for (const { protocol, host, port } of [...listens].sort((a, b) => rank(a) - rank(b))) {
    const place = usual.includes(host) ? `${port}` : `${host}:${port}`;
    places.set(place, new Set(places.get(place)).add(protocol));
  }
  const shown = [...places].slice(0, SHOWN_SOCKETS).map(([place, protocols]) => `${place}/${[...protocols].sort().join('+')}`);
  return shown.join(' ') + (places.size > shown.length ? ` and ${places.size - shown.length} more` : '');
}

// Returns whether faults keep two nodes apart. A node in no group of a partition reaches all.
function partedBy({ partition, down, down_silent: silent = [] }) {
  const groups = new Map(partition.flatMap((names, i) => names.map((name) => [name, i])));
  const pairs = new Set([...down, ...silent].map(([a, b]) => linkKey(a, b)));
  return (a, b) => (groups.has(a) && groups.has(b) && groups.get(a) !== groups.get(b)) || pairs.has(linkKey(a, b));
}

// Two transactions are the same if their `data` is the same in canonical form (RFC 8785), which JavaScript
// writes by itself once the members are sorted. Of longer texts than the daemon keeps, the beginning counts.
function identify(text) {
  try {
    const { data, missed = false } = JSON.parse(text.replace(/^POST \S+ /, ''));
    return { id: JSON.stringify(sorted(data)) ?? text, missed };
  } catch {
    return { id: text.slice(Math.max(0, text.indexOf('"data"'))).replace(/\s/g, '').slice(0, ID_CHARACTERS), missed: text.includes('"missed":true') };
  }
}

function sorted(value) {
  if (Array.isArray(value)) return value.map(sorted);
  if (value === null || typeof value !== 'object') return value;
  return Object.fromEntries(Object.keys(value).sort().map((key) => [key, sorted(value[key])]));
}

// Gives each document of a stream its time; one that has none happened with the one before it.
function dated(entries) {
  let at = 0;
  for (const entry of entries) {
    const written = entry.time ?? entry.until;
    if (written) at = timeOf(written);
    entry.at = at;
  }
  return entries;
}

// Milliseconds since the epoch, with the microseconds that Date.parse leaves out.
function timeOf(written) {
  const [, microseconds = ''] = /\.\d{3}(\d{1,3})/.exec(written) ?? [];
  return Date.parse(written) + Number(microseconds.padEnd(3, '0')) / 1000;
}

// Returns the faults of a node's clock and disk in words; undefined if it has none. Its state tells of the others.
function faultsOf({ faults: { clock_offset_seconds: offset, disk_delay_seconds: delay, disk_fails: fails } = {} }) {
  return [offset && `clock ${Math.abs(offset)} s ${offset > 0 ? 'ahead' : 'behind'}`,
    delay && `disk syncs delayed by ${milliseconds(delay * 1000)}`, fails && 'disk fails'].filter(Boolean).join(', ') || undefined;
}
