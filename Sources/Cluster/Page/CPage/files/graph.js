'use strict';

// The mesh at one moment. Links and nodes are elements; what moves between them is painted on a canvas that
// lies between the two. Everything follows from the moment alone, so any moment can be shown again.

const DRIFT_SECONDS = 1.1;               // how long nodes take to find new places
const RIPPLE_SECONDS = 0.9;
const TRAIL_SECONDS = 1;                 // how long the way of a message stays in a large mesh
const SHORTEST_FLIGHT_SECONDS = 0.4;     // faster messages are shown for this long
const NODE_SIZE = 40;                    // radius of a node's drawing, scaled to the room there is
const MOST_DASHES = 150;                 // of more messages than these, a sample is painted
const BUNDLE_ENDS = { x: 7, y: 4 };      // how many places across and down bundles lead to
const WIDEST_BUNDLE = 5;
const BUNDLE_BEND = 0.12;                // keeps bundles in a row from lying on each other
const MOST_MAP_ARROWS = 20;
const LONGEST_REST_SECONDS = 0.25;       // a still picture is painted again at least this often

// What a state adds to a node's circle, apart from what the style sheet does.
const MARKS = {
  failed: 'm-5-5 10 10m0-10-10 10', backoff: 'm-5-5 10 10m0-10-10 10', stopped: 'M-4-4h8v8h-8z',
  paused: 'M-3-5v10M3-5v10', stopping: 'M-5 0h10', starting: 'M0-5V5M-5 0l5-5 5 5', unready: 'M0-5v6M0 5v.1',
  running: 'M-3-5v10l8-5z', done: 'm-6 0 4 4 8-8',
};
// The wall round a node that nobody can dial. It has corners, because a ring marks the selection and a wave's arrival.
const WALLS = {
  nat: { text: 'behind a NAT', path: 'M-28-48h56q20 0 20 20v56q0 20-20 20h-56q-20 0-20-20v-56q0-20 20-20z' },
  firewall: { text: 'private', path: 'M-28-48h56L56 0 28 48h-56L-56 0z' },
};

class Graph {
  constructor(stage, { mesh, film, isLive, select, cutOff }) {
    Object.assign(this, { stage, mesh, film, isLive, select, cutOff });
    this.isStill = false;                // whether nothing moved in the last picture
    this.bundles = shape('g');
    this.islands = shape('g');
    this.regionNames = shape('g');
    this.bands = shape('g');
    this.roleHeadings = shape('g');
    this.tears = shape('g');
    this.links = shape('g');
    this.flows = new FlowMap();
    this.nodes = shape('g');
    this.lasso = shape('path', { class: 'lasso' });
    stage.append(shape('svg', { 'aria-hidden': 'true' }, this.bundles, this.islands, this.bands, this.links, this.flows.arrows, this.flows.labels, this.tears));
    this.context = canvasIn(stage);
    stage.append(shape('svg', { role: 'group', 'aria-label': 'Nodes' }, this.regionNames, this.roleHeadings, this.nodes, this.lasso));
    this.linkElements = new Map();
    this.nodeElements = new Map();
    this.#listen();
  }

  resize(palette) {
    this.palette = palette;
    this.width = this.stage.clientWidth;
    this.height = this.stage.clientHeight;
    this.font = getComputedStyle(this.stage).fontFamily;
    this.fontSize = parseFloat(getComputedStyle(this.stage).fontSize);
    resizeCanvas(this.context, this.width, this.height);
    this.layouts = new WeakMap();
    this.change = this.painted = null;
  }

  show(moment) {
    const { mesh, context } = this;
    const layout = this.#layoutAt(moment);
    const change = `${mesh.revision} ${mesh.changes[lastAt(mesh.changes, moment.time)]?.time}`;
    // Where transactions spread, their waves are the picture. After a polled value, the bytes return.
    const hasWave = moment.wave && !isStale(moment.wave, moment.time);
    const traffic = mesh.hasNoPools && !hasWave ? mesh.trafficAt(moment.time) : null;
    if (this.#rests(moment, [layout, change, traffic?.time])) return;
    if (change !== this.change || layout !== this.layout || moment.node !== this.selected || traffic !== this.traffic) {
      this.#showFlows(traffic?.flows ?? [], layout, moment);
    }
    if (change !== this.change || moment.node !== this.selected) this.#showStates(moment);
    if (change !== this.change || layout !== this.layout || moment.node !== this.selected) this.#placeElements(layout, moment.time);
    Object.assign(this, { layout, change, traffic, selected: moment.node });

    context.clearRect(0, 0, this.width, this.height);
    if (moment.wave) this.#paintTree(moment);
    this.#paintSelection(moment);
    if (!reducedMotion.matches) this.#paintMessages(moment);
    for (const [name, place] of layout.places) this.#paintNode(name, place, moment);
    if (!reducedMotion.matches && this.film.followed.size) this.#paintTypes(moment);
    if (hasWave && layout.places.size <= FEW_NODES) this.#paintArrivals(moment);
  }

  // Whether the picture would be the same as the last one.
  #rests(moment, parts) {
    const { position, time, node, link, message, pointed, chosen, matches, wave } = moment;
    const state = [...parts, node, link, message, pointed, chosen, matches, wave];
    const { painted } = this;
    const isSame = painted && state.every((value, i) => value === painted.state[i])
      && Math.abs(position - painted.position) < LONGEST_REST_SECONDS
      && this.mesh.sentBetween(painted.time, time).length === 0;
    if (isSame && this.isStill) return true;
    this.painted = { state, position, time };
    this.isStill = true;                 // until something that moves is painted
    return false;
  }

  // The messages that are on their way at a moment, and how far they have come, from 0 to 1. Of a crowd,
  // only those of waves and stories are complete.
  *flying({ position, time, matches }) {
    const { film, mesh } = this;
    const from = film.timeAt(position - SHORTEST_FLIGHT_SECONDS) - mesh.longestFlightMs;
    const sent = mesh.sentBetween(from, time), fitting = matches ? sent.filter(matches) : sent;
    const share = MOST_DASHES / fitting.length;
    for (const message of fitting) {
      // A message's lot is fixed, so it stays in the sample from frame to frame.
      const isLeftOut = message.id * Math.SQRT2 % 1 > share;
      if (isLeftOut && mesh.hueOf(message) === null && !film.followed.has(message)) continue;
      const start = film.positionOf(message.time);
      const seconds = film.positionOf(message.time + message.latencyMs) - start;
      const progress = seconds > SHORTEST_FLIGHT_SECONDS ? (time - message.time) / message.latencyMs
        : (position - start) / SHORTEST_FLIGHT_SECONDS;
      if (progress >= 0 && progress < 1) yield { message, progress };
    }
  }

  // Places

  #layoutAt({ position, time }) {
    const { arrangements } = this.mesh;
    const i = Math.max(0, lastAt(arrangements, time));
    const now = this.#layoutOf(arrangements[i]);
    const progress = (position - this.film.positionOf(arrangements[i].time)) / DRIFT_SECONDS;
    if (i === 0 || progress >= 1 || reducedMotion.matches) return now;
    this.isStill = false;
    return between(this.#layoutOf(arrangements[i - 1]), now, eased(progress));
  }

  #layoutOf(arrangement) {
    const { mesh } = this, { siteRevision } = mesh;
    if (this.layouts.get(arrangement)?.siteRevision !== siteRevision) {
      this.layouts.set(arrangement, { ...this.#arrange(arrangement), siteRevision });
    }
    return this.layouts.get(arrangement);
  }

  #arrange({ names, groups }) {
    const { mesh, width, height } = this, roles = mesh.hasRoles ? mesh.roleGroups(names) : [];
    const regionOf = mesh.regions.size > 1 ? (name) => mesh.regionOf(name) : null;
    if (roles.length && !regionOf) return arrangeRoles(roles, groups, width, height);
    return arrange(mesh.inOrderOfRoles(names).filter((name) => !groups.length || !mesh.isJob(name)), groups, width, height, regionOf);
  }

  #showRoles(layout) {
    const { mesh } = this, labels = mesh.hasLabels ? [...layout.places.keys()].map((name) => mesh.labelOf(name)) : [];
    const isNamed = labels.length > 0 && !layout.headings.length && layout.size >= smallestNamedNode(labels);
    const font = 1.2 * smallestRoleFont(labels);
    this.stage.classList.toggle('named', isNamed);
    this.stage.classList.toggle('by-roles', mesh.hasRoles && !layout.islands.length);
    showRoleGroups(this.bands, this.roleHeadings, layout);
    for (const [name, node] of isNamed ? this.nodeElements : []) {
      const { published = [] } = mesh.sites.get(name) ?? {};
      list(node.querySelector('.nameplate'), [[mesh.labelOf(name), published, font]], JSON.stringify, (facts) => shape('g', {}, ...nameplate(...facts)));
    }
  }

  #placeElements(layout, time) {
    const { places, size, tears, islands } = layout;
    showIslands(this.islands, this.regionNames, islands);
    this.#showRoles(layout);
    this.stage.classList.toggle('crowded', places.size > FEW_NODES);
    this.stage.classList.toggle('torn', this.mesh.arrangementAt(time).groups.length > 0);
    this.stage.style.setProperty('--nodes', places.size);
    list(this.tears, tears, ({ axis, at }) => axis + at, () => shape('path', { class: 'tear' }),
      (path, { axis, at, length, opacity = 1 }) => {
        path.setAttribute('d', zigzag(axis, at, length));
        path.setAttribute('opacity', opacity);
      });
    for (const [name, node] of this.nodeElements) {
      const place = places.get(name);
      node.toggleAttribute('hidden', !place);
      if (place) node.setAttribute('transform', `translate(${place.x} ${place.y}) scale(${size / NODE_SIZE})`);
    }
    for (const [key, link] of this.linkElements) {
      const way = link.dataset.state !== 'closed' && linkBetween(layout, ...key.split(' '));
      if (way) setAttribute(link, 'd', pathOf(way));
    }
    this.#placeBundles(places, time);
  }

  // The links of a honeycomb would be a grey patch. Instead, those between two regions of the picture become one line,
  // from the node in the middle of one to that of the other. On a map, the lines join the islands.
  #placeBundles(places, time) {
    const bundles = new Map(), ends = new Map();
    const size = { x: this.width / BUNDLE_ENDS.x, y: this.height / BUNDLE_ENDS.y };
    const regionOf = ({ x, y, region, centre }) =>
      (region ? Math.round(centre.x) * this.height + centre.y : BUNDLE_ENDS.x * Math.floor(y / size.y) + Math.floor(x / size.x));
    for (const place of this.isBundled ? places.values() : []) {
      const middle = { x: (Math.floor(place.x / size.x) + 0.5) * size.x, y: (Math.floor(place.y / size.y) + 0.5) * size.y };
      const far = distance(place, middle), region = regionOf(place);
      if (!(ends.get(region)?.far <= far)) ends.set(region, { ...(place.region ? place.centre : place), far });
    }
    for (const { key, ends: names } of this.isBundled ? this.mesh.links.values() : []) {
      const regions = names.map((name) => places.get(name)).filter(Boolean).map(regionOf).sort((a, b) => a - b);
      if (regions.length < 2 || regions[0] === regions[1] || this.mesh.linkAt(key, time)?.state !== 'open') continue;
      const [a, b] = regions.map((region) => ends.get(region));
      const x = (a.x + b.x) / 2 + BUNDLE_BEND * (b.y - a.y), y = (a.y + b.y) / 2 - BUNDLE_BEND * (b.x - a.x);
      const path = `M${a.x} ${a.y}Q${x} ${y} ${b.x} ${b.y}`;
      bundles.set(path, (bundles.get(path) ?? 0) + 1);
    }
    const most = Math.max(...bundles.values());
    list(this.bundles, [...bundles], ([path]) => path, ([d]) => shape('path', { class: 'bundle', d }),
      (path, [, links]) => {
        path.dataset.links = links;
        path.setAttribute('stroke-width', Math.max(0.5, WIDEST_BUNDLE * links / most));
      });
  }

  // Elements

  #showStates({ time, node: selected }) {
    const { mesh } = this;
    const drawn = [...mesh.links.keys()].filter((key) => (mesh.linkAt(key, time)?.state ?? 'closed') !== 'closed');
    this.isBundled = mesh.arrangementAt(time).names.length > mesh.maxUnbundled;
    const single = this.isBundled ? new Set(this.#linksBesideBundles(drawn, time, selected)) : mesh.links;
    this.stage.style.setProperty('--links', this.isBundled ? single.size : drawn.length);
    forget(this.nodeElements, mesh.nodes);
    forget(this.linkElements, single);
    for (const name of mesh.nodes.keys()) {
      const { state } = mesh.nodeAt(name, time), { role, wall } = mesh.sites.get(name) ?? {};
      const node = this.nodeElements.get(name) ?? this.#createNode(name), label = mesh.labelOf(name);
      // A circle that is too small for its label shows the label's number, or else its first letters.
      setText(node.querySelector('text'), /\d{1,4}$/.exec(label)?.[0] ?? label.slice(0, 2));
      node.dataset.state = state;
      node.setAttribute('aria-label', [label, state, WALLS[wall]?.text].filter(Boolean).join(', '));
      setText(node.lastChild, role ?? '');
      setAttribute(node.querySelector('.wall'), 'd', WALLS[wall]?.path ?? '');
      node.setAttribute('aria-pressed', name === selected);
      node.setAttribute('tabindex', name === selected || (!selected && node === this.nodes.firstChild) ? 0 : -1);
      node.querySelector('.mark path').setAttribute('d', MARKS[state] ?? '');
    }
    for (const key of single.keys()) {
      const link = this.linkElements.get(key) ?? this.#createLink(key);
      const now = mesh.linkAt(key, time) ?? { state: 'closed' };
      setAttribute(link, 'data-state', now.state);
      link.toggleAttribute('data-impaired', now.state === 'open' && isImpaired(now));
    }
  }

  // A map still shows the links of the selected node, those within an island, and those that have faults.
  #linksBesideBundles(keys, time, selected) {
    const { mesh } = this, isSmall = mesh.arrangementAt(time).names.length <= RING_UP_TO;
    return mesh.regions.size < 2 ? [] : keys.filter((key) => {
      const [a, b] = mesh.links.get(key).ends, link = mesh.linkAt(key, time);
      return a === selected || b === selected || (isSmall && (mesh.regionOf(a) === mesh.regionOf(b) || link.state === 'cut' || isImpaired(link)));
    });
  }

  // Of a selected node only its own flows. Short connections carry bytes although their link is mostly closed.
  #showFlows(flows, layout, { time, node }) {
    const isDown = (name) => !this.mesh.nodes.has(name) || ['failed', 'backoff', 'stopped'].includes(this.mesh.nodeAt(name, time).state);
    const isDrawn = ({ from, to, rate }) => {
      if (isDown(from) || isDown(to)) return false;
      const state = this.mesh.linkAt(linkKey(from, to), time)?.state;
      return (!node || node === from || node === to) && (state === 'open' || (state !== 'cut' && rate > 0));
    };
    // Many arrows would hide a map. A large one gets only those that the panel lists.
    const most = node || !layout.islands.length ? Infinity : layout.places.size > FEW_NODES ? SHOWN_FLOWS : MOST_MAP_ARROWS;
    this.flows.show(weighFlows(flows.filter(isDrawn)).slice(0, most), layout, this.fontSize);
  }

  #createNode(name) {
    const node = shape('g', { class: 'node', 'data-node': name, role: 'button' }, shape('path', { class: 'wall' }),
      shape('circle', { r: NODE_SIZE }), shape('text', { dy: '.35em' }), shape('g', { class: 'nameplate' }),
      shape('g', { class: 'mark', transform: 'translate(29 -29)' }, shape('circle', { r: 13 }), shape('path')), shape('text', { class: 'role', y: 26 }));
    this.nodes.append(node);
    this.nodeElements.set(name, node);
    return node;
  }

  #createLink(key) {
    const link = shape('path', { class: 'link', 'data-link': key });
    this.links.append(link);
    this.linkElements.set(key, link);
    return link;
  }

  // Paint

  // The links on which each node first got the transaction. In large meshes they fade.
  #paintTree({ position, time, wave }) {
    const { context: c, film, mesh, palette, layout: { places, size } } = this;
    const lasting = places.size <= FEW_NODES;
    for (const { from, to, time: sent, latencyMs } of wave.carriers.values()) {
      const way = wayBetween(this.layout, from, to), progress = (time - sent) / latencyMs;
      const age = progress > 1 ? position - film.positionOf(sent + latencyMs) : 0;
      if (progress < 1 || (!lasting && age < TRAIL_SECONDS)) this.isStill = false;
      if (!way || progress < 0 || (!lasting && age > TRAIL_SECONDS)) continue;
      if (mesh.linkAt(linkKey(from, to), time)?.state !== 'open') continue;
      const behind = upTo(way, reducedMotion.matches ? 1 : Math.min(1, progress));
      c.lineWidth = Math.max(2, size / 9, this.fontSize / 7);
      if (lasting) curve(c, behind, palette.ground);
      c.globalAlpha = lasting ? 0.7 : 0.7 * (1 - age / TRAIL_SECONDS);
      curve(c, behind, palette.waves[wave.hue]);
      c.globalAlpha = 1;
    }
  }

  // The selected link, or that of the message that is selected or pointed at in the diagram.
  #paintSelection({ link, pointed, message }) {
    const { context: c, palette, layout: { size } } = this;
    const shown = pointed ?? message;
    const way = shown ? wayBetween(this.layout, shown.from, shown.to) : link && wayBetween(this.layout, ...link.split(' '));
    if (!way) return;
    c.lineWidth = Math.max(3, size / 8);
    if (!shown) { curve(c, way, palette.ink); return; }
    const head = Math.max(8, size / 3), covered = size - distance(way.to, this.layout.places.get(shown.to));
    const tip = towards(way.to, way.via, covered + 2);
    const shaft = shown.lost ? upTo(way, this.#reachOf(shown, way)) : { ...way, to: towards(tip, way.via, head) };
    curve(c, shaft, palette.ink);
    if (shown.lost) cross(c, shaft.to, head, palette.ink); else arrow(c, shaft.to, tip, head, palette.ink);
  }

  // The share of its way that a lost message covers. The network drops it at the wall of the node that the reason names,
  // and a fault loses it half way.
  #reachOf(message, way) {
    const wall = message.reason ? Math.min(0.5, 1.75 * this.layout.size / distance(way.from, way.to)) : 0.5;
    return this.mesh.dropperOf(message) === message.from ? wall : 1 - wall;
  }

  // Messages of waves, and those that a story follows, are comets. All others are dashes, painted in one go.
  #paintMessages(moment) {
    const { context: c, mesh, palette, layout: { size } } = this;
    const radius = Math.max(3, size / 4), dashes = new Path2D();
    for (const { message, progress } of this.flying(moment)) {
      this.isStill = false;
      const way = wayBetween(this.layout, message.from, message.to);
      if (!way) continue;
      const hue = mesh.hueOf(message);
      const colour = hue === null ? palette.soft : palette.waves[hue];
      const share = message.lost ? Math.min(2 * progress, 1) * this.#reachOf(message, way) : progress, head = along(way, share);
      const behind = along(way, Math.max(0, share - 5 * radius / distance(way.from, way.to)));
      if (message.lost && progress > 0.5) cross(c, head, radius, message.reason ? palette.bad : colour);
      else if (hue !== null || this.film.followed.has(message)) comet(c, head, behind, radius, colour);
      else {
        const tail = towards(head, behind, radius * 1.5);
        dashes.moveTo(tail.x, tail.y);
        dashes.lineTo(head.x, head.y);
      }
    }
    c.strokeStyle = palette.soft;
    c.lineWidth = Math.max(1.5, radius / 3);
    c.globalAlpha = 0.6;
    c.stroke(dashes);
    c.globalAlpha = 1;
  }

  // Writes the type above each message that a story follows, unless a node or another type stands there.
  #paintTypes(moment) {
    const { context: c, film, palette, layout: { places, size } } = this, height = Math.max(12, size / 3.4), taken = [];
    Object.assign(c, {
      font: `600 ${height}px ${this.font}`, textAlign: 'center', textBaseline: 'middle',
      fillStyle: palette.ink, strokeStyle: palette.ground, lineWidth: 5, lineJoin: 'round',
    });
    for (const { message, progress } of this.flying(moment)) {
      const { from, to, type, lost, transaction } = message, way = wayBetween(this.layout, from, to);
      if (!way || transaction !== null || !film.followed.has(message)) continue;
      const head = along(way, lost ? Math.min(progress, 0.5) : progress), half = c.measureText(type).width / 2;
      const x = within(head.x, half, this.width - half), y = head.y - size / 4 - 0.7 * height;
      const covers = (place) => distanceToLine(place, { x: x - half, y }, { x: x + half, y }) < (size + height) / 2;
      if ([...places.values()].some((place) => distance(place, head) < size || covers(place))) continue;
      if (taken.some((other) => Math.abs(other.x - x) < other.half + half && Math.abs(other.y - y) < height)) continue;
      taken.push({ x, y, half });
      c.strokeText(type, x, y);
      c.fillText(type, x, y);
    }
  }

  // A node wears the colour of the newest wave that has reached it. A ripple marks a new colour.
  #paintNode(name, place, { position, time, chosen }) {
    const { context: c, mesh, palette, layout: { size } } = this;
    const works = ['ready', 'paused'].includes(mesh.nodeAt(name, time).state);
    const wave = works ? mesh.waveAt(name, time, chosen) : null;
    const age = !wave || reducedMotion.matches ? Infinity : position - this.film.positionOf(wave.stored.get(name));
    this.nodeElements.get(name).classList.toggle('filled', Boolean(wave));
    disc(c, place, size, wave ? palette.waves[wave.hue] : palette.ground);
    if (age > RIPPLE_SECONDS) return;
    this.isStill = false;
    c.globalAlpha = 1 - age / RIPPLE_SECONDS;
    c.lineWidth = size / 7;
    ring(c, place, size * (1.1 + 0.45 * eased(age / RIPPLE_SECONDS)), palette.waves[wave.hue]);
    c.globalAlpha = 1;
  }

  // When each node got the transaction, written on its side away from the middle, if there is room.
  #paintArrivals({ time, wave }) {
    const { context: c, mesh, palette, layout: { places, size, tears } } = this;
    const height = Math.max(13, size / 2.6, Math.min(this.fontSize, size / 1.7));
    c.font = `600 ${height}px ${this.font}`;
    c.fillStyle = palette.waves[wave.hue];
    c.strokeStyle = palette.ground;      // keeps links out of the letters
    c.lineWidth = 6;
    c.lineJoin = 'round';
    c.textAlign = 'center';
    c.textBaseline = 'middle';
    for (const [name, place] of places) {
      const stored = wave.stored.get(name);
      if (!(stored <= time) || mesh.nodeAt(name, time).state !== 'ready') continue;
      const text = stored === wave.start ? 'start' : `+${milliseconds(stored - wave.start)}`;
      const { out } = place;
      const far = size * (mesh.sites.get(name)?.wall ? 1.25 : 1) + 8 + Math.abs(out.x) * c.measureText(text).width / 2 + Math.abs(out.y) * height / 2;
      const half = c.measureText(text).width / 2 + 4;
      const x = within(place.x + far * out.x, half, this.width - half);
      const y = within(place.y + far * out.y, height * 0.7, this.height - height * 0.7);
      const covers = (other) => distanceToLine(other, { x: x - half + 4, y }, { x: x + half - 4, y }) < size;
      if ([...places.values()].some(covers) || tears.some(({ axis, at }) => axis === 'x' && Math.abs(x - at) < half + 9)) continue;
      c.strokeText(text, x, y);
      c.fillText(text, x, y);
    }
  }

  // Hands

  #listen() {
    const { stage, nodes, lasso } = this;
    const selectNode = ({ target }) => this.select({ node: target.closest('.node').dataset.node });
    nodes.addEventListener('click', selectNode);
    nodes.addEventListener('keydown', (event) => { if ([' ', 'Enter'].includes(event.key)) selectNode(event); });

    let drawn = null;
    stage.addEventListener('pointerdown', (event) => {
      if (event.button !== 0 || event.target.closest('.node, #notice') || !this.layout) return;
      stage.setPointerCapture(event.pointerId);
      drawn = [spotIn(stage, event)];
    });
    stage.addEventListener('pointermove', (event) => {
      if (!drawn || !this.isLive) return;
      drawn.push(spotIn(stage, event));
      lasso.setAttribute('d', `M${drawn.map(({ x, y }) => `${x} ${y}`).join('L')}`);
    });
    stage.addEventListener('pointerup', () => {
      if (!drawn) return;
      const { places } = this.layout;
      const inside = [...places.keys()].filter((name) => encloses(drawn, places.get(name)));
      if (drawn.every((spot) => distance(spot, drawn[0]) < 5)) this.select({ link: this.#linkNear(drawn[0]) });
      else if (this.isLive && inside.length > 0 && inside.length < places.size) this.cutOff(inside);
      drawn = null;
      lasso.removeAttribute('d');
    });
  }

  #linkNear(spot) {
    let nearest = null, least = 10;
    for (const [key, link] of this.linkElements) {
      const way = link.dataset.state !== 'closed' && linkBetween(this.layout, ...key.split(' '));
      const far = way ? distanceToWay(spot, way) : Infinity;
      if (far < least) { least = far; nearest = key; }
    }
    return nearest;
  }
}

// Removes the elements of what is no longer known.
function forget(elements, known) {
  for (const [key, element] of elements) {
    if (known.has(key)) continue;
    element.remove();
    elements.delete(key);
  }
}

function zigzag(axis, at, length) {
  const corners = Array.from({ length: Math.ceil(length / 22) + 1 }, (_, i) => [at + (i % 2 ? 9 : -9), 22 * i]);
  return `M${corners.map(([across, along]) => (axis === 'x' ? `${across} ${along}` : `${along} ${across}`)).join('L')}`;
}
