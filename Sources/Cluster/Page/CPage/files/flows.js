'use strict';

// Draws the traffic between nodes. If a program encrypts or has no transactions, the page can show only its byte
// counts. Each direction of a link gets an arrow, which widens with its recent bytes and fades while none pass.

/**
 * @typedef {{x: number, y: number}} FlowPoint
 * @typedef {{from: FlowPoint, via: FlowPoint, to: FlowPoint}} FlowWay
 * @typedef {{size: number, places: Map<string, FlowPoint>, islands: Island[], bands: string[][], detours: Map<string, FlowWay>}} FlowLayout
 * @typedef {{peer: string, bytes_sent: number, bytes_received: number}} PeerBytes
 * @typedef {{from: string, to: string, sent: number, received: number | null, rate: number | null, recentRate: number | null}} Flow
 *   `rate` is in bytes a second since the last sample, and `recentRate` is its average over a few seconds.
 * @typedef {Flow & {amount: number, label: string}} WeighedFlow
 * @typedef {{time: number, flows: Flow[]}} FlowSample The flows with the most bytes come first.
 */

const FLOW_SAMPLE_MS = 1_000;  // events cause further statuses, and rates over shorter times would flicker
const RECENT_MS = 3_000;  // the time constant of a flow's average rate
const MOST_ARROWS = 120;  // of more flows, the busiest are drawn
const MOST_FLOW_LABELS = 12;
const FLOW_GAP = 2.5;  // between an arrow and its link, which shows the faults and the messages
const FLOW_STEPS = 16;  // straight pieces of a bent arrow
const LABEL_PLACES = [0.5, 0.32, 0.68];  // shares of an arrow at which its label may stand, the best first

/**
 * Returns `512 B`, `1.5 kB`, `240 MB`.
 * @param {number} bytes
 */
function byteCount(bytes) {
  const units = ['B', 'kB', 'MB', 'GB', 'TB'];
  let power = 0;
  while (bytes / 1000 ** power >= 999.5 && power < units.length - 1) power += 1;
  const number = bytes / 1000 ** power;
  return `${number.toFixed(power > 0 && number < 9.95 ? 1 : 0)} ${units[power]}`;
}

/**
 * Returns `1.5 kB/s`; empty for a flow at rest.
 * @param {number | null} rate
 */
const byteRate = (rate) => (rate ? `${byteCount(Math.ceil(rate))}/s` : '');

/**
 * Returns the flows of a status; null if the last sample is too young to be replaced.
 * @param {{name: string, traffic?: PeerBytes[] | null}[]} nodes
 * @param {number} time
 * @param {FlowSample | null} last
 * @returns {FlowSample | null}
 */
function sampleFlows(nodes, time, last) {
  if (last && time - last.time < FLOW_SAMPLE_MS) return null;
  const before = new Map(last?.flows.map((flow) => [`${flow.from} ${flow.to}`, flow]));
  const peersOf = new Map(nodes.map(({ name, traffic }) => [name, traffic && new Map(traffic.map((one) => [one.peer, one]))]));
  const flows = nodes.flatMap(({ name: from, traffic }) => (traffic ?? []).map(({ peer: to, bytes_sent: sent }) => {
    const theirs = peersOf.get(to), earlier = before.get(`${from} ${to}`), added = sent - (earlier?.sent ?? 0);
    const received = theirs ? theirs.get(from)?.bytes_received ?? 0 : null;
    if (!last || added < 0) return { from, to, sent, received, rate: null, recentRate: null };
    const elapsed = time - last.time, rate = 1000 * added / elapsed;
    const recentRate = rate + ((earlier?.recentRate ?? rate) - rate) * Math.exp(-elapsed / RECENT_MS);
    return { from, to, sent, received, rate, recentRate };
  }));
  return { time, flows: flows.filter(({ to, sent }) => sent > 0 && peersOf.has(to)).sort((a, b) => b.sent - a.sent) };
}

/**
 * Gives each flow the amount that its arrow shows, and a label. Returns the largest first.
 *
 * The amount is the recent rate, because totals would leave a former leader with the widest arrows. If nothing flows, or
 * if a recording has no rates, it is the total.
 * @param {Flow[]} flows
 * @returns {WeighedFlow[]}
 */
function weighFlows(flows) {
  const rateOf = (/** @type {Flow} */ { recentRate }) => Math.round(recentRate ?? 0);
  const weighed = flows.some(rateOf)
    ? flows.map((flow) => ({ ...flow, amount: rateOf(flow), label: byteRate(rateOf(flow)) }))
    : flows.map((flow) => ({ ...flow, amount: flow.sent, label: byteCount(flow.sent) }));
  return weighed.sort((a, b) => b.amount - a.amount);
}

/** The arrows and their labels, as two groups of SVG elements. */
class FlowMap {
  constructor() {
    this.arrows = shape('g', {});
    this.labels = shape('g', {});
  }

  /**
   * @param {WeighedFlow[]} flows the busiest first
   * @param {FlowLayout} layout
   * @param {number} fontSize
   */
  show(flows, layout, fontSize) {
    const shown = flows.slice(0, MOST_ARROWS);
    // With the square root, a heartbeat stays visible beside a transfer.
    const weightOf = (/** @type {WeighedFlow} */ { amount }) => Math.sqrt(amount / shown[0].amount);
    // Many equal arrows get thinner, so that together they leave the picture readable.
    // Between roles, links pass closer to other nodes.
    const share = within(1.8 / shown.reduce((sum, flow) => sum + weightOf(flow), 0), 0.1, layout.bands.length ? 0.22 : 0.36);
    // Nodes move close together in a partition, where a wide arrow would be all head.
    const lengths = shown.map(({ from, to }) => wayBetween(layout, from, to)).map((way) => (way ? distance(way.from, way.to) : 0));
    const widest = Math.min(share * layout.size, Math.max(0, ...lengths) / 22);
    const arrows = shown.flatMap((flow) => {
      const way = wayBetween(layout, flow.from, flow.to);
      if (!way) return [];
      // A straight way begins under its node. Bent ways meet in one point of its edge, where their heads would pile up.
      const margin = Math.min(0.37, 1.15 * layout.size / distance(way.from, way.to));
      return [{ flow, way, width: Math.max(1.5, widest * weightOf(flow)), margin }];
    });
    this.arrows.replaceChildren(...arrows.map(({ flow, way, width, margin }) => shape('path', {
      class: flow.rate === 0 ? 'flow idle' : 'flow', 'data-flow': `${flow.from} ${flow.to}`, d: halfArrow(way, width, margin),
    })).reverse());
    this.labels.replaceChildren(...flowLabels(arrows, layout, fontSize));
  }
}

/**
 * Returns the point to the right of a way.
 * @param {FlowWay} way
 * @param {number} share
 * @param {number} offset
 */
function rightOf(way, share, offset) {
  const here = along(way, share), ahead = towards(here, along(way, share + 0.01), offset);
  return { x: here.x - (ahead.y - here.y), y: here.y + (ahead.x - here.x) };
}

/**
 * Returns the outline of an arrow that keeps to the right, with one barb, so that the opposite one fits beside it.
 * @param {FlowWay} way
 * @param {number} width
 * @param {number} margin the share of the way that stays free at each end
 */
function halfArrow(way, width, margin) {
  const tip = 1 - margin, neck = Math.max(0.5, tip - (12 + 1.6 * width) / distance(way.from, way.to));
  const shares = Array.from({ length: FLOW_STEPS + 1 }, (_, i) => margin + (neck - margin) * i / FLOW_STEPS);
  const corners = [
    ...[...shares, tip].map((share) => rightOf(way, share, FLOW_GAP)), rightOf(way, neck, FLOW_GAP + 5 + 1.4 * width),
    ...shares.map((share) => rightOf(way, share, FLOW_GAP + width)).reverse(),
  ];
  return `M${corners.map(({ x, y }) => `${x.toFixed(1)} ${y.toFixed(1)}`).join('L')}Z`;
}

/**
 * Returns labels that run along the busiest arrows. A label that would cover a node, a label or another link is left out.
 * @param {{flow: WeighedFlow, way: FlowWay, width: number}[]} arrows
 * @param {FlowLayout} layout
 * @param {number} fontSize
 */
function flowLabels(arrows, { size, places, islands }, fontSize) {
  const taken = [...places.values()].map((centre) => ({ centre, radius: size })), radius = 0.55 * fontSize;
  taken.push(...islands.flatMap(({ letters }) => letters).map((centre) => ({ centre, radius: centre.radius })));
  return arrows.filter(({ flow }) => flow.label).slice(0, MOST_FLOW_LABELS).flatMap(({ flow, way, width }) => {
    const others = arrows.filter((other) => linkKey(other.flow.from, other.flow.to) !== linkKey(flow.from, flow.to));
    const isFree = (/** @type {FlowPoint} */ point) => taken.every((one) => distance(one.centre, point) > one.radius + radius)
      && others.every((other) => distanceToWay(point, other.way, 4) > FLOW_GAP + other.width + radius);
    const step = 0.12 * flow.label.length * fontSize / distance(way.from, way.to), offset = FLOW_GAP + width + 0.85 * fontSize;
    const spots = LABEL_PLACES.map((share) => [-2, -1, 0, 1, 2].map((i) => rightOf(way, share + i * step, offset)));
    const spot = spots.find((points) => points.every(isFree));
    if (!spot) return [];
    taken.push(...spot.map((centre) => ({ centre, radius })));
    const [first, , { x, y }, , last] = spot, degrees = Math.atan((last.y - first.y) / (last.x - first.x)) * 180 / Math.PI;
    return [shape('text', { class: 'flow-label', dy: '.35em', transform: `translate(${x} ${y}) rotate(${degrees})` }, flow.label)];
  });
}
