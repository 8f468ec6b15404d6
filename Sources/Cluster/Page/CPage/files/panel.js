'use strict';

// The column beside the graph: the mesh as a whole, or the node, link or message that is selected.

const SHOWN_FLOWS = 6;
const SHOWN_LOG_LINES = 40;
const COLOURS = /\x1b\[[\d;:]*m/g;
const ERROR_LINE = /^[\w.]*(error|exception|panic)\b/i;
const LOG_EVERY_MS = 1_000;
const MOST_ALIKE = 5;                    // more lines of one kind, one right after the other, become one
const RIGHT_AFTER_MS = 2_000;
const TOGETHER_MS = 50;                  // lines this close are one text, such as an error and its stack
// Buttons keep their places, so that nobody hits another one when the state changes.
const BUTTONS = [['restart'], ['kill'], ['pause', 'resume'], ['stop', 'start'], ['remove']];
const ACTIONS = {
  ready: ['restart', 'kill', 'pause', 'stop', 'remove'], unready: ['restart', 'kill', 'stop', 'remove'],
  starting: ['kill', 'stop'], backoff: ['start', 'stop', 'remove'], paused: ['resume', 'kill', 'remove'],
  created: ['start', 'remove'], stopped: ['start', 'remove'], failed: ['start', 'remove'],
  running: ['stop'], done: ['start', 'remove'],
};
const DELAYS_MS = [0, 50, 500, 1000, 3000];
const LOSSES = [0, 0.1, 0.3, 1];
const SHARES = [0, 0.1, 0.3, 0.5];
const RATES = [null, 1_000, 10_000, 100_000];

class Panel {
  constructor(parent, { mesh, source, act, select, choose }) {
    Object.assign(this, { parent, mesh, source, act, select, choose });
    const close = { class: 'icon close', title: 'Close (esc)', 'aria-label': 'Close', onclick: () => select({}) };
    this.close = element('button', close, '×');
    this.title = element('h2');
    this.facts = element('dl');
    this.actions = element('div', { class: 'actions' });
    this.choices = element('div', { class: 'choices' });
    this.text = element('pre');
    this.heading = element('h3');
    this.items = element('ul', { class: 'items' });
    this.log = element('ol', { class: 'log' });
    this.lines = { node: null, lines: [], asked: 0 };       // the selected node's log
    parent.prepend(this.close, this.title, this.facts, this.actions, this.choices, this.text, this.heading, this.items);
    parent.append(element('h3', {}, 'Log'), this.log);
    const { config, simulated } = source.run ?? {};
    if (config) parent.append(element('h3', {}, simulated ? 'Command' : 'cluster.yaml'), element('pre', {}, config));
  }

  show(moment) {
    const content = this.#contentOf(moment);
    const { title = '', facts = [], actions = [], choices = [], text = '', heading, items, about } = content;
    this.parent.classList.toggle('selected', title !== '');
    this.close.hidden = title === '';
    if (title && title !== this.title.textContent) this.parent.scrollTop = 0;      // a story's steps scroll the panel
    setText(this.title, title);
    setText(this.text, text);
    setText(this.heading, heading);
    list(this.facts, facts, ([name]) => name, ([name]) => element('div', { 'data-fact': name }, element('dt', {}, name), element('dd')),
      (row, [, value]) => setText(row.lastChild, String(value ?? 'unknown')));
    list(this.actions, actions, ([label]) => label, ([label]) => element('button', { 'data-action': label }, label),
      (button, [, run]) => { button.onclick = run; button.disabled = !run; });
    list(this.choices, choices, ({ name }) => name, createChoice, updateChoice);
    list(this.items, items, ({ key }) => key,
      () => element('li', {}, element('button', {}, element('i'), element('span'), element('small'), element('b'))),
      (row, { label, value, figure = '', hue, pressed = false, run }) => {
        const button = row.firstChild, [mark, name, detail, bold] = button.children;
        mark.className = hue === undefined ? '' : `wave-${hue}`;
        button.setAttribute('aria-pressed', pressed);
        button.onclick = run;
        setText(name, label);
        setText(detail, value);
        setText(bold, figure);
      });
    this.#showLog(moment, about);
  }

  #contentOf(moment) {
    if (moment.node) return this.#ofNode(moment);
    if (moment.link) return this.#ofLink(moment);
    return moment.message ? this.#ofMessage(moment) : this.#ofMesh(moment);
  }

  #ofMesh({ time, chosen }) {
    const { waves } = this.mesh;
    const end = chosen ? waves.indexOf(chosen) + SHOWN_WAVES / 2 : lastAt(waves, time, 'start') + 1;
    if (this.mesh.hasNoPools && waves.length === 0) return this.#ofTraffic(time);
    const isPolled = waves.at(-1)?.lastSeen, flows = isPolled ? this.#ofTraffic(time).items : [];
    const shown = waves.slice(Math.max(0, end - SHOWN_WAVES), end), labels = labelsOf(shown);
    return {
      heading: flows.length ? 'Values, and most bytes sent' : end === 0 ? '' : isPolled ? 'Values' : 'Transactions',
      items: shown.map((one, i) => ({
        key: one.start + one.id.slice(0, LONGEST_LABEL), label: labels[i], hue: one.hue,
        pressed: one === chosen, run: () => this.choose(one.id), value: this.mesh.reachOf(one, time),
      })).reverse().concat(flows),
    };
  }

  // A recording has only the counts of its end.
  #ofTraffic(time) {
    const { flows, time: counted } = this.mesh.trafficAt(time);
    const part = flows.length > SHOWN_FLOWS ? `, the top ${SHOWN_FLOWS} of ${flows.length}` : '';
    return {
      heading: flows.length ? `Bytes sent${part}` : '',
      items: flows.slice(0, SHOWN_FLOWS).map(({ from, to, sent, rate }) => ({
        key: `${from} ${to}`, label: `${this.mesh.labelOf(from)} → ${this.mesh.labelOf(to)}`,
        value: counted > time ? `by ${clockTime(counted)}` : byteRate(rate), figure: byteCount(sent),
        run: () => this.select({ link: linkKey(from, to) }),
      })),
    };
  }

  #ofNode({ node: name, time }) {
    const { state } = this.mesh.nodeAt(name, time);
    const { id, pid, host, port, listens, memoryBytes, restarts, transactions, catchingUpTo, sent, received } = this.mesh.factsAt(name, time);
    const { nat, gateway, uplink, downlink, faults } = this.mesh.factsAt(name, time);
    const { role, isJob, keepsData, published, region = 'none', wall } = this.mesh.sites.get(name) ?? {};
    const links = [...this.mesh.links.values()].filter(({ ends }) => ends.includes(name));
    const possible = (ACTIONS[state] ?? []).filter((verb) => verb !== 'remove' || !keepsData);
    const ask = (verb) => this.act(verb, { node: name });
    const run = (verb) => () => (verb === 'remove' ? confirmRemoval(this.mesh.labelOf(name), () => ask(verb)) : ask(verb));
    const actions = BUTTONS.map((verbs) => verbs.find((verb) => possible.includes(verb)) ?? verbs[0])
      .map((verb) => [verb, possible.includes(verb) ? run(verb) : null]);
    if (nat) actions.splice(-1, 0, ['rebind', run('rebind')]);
    // A stopped node reports no byte counts or sockets. Keep their rows in the panel anyway: removing a row would shift
    // the buttons below it, and the user's next click could miss.
    const hasRow = (fact) => !isJob && this.mesh.nodes.get(name).facts.some((facts) => (facts[fact] ?? null) !== null);
    const bytes = (count) => (typeof count === 'number' ? byteCount(count) : '–');
    return {
      title: this.mesh.labelOf(name), about: [name], text: this.mesh.reasonOf(this.mesh.factsAt(name, time)),
      facts: [...role ? [['node', name], ['role', role]] : [], ['state', state], ['pid', pid ?? '–'], !isJob && ['port', port],
        ['memory', memoryBytes ? `${(memoryBytes / 1e6).toFixed(1)} MB` : '–'],
        !this.mesh.hasNoPools && !isJob && ['transactions', catchingUpTo ? `${transactions} of ${catchingUpTo}` : transactions], ['restarts', restarts], host && host !== 'localhost' && ['host', host],
        region !== 'none' && ['region', regionName(region)], uplink && ['uplink', byteRate(uplink)], downlink && ['downlink', byteRate(downlink)],
        ...nat ? [['gateway', gateway], ['NAT', nat]] : [], wall === 'firewall' && ['firewall', 'private'],
        ...hasRow('sent') ? [['sent', bytes(sent)], ['received', bytes(received)]] : [],
        hasRow('listens') && ['listens on', listens === '' ? 'nothing' : listens ?? '–'],
        published && ['published', published.map((one) => `localhost:${one.port}${one.to === port ? '' : `→${one.to}`}`).join(' ')],
        faults && ['faults', faults], keepsData && ['data', 'protected from removal by keep_data'], id && ['id', id]].filter(Boolean),
      actions: this.source.isLive ? actions : [],
      heading: links.length ? 'Links' : '',
      items: links.map(({ key, ends }) => ({
        key, label: this.mesh.labelOf(ends.find((end) => end !== name)), value: describeLink(this.mesh.linkAt(key, time)),
        run: () => this.select({ link: key }),
      })),
    };
  }

  #ofLink({ link: key, time }) {
    const { state = 'closed', delayMs = 0, loss = 0, rate = null, duplicate = 0, reorder = 0 } = this.mesh.linkAt(key, time) ?? {};
    const ofDatagrams = this.mesh.hasDatagrams || duplicate > 0 || reorder > 0, share = (one) => (one ? percent(one) : 'none');
    const impair = (details) => this.act('impair', { link: key, ...details });
    const ends = key.split(' '), isCut = state === 'cut', { isLive } = this.source;
    const choice = (name, member, value, values, describe) => (
      { name, value, values, describe, choose: (chosen) => impair({ [member]: chosen }) });
    const bytes = this.mesh.trafficAt(time).flows.filter(({ from, to }) => linkKey(from, to) === key).map((flow) => describeFlow(flow, this.mesh)).sort();
    return {
      title: ends.map((end) => this.mesh.labelOf(end)).join(' – '), about: ends, text: bytes.join('\n'),
      facts: isLive ? [['state', state]] : [['state', state], ['delay', `${delayMs} ms`], ['loss', percent(loss)],
        ...ofDatagrams ? [['duplicated', percent(duplicate)], ['reordered', percent(reorder)]] : []],
      actions: isLive ? [[isCut ? 'restore' : 'cut', () => impair({ cut: !isCut })]] : [],
      choices: isLive ? [
        choice('Delay', 'delayMs', delayMs, DELAYS_MS, (ms) => (ms ? milliseconds(ms) : 'none')),
        choice('Loss', 'loss', loss, LOSSES, share),
        choice('Rate', 'rate', rate, RATES, (bytes) => (bytes ? `${bytes / 1000} kB/s` : 'any')),
        ...ofDatagrams ? [choice('Duplicate', 'duplicate', duplicate, SHARES, share), choice('Reorder', 'reorder', reorder, SHARES, share)] : [],
      ] : [],
      heading: 'Nodes', items: this.#nodes(ends, time),
    };
  }

  #ofMessage({ message, time }) {
    const { type, from, to, delayMs, latencyMs, bytes, lost, text, transaction, datagram } = message, fate = fatesOf(message, this.mesh).join(', ');
    return {
      title: type, about: [from, to], text,
      // A service is no node, so the list below lacks it.
      facts: [...Object.entries({ from, to }).filter(([, name]) => !this.mesh.nodes.has(name)),
        ['size', `${bytes} bytes`], datagram && ['sent as', 'UDP datagram'],
        !lost && latencyMs - delayMs > 2 * FLIGHT_MS && ['on its way', milliseconds(latencyMs)],
        !lost && ['delay', delayMs ? milliseconds(delayMs) : 'none'], fate && ['fate', fate]].filter(Boolean),
      actions: transaction ? [['show how it spread', () => this.choose(transaction)]] : [],
      heading: 'From and to', items: this.#nodes([from, to], time),
    };
  }

  #nodes(names, time) {
    return names.filter((name) => this.mesh.nodes.has(name)).map((name) => ({
      key: name, label: this.mesh.labelOf(name, time), value: this.mesh.nodeAt(name, time).state, run: () => this.select({ node: name }),
    }));
  }

  // The newest first: what the selected node wrote itself, or what happened to nodes.
  #showLog({ time, node }, about) {
    let lines;
    if (node) {
      this.#askForLog(node);
      lines = this.lines.node === node ? this.lines.lines : [];
    } else {
      const { log } = this.mesh;
      const matters = (line) => (about ? about.includes(line.node) : line.level !== 'debug');
      lines = gathered(log.slice(0, lastAt(log, time) + 1).filter(matters)).slice(-SHOWN_LOG_LINES);
    }
    const subject = (line) => (node || !line.node ? '' : this.mesh.labelOf(line.node, line.time));
    const textOf = (line) => (node ? line.text : this.mesh.textOf(line) + (line.alike ? `, and ${line.alike} more like it` : ''));
    list(this.log, newestFirst(lines), (line) => line.key ?? `${line.time} ${subject(line)} ${textOf(line)}`, (line) =>
      element('li', { 'data-level': line.level }, element('time', {}, line.time && !line.isRaw ? clockTime(line.time) : ''),
        element('span', {}, element('b', {}, subject(line)), ` ${textOf(line)}`)));
  }

  async #askForLog(node) {
    const now = performance.now(), isOther = this.lines.node !== node;
    if (!isOther && now - this.lines.asked < LOG_EVERY_MS) return;
    if (isOther) this.lines = { node, lines: [], asked: now };
    this.lines.asked = now;
    const lines = await this.source.logOf(node).catch(() => []);
    if (this.lines.node === node) this.lines.lines = readLog(lines);
  }
}

function confirmRemoval(name, remove) {
  const dialog = element('dialog', { closedby: 'any', onclose: () => dialog.remove(), onkeydown: (event) => event.stopPropagation() },
    element('h2', {}, `Remove ${name}?`), element('p', {}, 'This deletes its folder, with its data and its log.'),
    element('form', { method: 'dialog' }, element('button', { class: 'primary' }, 'Keep'), ' ',
      element('button', { id: 'remove', onclick: remove }, 'Remove')));
  document.body.append(dialog);
  dialog.showModal();
}

function runsOf(lines, continues) {
  const runs = [];
  lines.forEach((line, i) => (i && continues(lines[i - 1], line) ? runs.at(-1).push(line) : runs.push([line])));
  return runs;
}

// The lines of one text keep their order.
function newestFirst(lines) {
  const isOneText = (a, b) => ((a.isRaw && b.isRaw) || (a.isWarning && b.isWarning)) && !(b.time - a.time > TOGETHER_MS);
  return runsOf(lines, isOneText).reverse().flat();
}

// A hundred nodes that start write a hundred lines. The first one speaks for them all.
function gathered(lines) {
  return runsOf(lines, (a, b) => a.kind === b.kind && b.time - a.time < RIGHT_AFTER_MS).flatMap((run) => {
    const [first] = run;
    return run.length <= MOST_ALIKE ? run : [{ ...first, alike: run.length - 1 }];
  });
}

// A built-in node's line begins with its time and level; a program of one's own writes what it likes.
function readLog(lines) {
  const times = new Map();
  return lines.map(({ line, time }) => {
    const [, written, level = ERROR_LINE.test(line) ? 'error' : 'info', text] = /^(\S+Z) (debug|info|warning|error) (.*)$/s.exec(line) ?? [];
    const again = (times.get(line) ?? 0) + 1;
    times.set(line, again);
    return {
      key: `${line} ${again}`, time: Date.parse(written ?? time), isRaw: !written, level, text: (text ?? line).replace(COLOURS, ''),
    };
  });
}

function createChoice({ name }) {
  return element('label', {}, element('span', {}, name), element('select', { 'data-choice': name.toLowerCase() }));
}

// A value that is not among the usual ones is offered too, because somebody has set it elsewhere.
function updateChoice(label, { value, values, describe, choose }) {
  const select = label.lastChild, all = values.includes(value) ? values : [...values, value];
  if (select === document.activeElement && label.dataset.value === String(value)) return;
  label.dataset.value = value;
  list(select, all, String, () => element('option'), (option, one) => setText(option, describe(one)));
  select.selectedIndex = all.indexOf(value);
  select.onchange = () => choose(all[select.selectedIndex]);
}

const percent = (share) => `${Math.round(100 * share)} %`;

function describeFlow({ from, to, sent, received }, mesh) {
  return `${mesh.shortLabelOf(from)} → ${mesh.shortLabelOf(to)}  ${byteCount(sent)} sent${received === null ? '' : `, ${byteCount(received)} received`}`;
}

function describeLink(link) {
  if (link?.state !== 'open') return link?.state ?? 'closed';
  const faults = [link.delayMs && `${milliseconds(link.delayMs)} late`, link.loss && `loses ${percent(link.loss)}`,
    link.rate && `${link.rate / 1000} kB/s`, link.duplicate && `duplicates ${percent(link.duplicate)}`,
    link.reorder && `reorders ${percent(link.reorder)}`];
  return faults.filter(Boolean).join(', ') || 'open';
}
