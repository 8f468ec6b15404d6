'use strict';

// Space and time: a lane for each node, time to the right, an arrow for each message. There are three canvases.
// All messages are painted once on the lower one, as the film grows. The middle canvas has the messages with a label,
// and the upper canvas those that the user has chosen. What lies right of the playhead is known but not shown yet, so it
// is veiled.

const NAMES = 68;                        // the usual room for the names of the lanes
const RULER = 40;                        // room for times above them, and the playhead's handle
const MARGIN = 14;                       // below them
const EDGE = 24;                         // left of the names, as everywhere on the page
const PIXELS_PER_SECOND = 110;           // of film
const LEAST_SECONDS = 5;                 // that narrow screens show
const LEAST_PIXELS_PER_SECOND = 28;      // a story shrinks down to this to fit on one page
const TURN_AT = 0.9;                     // share of the page at which the playhead turns it
const STEP_RADIUS = 10;
const TURN_SECONDS = 0.5;                // how long it takes to turn the page
const SHORTEST_ARROW = 1.5;              // pixels; messages that are over sooner become marks on the lanes
const PAINT_PIXELS = 6;                  // how much new film is worth painting
const LABEL_EMS = 14;                    // the widest label of a message
const MAX_LABELS = 300;                  // messages on a page that compete for a label; the newest ones count
const REACH = 8;                         // pixels between the pointer and an arrow that it means

class Diagram {
  constructor(parent, { mesh, film, player, view, select }) {
    Object.assign(this, { parent, mesh, film, player, view, select });
    this.lower = canvasIn(parent);
    this.middle = canvasIn(parent);
    this.veil = element('div', { class: 'veil' });
    this.playhead = element('div', { class: 'playhead' });
    parent.append(this.veil);
    this.upper = canvasIn(parent);
    parent.append(this.playhead);
    this.tip = element('p', { class: 'tip', hidden: '' });
    parent.append(this.tip);
    this.start = 0;                      // position at the left edge
    this.gutter = EDGE + NAMES;
    this.#listen();
  }

  resize(palette) {
    this.palette = palette;
    this.style = getComputedStyle(this.parent);
    this.width = this.parent.clientWidth;
    this.height = this.parent.clientHeight;
    this.scale = Math.min(PIXELS_PER_SECOND, this.width / LEAST_SECONDS);
    if (this.film.steps.length) {
      this.scale = Math.max(LEAST_PIXELS_PER_SECOND, (TURN_AT * (this.width - EDGE - NAMES) - 1) / this.film.end);
    }
    for (const layer of [this.lower, this.middle, this.upper]) resizeCanvas(layer, this.width, this.height);
    this.painted = null;
  }

  show(moment, seconds) {
    this.#turnPage(moment.position, seconds);
    const arrangement = this.mesh.arrangementAt(moment.time);
    const state = [this.start, this.film.revision, this.mesh.siteRevision, arrangement, moment.chosen, moment.matches];
    const same = this.painted && state.every((value, i) => value === this.painted[i]);
    if (!same) {
      const names = [...this.mesh.hasClient ? [CLIENT] : [], ...this.mesh.inOrderOfRoles(arrangement.names)];
      this.lanes = new Map(names.map((name, i) => [name, i]));
      this.lane = (this.height - RULER - MARGIN) / names.length;
      this.lower.clearRect(0, 0, this.width, this.height);
      this.#paintNames(names);
      this.paintedTo = this.start;
    }
    this.painted = state;
    const end = Math.min(this.film.end, this.start + (this.width - this.gutter) / this.scale);
    if (!same || (end - this.paintedTo) * this.scale > PAINT_PIXELS) {
      this.#paint(this.paintedTo, end, moment);
      this.#paintLabels(end, moment);
      this.paintedTo = end;
    }
    this.#paintMoment(moment);
  }

  x(position) { return this.gutter + (position - this.start) * this.scale; }
  y(name) { return RULER + (this.lanes.get(name) + 0.5) * this.lane; }
  positionAt(x) { return this.start + (x - this.gutter) / this.scale; }

  // The page stands still while the playhead crosses it, then turns. If the playhead has left the page, the page jumps:
  // an animation would show another time than the clock does, and for long in a slow browser.
  #turnPage(position, seconds) {
    const shown = (this.width - this.gutter) / this.scale;
    const place = (position - this.start) / shown;
    const back = place < 0.01 && this.start > 0;
    const isOffPage = place < -0.25 || place > 1.25;      // dragging the playhead over an edge still turns slowly
    if (isOffPage || (!this.turn && (back || place > TURN_AT))) {
      const lastPage = this.film.steps.length ? this.film.end - shown * TURN_AT + 1 / this.scale : Infinity;
      this.turn = { from: this.start, to: Math.max(0, Math.min(lastPage, position - shown * (back ? 0.6 : 0.25))), share: 0 };
    }
    if (!this.turn) return;
    const atOnce = isOffPage || reducedMotion.matches || this.film.traffic > BUSY;    // a busy page takes long to paint
    this.turn.share = atOnce ? 1 : Math.min(1, this.turn.share + seconds / TURN_SECONDS);
    const { from, to, share } = this.turn;
    this.start = Math.round((from + (to - from) * eased(share)) * this.scale) / this.scale;
    if (share === 1) this.turn = null;
  }

  // Low lanes get short labels. The longest label decides where the lanes begin.
  #paintNames(names) {
    const { lower: c, palette, lane } = this;
    const size = parseFloat(this.style.fontSize), isTall = lane >= 1.33 * size;
    const label = (name) => shortened(isTall ? this.mesh.labelOf(name) : this.mesh.shortLabelOf(name), this.width / 4 / size);
    const step = [1, 2, 5, 10, 20, 50].find((every) => every * lane >= 0.86 * size) ?? 100;
    c.font = this.#font(600, isTall ? 0.87 : 0.75);
    this.gutter = EDGE + MARGIN + Math.ceil(Math.max(0, ...names.map((name) => c.measureText(label(name)).width)));
    c.fillStyle = palette.soft;
    c.textAlign = 'left';
    c.textBaseline = 'middle';
    for (const [i, name] of names.entries()) {
      if ((this.mesh.hasRoles ? i : nodeNumber(name)) % step === 0) c.fillText(label(name), EDGE, this.y(name));
    }
  }

  // Paints a piece of film. Pieces that are painted one after the other fit together.
  #paint(from, to, moment) {
    const { lower: c, film } = this;
    if (film.steps.length) this.#paintStepNumbers(); else this.#paintRuler(to);
    const left = Math.floor(this.x(from)), right = Math.ceil(this.x(to));
    from = this.positionAt(left - 1);
    c.save();
    c.beginPath();
    c.rect(left, RULER - 2, right - left, this.height);
    c.clip();
    c.clearRect(left, RULER - 2, right - left, this.height);
    this.#paintStretched(from, to);
    this.#paintSteps();
    for (const name of this.lanes.keys()) this.#paintLane(name, from, to, moment);
    this.#paintWalls(from, to);
    this.#paintUnwatched(from, to);
    this.#paintMessages(film.timeAt(from) - this.mesh.longestFlightMs, film.timeAt(to), moment);
    c.restore();
  }

  #paintStretched(from, to) {
    const { lower: c, film, palette } = this;
    c.fillStyle = palette.line;
    for (const piece of film.stretchedBetween(from, to)) {
      const left = this.x(piece.from), right = this.x(piece.to);
      c.globalAlpha = 0.4;
      c.fillRect(left, RULER, right - left, this.height - RULER - MARGIN);
      c.globalAlpha = 1;
      c.fillRect(left, RULER - 2, right - left, 2);
    }
  }

  // A line where each step begins.
  #paintSteps() {
    const { lower: c, film, palette } = this, height = this.height - RULER - MARGIN;
    c.fillStyle = palette.soft;
    for (const { from } of film.steps) c.fillRect(Math.round(this.x(from)), RULER, 1, height);
  }

  // The ruler of a story: the number of each step, and how long it really took.
  #paintStepNumbers() {
    const { lower: c, film, palette } = this;
    c.clearRect(0, 0, this.width, RULER - 16);
    c.font = this.#font(600, 0.8);
    c.textBaseline = 'middle';
    for (const step of film.steps) {
      const x = Math.max(this.gutter, this.x(step.from)), room = this.x(step.to) - x - 3 * STEP_RADIUS;
      if (room < 0) continue;
      disc(c, { x, y: 12 }, STEP_RADIUS, palette.ink);
      c.textAlign = 'center';
      c.fillStyle = palette.ground;
      c.fillText(step.number, x, 13);
      const took = step.milliseconds < 0.5 ? '' : milliseconds(step.milliseconds);
      c.textAlign = 'left';
      c.fillStyle = palette.soft;
      if (c.measureText(took).width < room) c.fillText(took, x + 1.6 * STEP_RADIUS, 13);
    }
  }

  // Clock times where the film runs as the mesh did, and how long it really took where it was stretched.
  #paintRuler(to) {
    const { lower: c, film, palette } = this;
    const margin = 34 / this.scale;
    c.clearRect(0, 0, this.width, RULER - 16);
    c.font = this.#font(500, 0.8);
    c.textBaseline = 'middle';
    c.textAlign = 'center';
    c.fillStyle = palette.ink;
    for (const piece of film.stretchedBetween(this.start, to)) {
      const left = Math.max(this.gutter, this.x(piece.from)), right = this.x(piece.to);
      if (right - left > margin * this.scale) c.fillText(milliseconds(piece.milliseconds), (left + right) / 2, 12);
    }
    c.fillStyle = palette.soft;
    let free = this.start + margin;
    for (let time = Math.ceil(film.timeAt(this.start) / 1000) * 1000; ; time += 1000) {
      const position = film.positionOf(time);
      if (position > to - margin) break;
      if (position < free || film.stretchedBetween(position - margin, position + margin).length) continue;
      free = position + 2.4 * margin;
      c.fillText(clockTime(time), this.x(position), 12);
    }
  }

  // Nodes report their messages only while somebody watches.
  #paintUnwatched(from, to) {
    const { lower: c, film, palette } = this;
    for (const { since, time } of this.mesh.missed) {
      if (!since || time < film.timeAt(from) || since > film.timeAt(to)) continue;
      const left = Math.max(this.gutter, this.x(film.positionOf(since))), right = this.x(film.positionOf(time));
      c.strokeStyle = palette.quiet;
      c.lineWidth = 1;
      c.beginPath();
      for (let x = left - this.height; x < right; x += 12) {
        c.moveTo(Math.max(left, x), this.height - MARGIN - Math.max(0, left - x));
        const top = Math.min(right, x + this.height - MARGIN - RULER);
        c.lineTo(top, this.height - MARGIN - (top - x));
      }
      c.stroke();
      c.font = this.#font(500, 0.75);
      c.textAlign = 'center';
      c.fillStyle = palette.soft;
      if (right - left > 100) c.fillText('nobody watched', (left + right) / 2, this.height - MARGIN / 2);
    }
  }

  // A lane has the colour that its node wears, and a gap while the node is away.
  #paintLane(name, from, to, { chosen }) {
    const { lower: c, film, mesh, palette } = this;
    if (name === CLIENT) {
      c.fillStyle = palette.quiet;
      c.fillRect(this.x(from), this.y(name) - 1, this.x(to) - this.x(from), 2);
      return;
    }
    const first = film.timeAt(from), last = film.timeAt(to);
    const moments = [first];
    const { states } = mesh.nodes.get(name);
    for (const { time } of states) if (time > first && time < last) moments.push(time);
    for (const { stored, lastSeen } of mesh.waves) {
      for (const time of [stored.get(name), lastSeen + VALUE_SHOWN_MS + 1]) if (time > first && time < last) moments.push(time);
    }
    moments.sort((a, b) => a - b);
    moments.push(last);
    const crowded = this.lane < 10, y = this.y(name), thick = crowded ? this.lane : 4;
    for (let i = 0; i < moments.length - 1; i++) {
      const { state, time } = mesh.nodeAt(name, moments[i]);
      if (state === 'backoff' || state === 'failed') {
        c.globalAlpha = 1;
        cross(c, { x: this.x(film.positionOf(time)), y }, within(this.lane / 2, 2, 6), palette.bad);
      }
      if (!['ready', 'paused', 'running'].includes(state)) continue;
      const wave = mesh.waveAt(name, moments[i], chosen);
      const left = this.x(film.positionOf(moments[i])), right = this.x(film.positionOf(moments[i + 1]));
      c.globalAlpha = crowded ? 0.4 : 1;
      c.fillStyle = wave ? palette.waves[wave.hue] : crowded ? palette.line : palette.quiet;
      c.fillRect(left, y - thick / 2, right - left, thick);
    }
    c.globalAlpha = 1;
  }

  // While the mesh is partitioned, walls stand between the lanes of different groups.
  #paintWalls(from, to) {
    const { lower: c, film, mesh: { arrangements } } = this;
    c.strokeStyle = this.palette.bad;
    c.lineWidth = 1.5;
    for (let i = Math.max(0, lastAt(arrangements, film.timeAt(from))); i < arrangements.length; i++) {
      const left = this.x(film.positionOf(arrangements[i].time));
      const right = i + 1 < arrangements.length ? this.x(film.positionOf(arrangements[i + 1].time)) : this.x(to);
      if (left > this.x(to)) return;
      const groupOf = (name) => arrangements[i].groups.findIndex((group) => group.includes(name));
      const names = [...this.lanes.keys()].filter((name) => !this.mesh.isJob(name));
      c.beginPath();
      names.slice(1).forEach((name, above) => {
        const groups = [groupOf(name), groupOf(names[above])];
        if (groups[0] === groups[1] || groups.includes(-1)) return;
        const y = RULER + this.lanes.get(name) * this.lane;
        c.moveTo(left, y);
        c.lineTo(right, y);
      });
      c.stroke();
    }
  }

  #paintMessages(from, to, { matches }) {
    const { lower: c, mesh, palette } = this;
    const marks = new Set(), height = Math.min(8, this.lane * 0.8);      // under load, many messages share a mark
    for (const message of mesh.sentBetween(from, to)) {
      const ends = this.#endsOf(message);
      if (!ends) continue;
      const fits = !matches || matches(message);
      if (ends.b.x - ends.a.x < SHORTEST_ARROW) {
        if (!fits) continue;
        for (const name of [message.from, message.to]) marks.add(Math.round(ends.a.x) * this.lanes.size + this.lanes.get(name));
        continue;
      }
      const hue = mesh.transactions.get(message.transaction)?.hue ?? null;
      c.globalAlpha = !fits ? 0.1 : hue !== null ? 1 : this.lane < 20 ? 0.3 : 0.5;
      c.lineWidth = this.lane > 12 ? 1.75 : 1;
      arrow(c, ends.a, ends.b, this.lane > 12 ? 8 : 0, hue === null ? palette.soft : palette.waves[hue], message.lost, message.datagram);
    }
    c.globalAlpha = 0.5;
    c.fillStyle = palette.soft;
    for (const mark of marks) {
      c.fillRect(Math.floor(mark / this.lanes.size), RULER + (mark % this.lanes.size + 0.5) * this.lane - height / 2, 1, height);
    }
    c.globalAlpha = 1;
  }

  // Draws the notable messages as labelled arrows. A label stands between two lanes, next to the receiver. Where labels
  // would overlap, the rarest kind gets the room. The arrows of a broadcast share one label.
  #paintLabels(end, { matches }) {
    const { middle: c, film, palette, lane } = this;
    if (this.labels?.length) c.clearRect(0, 0, this.width, this.height);
    this.labels = [];
    if (lane <= 12) return;
    Object.assign(c, { font: this.#font(600, 0.75), textBaseline: 'middle', lineJoin: 'round' });
    const onPage = film.notable.slice(...[this.start, end].map((position) => lastAt(film.notable, film.timeAt(position)) + 1));
    for (const { message, frequency } of onPage.slice(-MAX_LABELS).sort((a, b) => a.frequency - b.frequency)) {
      const { a, b } = this.#endsOf(message) ?? {};
      if (!a || a.y === b.y || (matches && !matches(message))) continue;
      const text = shortened(message.kind, LABEL_EMS), width = c.measureText(text).width + MARGIN;
      const { x, y } = mix(b, a, lane / 2 / Math.abs(b.y - a.y)), isRare = frequency <= MAX_RARE, colour = isRare ? palette.ink : palette.soft;
      const near = this.labels.filter((other) => other.x < x + width && x < other.x + other.width);
      const getsLabel = !near.some((other) => Math.abs(other.y - y) < 1 || (other.text === text && other.from === message.from));
      if (getsLabel) this.labels.push({ text, x, y, width, colour, from: message.from });
      else if (!isRare) continue;
      c.lineWidth = isRare ? 1.75 : 1;
      disc(c, a, 2 * c.lineWidth, colour);
      arrow(c, a, b, 8, colour, message.lost, message.datagram);
    }
    for (const { text, x, y, colour } of this.labels) {
      Object.assign(c, { fillStyle: colour, strokeStyle: palette.ground, lineWidth: 4 });
      c.strokeText(text, x + MARGIN / 2, y);
      c.fillText(text, x + MARGIN / 2, y);
    }
  }

  #endsOf(message) {
    if (!this.lanes.has(message.from) || !this.lanes.has(message.to)) return null;
    return {
      a: { x: this.x(this.film.positionOf(message.time)), y: this.y(message.from) },
      b: { x: this.x(this.film.positionOf(message.time + message.latencyMs)), y: this.y(message.to) },
    };
  }

  #paintMoment({ position, pointed, message }) {
    const { upper: c, palette } = this;
    const x = Math.round(this.x(position));
    this.veil.style.transform = this.playhead.style.transform = `translateX(${x}px)`;
    if (!pointed && !message && !this.hasChosen) return;
    this.hasChosen = Boolean(pointed || message);
    c.clearRect(0, 0, this.width, this.height);
    for (const one of [pointed, message]) {
      const ends = one && this.#endsOf(one);
      c.lineWidth = 3;
      if (ends) arrow(c, ends.a, ends.b, this.lane > 12 ? 11 : 0, palette.ink, one.lost, one.datagram);
    }
  }

  // A font in the size that the page has, times `scale`.
  #font(weight, scale) {
    return `${weight} ${scale * parseFloat(this.style.fontSize)}px ${this.style.fontFamily}`;
  }

  // Hands

  #listen() {
    const { canvas } = this.upper;
    let grabbed = null;
    canvas.addEventListener('pointerdown', (event) => {
      canvas.setPointerCapture(event.pointerId);
      grabbed = { ...spotIn(canvas, event), moved: false };
      if (grabbed.y < RULER) this.#seek(grabbed.x);
    });
    canvas.addEventListener('pointermove', (event) => {
      const spot = spotIn(canvas, event);
      if (!grabbed) { this.#pointAt(this.#messageNear(spot), spot); return; }
      grabbed.moved ||= distance(spot, grabbed) > 3;
      if (grabbed.moved) this.#seek(spot.x);
    });
    canvas.addEventListener('pointerup', () => {
      if (!grabbed.moved) this.#click(grabbed);
      grabbed = null;
    });
    canvas.addEventListener('pointerleave', () => this.#pointAt(null));
    canvas.addEventListener('wheel', ({ deltaX, deltaY }) => {
      this.#seek(this.x(this.player.position) + (deltaX || deltaY));
    }, { passive: true });
  }

  #click(spot) {
    const message = this.#messageNear(spot);
    const lane = Math.floor((spot.y - RULER) / this.lane);
    if (spot.x < this.gutter && lane === this.lanes.get(CLIENT)) return;
    if (spot.x < this.gutter) this.select({ node: [...this.lanes.keys()][lane] });
    else if (message) this.select({ message });
    else this.#seek(spot.x);
  }

  #seek(x) {
    this.player.pause();
    this.player.seek(this.positionAt(x));
  }

  #messageNear(spot) {
    const from = this.film.timeAt(this.positionAt(spot.x - REACH)) - this.mesh.longestFlightMs;
    const to = this.film.timeAt(this.positionAt(spot.x + REACH));
    let nearest = null, least = REACH;
    for (const message of this.mesh.sentBetween(from, to)) {
      const ends = this.#endsOf(message);
      const far = ends ? distanceToLine(spot, ends.a, ends.b) : Infinity;
      if (far < least) { least = far; nearest = message; }
    }
    return nearest;
  }

  #pointAt(message, spot) {
    this.view.pointed = message;
    this.upper.canvas.style.cursor = message ? 'pointer' : '';
    this.tip.hidden = !message;
    if (!message) return;
    const fate = [...fatesOf(message, this.mesh), !message.lost && message.delayMs && `${milliseconds(message.delayMs)} late`].filter(Boolean).join(', ');
    const [from, to] = [message.from, message.to].map((name) => this.mesh.labelOf(name, message.time));
    const way = ` ${from} → ${to}${message.datagram ? ' by UDP' : ''} `;
    this.tip.replaceChildren(element('b', {}, message.type), way, element('b', {}, fate));
    this.tip.style.left = `${within(spot.x - 40, 0, this.width - this.tip.offsetWidth - 8)}px`;
    this.tip.style.top = `${spot.y - this.tip.offsetHeight - 12}px`;
  }
}
