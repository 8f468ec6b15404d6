'use strict';

// Decides where the items of the timeline stand, in pixels. It touches no element.
//
// Whatever happens later stands lower. Beyond that, each moment gets only the room that its label needs, and a pause
// adds the logarithm of its length.

const SPACING = { top: 8, least: 3, longestPause: 30, arrow: 9, label: 4, maxStretch: 1.7 };

const LANE = {
  widest: 200,
  /** A narrower bar gets smaller type. Below `legible` its labels are truncated. */
  roomy: 140,
  legible: 98,
  /** What the other lanes get together beside those of witnesses. */
  others: 40,
  /** A column widens for at most so many lanes. */
  maxWide: 4,
};

const LABEL_GAP = {
  /** The narrowest gap into which the label of an arrow is wrapped. */
  least: 80,
  /** A label that has to wrap anyway moves away from the sender only to gain more than this. */
  gain: 12,
};

/** @typedef {{left: number, width: number}} Span */

/**
 * @typedef {object} Extent something that takes room in the timeline
 * @property {number} began
 * @property {number} ended
 * @property {number} first the leftmost column that its labels or its arrow touch
 * @property {number} last the rightmost one
 * @property {'bar' | 'arrow' | 'band' | 'note' | 'tag'} form
 * @property {number} head the height of the label at its beginning
 * @property {number} foot the height of the label at its end
 * @property {number} top set by `stackInTime`
 * @property {number} bottom set by `stackInTime`
 */

/**
 * @typedef {object} LaneGroup a chain of calls that overlap at one node
 * @property {number[]} ends for each lane, when its latest call ends
 * @property {Set<number>} wide the lanes that hold a witness
 */

/**
 * Puts calls that overlap at one node side by side.
 * @param {PastCall[]} calls in order of their beginning
 * @returns {Map<PastCall, {lane: number, group: LaneGroup}>}
 */
function assignLanes(calls) {
  /** @type {Map<string, LaneGroup>} */
  const groups = new Map();
  return new Map(calls.map((call) => {
    let group = groups.get(call.node);
    if (!group || group.ends.every((end) => end < call.began)) group = { ends: [], wide: new Set() };
    groups.set(call.node, group);
    const free = group.ends.findIndex((end) => end < call.began), lane = free < 0 ? group.ends.length : free;
    if (call.witness) group.wide.add(lane);
    group.ends[lane] = call.ended;
    return [call, { lane, group }];
  }));
}

/**
 * Returns the width of each lane of a group. Where room is short, witnesses get it first.
 * @param {LaneGroup} group
 * @param {number} room
 */
function laneWidths({ ends, wide }, room) {
  const others = ends.length - wide.size, even = Math.min(LANE.widest, room / ends.length);
  if (even >= LANE.legible || !wide.size || !others) return ends.map(() => even);
  const ofWitness = Math.max(even, Math.min(LANE.legible, (room - LANE.others) / wide.size));
  return ends.map((_, lane) => (wide.has(lane) ? ofWitness : (room - ofWitness * wide.size) / others));
}

/**
 * Returns the width of each node's column. They fill the room, and exceed it only to keep witnesses legible.
 * @param {LaneGroup[][]} columns the groups of each node
 * @param {number} room
 */
function columnWidths(columns, room) {
  const sum = (/** @type {number[]} */ numbers) => numbers.reduce((one, other) => one + other, 0);
  const needs = columns.map((groups) => Math.max(LANE.legible, ...groups.map(({ ends, wide }) =>
    Math.min(wide.size, LANE.maxWide) * LANE.legible + (ends.length > wide.size ? LANE.others : 0))));
  const shares = columns.map((groups) => Math.min(LANE.maxWide, Math.max(1, ...groups.map(({ ends }) => ends.length))));
  const spare = Math.max(0, room - sum(needs));
  return needs.map((need, index) => Math.floor(need + (spare * shares[index]) / sum(shares)));
}

/**
 * Returns the place for the label of an arrow, between two vertical lines and near the sender; null if all gaps are too narrow.
 * @param {number} from where the arrow begins
 * @param {number} to where it ends
 * @param {number[]} lines the sides of bars, the lifelines and the outer borders
 * @param {number} width the label's width without wrapping
 * @returns {Span | null}
 */
function labelSpan(from, to, lines, width) {
  const sorted = [...lines].sort((one, other) => one - other);
  const gaps = sorted.slice(1).map((right, index) => ({ left: sorted[index], width: right - sorted[index] }))
    .filter((gap) => gap.left + gap.width > Math.min(from, to) && gap.left < Math.max(from, to));
  if (to < from) gaps.reverse();
  const enough = Math.max(LABEL_GAP.least, ...gaps.map((one) => one.width - LABEL_GAP.gain));
  const gap = gaps.find((one) => one.width >= width) ?? gaps.find((one) => one.width >= enough);
  if (!gap) return null;
  const used = Math.min(width, gap.width);
  return { left: Math.max(gap.left, Math.min(to < from ? from - used : from, gap.left + gap.width - used)), width: used };
}

/**
 * Sets the top and the bottom of each extent, so that no arrow begins across a label.
 * @param {Extent[]} extents
 * @param {number} columns
 * @returns {{at: number, y: number}[]} each moment with its height, in order
 */
function stackInTime(extents, columns) {
  // A held message goes on at the very time at which its fault ends, and is drawn after that. So is a tag.
  const turnOf = (/** @type {{extent: Extent, isEnd: boolean}} */ { extent, isEnd }) => (extent.form === 'tag' ? 3 : isEnd ? 1 + Number(extent.form === 'arrow') : 0);
  const edges = extents.flatMap((extent) => {
    const hasEnd = extent.form === 'bar' || extent.form === 'band' || extent.ended > extent.began;
    return [{ extent, at: extent.began, isEnd: false }, ...(hasEnd ? [{ extent, at: extent.ended, isEnd: true }] : [])];
  }).sort((one, other) => one.at - other.at || turnOf(one) - turnOf(other));
  // For each column: where its latest label ends, and where the latest thing ends that lies across its bars.
  const labels = Array(columns).fill(0), crossings = Array(columns).fill(0);
  let y = SPACING.top, previous = edges[0]?.at ?? 0;
  return edges.map(({ extent, at, isEnd }) => {
    const { form, first, last, head, foot } = extent;
    const lowest = (/** @type {number[]} */ ends) => Math.max(...ends.slice(first, last + 1));
    const occupy = (/** @type {number[]} */ ends, /** @type {number} */ end) => ends.fill(Math.max(lowest(ends), end), first, last + 1);
    // The tags of one moment stand in a row.
    if (form !== 'tag' || at > previous) y += SPACING.least + Math.min(SPACING.longestPause, Math.round(4 * Math.log2(1 + (at - previous) / 4000)));
    previous = at;
    if (isEnd) {
      if (form === 'bar') y = Math.max(y, extent.top + head + foot, lowest(crossings) + foot);
      if (form === 'band') y = Math.max(y, extent.top + head + SPACING.arrow);
      if (form !== 'arrow') occupy(labels, y);
      extent.bottom = y;
      return { at, y };
    }
    if (form === 'bar') {
      y = Math.max(y, lowest(crossings));
      occupy(labels, y + head);
    } else {
      // An arrow has its label above it; the others have theirs below their beginning.
      y = Math.max(y, Math.max(lowest(labels), lowest(crossings)) + (form === 'arrow' ? head : SPACING.label));
      occupy(crossings, y + (form === 'arrow' ? SPACING.label : head + SPACING.label));
    }
    extent.top = y;
    extent.bottom = y;
    return { at, y };
  });
}

/**
 * Spreads a short life over the room that there is, and returns its height.
 * @param {Extent[]} extents
 * @param {{y: number}[]} moments
 * @param {number} room
 */
function stretchInto(extents, moments, room) {
  const height = () => extents.reduce((most, { form, top, head, bottom }) => Math.max(most, form === 'arrow' ? 0 : top + head, bottom), 0);
  const factor = Math.max(1, Math.min(SPACING.maxStretch, room / height()));
  for (const moment of moments) moment.y = Math.floor(moment.y * factor);
  for (const extent of extents) Object.assign(extent, { top: Math.floor(extent.top * factor), bottom: Math.floor(extent.bottom * factor) });
  return height();
}
