'use strict';

// Where the nodes stand. The same nodes, groups and size always give the same places.
//
// Up to fifty nodes stand on a ring, in the order of their numbers, and their links stay inside it, so no link
// passes through a node. More nodes fill the room like a honeycomb. A partition gives each group room of its
// own, the first on the left or at the top, with a tear between them. A cluster with regions gets a map instead
// of a ring; see regions.js. For one with several roles, see roles.js.

const RING_UP_TO = 50;
const FEW_NODES = 12;                // up to here, each node has room for a text beside it
const SMALLEST_ON_MAPS = 6;          // a node's radius below which the groups of a partition get no map each
const ROOM_FOR_TEAR = 70;
const WIDEST_RING = 2.2;             // its width, where its height is 1
const RING_STEPS = 720;              // in which its length is measured
const NODE_SHARE = 0.43;             // a node's largest radius, where the distance to the next is 1
const CLEARANCE = 1.25;              // how near a straight link may come to a node's middle, in radii
const BEND = 0.35;                   // of a curved link, where its length is 1
const ROW = 0.87;                    // distance of a honeycomb's rows, where that of its nodes is 1

// Returns the nodes' `places` and radius (`size`), the `tears` and the `islands`.
function arrange(names, groups, width, height, regionOf = null) {
  const whole = { x: 0, y: 0, width, height };
  const spread = (part, box, turn) => (regionOf ? worldMap(part, box, regionOf, names.length <= FEW_NODES)
    : names.length > RING_UP_TO ? honeycomb(part, box) : ellipse(part, box, names.length <= FEW_NODES, turn));
  const parts = groups.map((group) => names.filter((name) => group.includes(name))).filter((part) => part.length > 0);
  if (parts.length < 2) return joined([spread(names, whole)], []);

  // Nodes in no group reach all groups, so the mesh stays in one piece, with the first group around its left end.
  const others = names.filter((name) => !groups.flat().includes(name)), [first, ...rest] = parts;
  const turn = 0.75 - (first.length - 1) / 2 / names.length;
  if (others.length) return joined([spread([...first, ...others, ...rest.flat()], whole, turn)], []);

  const { rooms, tears } = tearApart(whole, parts);
  const torn = joined(rooms.map((room, i) => spread(parts[i], room)), tears);
  return regionOf && torn.size < SMALLEST_ON_MAPS ? arrange(names, groups, width, height) : torn;
}

// Returns a room for each group of nodes, and the tears between the rooms.
function tearApart(whole, parts) {
  const { width, height } = whole;
  const axis = width >= 0.8 * height ? 'x' : 'y', [length, across] = axis === 'x' ? [height, width] : [width, height];
  const gap = Math.min(ROOM_FOR_TEAR, across / parts.length / 6);
  const rooms = divide(whole, axis, gap, parts.map((part) => 1 + Math.sqrt(part.length)));
  const tears = rooms.slice(1).map((room) => ({ axis, at: room[axis] - gap / 2, gap, length }));
  return { rooms, tears };
}

// Gives all groups one size of node. Where straight links would touch a node, `bend` is 1.
function joined(spreads, tears) {
  const size = Math.min(...spreads.map((spread) => spread.size));
  const places = spreads.flatMap(({ places, clearance }) =>
    places.map(([name, place]) => [name, { ...place, bend: clearance < CLEARANCE * size ? 1 : 0 }]));
  const [islands, bands, headings] = ['islands', 'bands', 'headings'].map((kind) => spreads.flatMap((spread) => spread[kind] ?? []));
  return { size, tears, places: new Map(places), islands, bands, headings, detours: new Map() };
}

// The way of messages between two nodes; null if one is gone. A bent way joins the nodes' inner edges. These
// lie on a convex line that has all nodes outside, and the way stays inside it.
function wayBetween({ places, size, detours }, sender, receiver) {
  const a = places.get(sender), b = places.get(receiver);
  if (!a || !b) return null;
  if (a.swerves?.has(receiver)) return swerving(a, b, a.swerves.get(receiver));
  if (a.region && places.size <= FEW_NODES) {
    const key = `${sender} ${receiver}`;
    if (!detours.has(key)) detours.set(key, wayAround(a, b, [...places.values()], size));
    return detours.get(key);
  }
  const edge = ({ x, y, out, bend }) => ({ x: x - out.x * size * bend, y: y - out.y * size * bend });
  const { from, via, to } = straight(edge(a), edge(b)), centre = mix(a.centre, b.centre, 0.5);
  const depth = Math.min(BEND * distance(from, to), distance(via, centre) / 2);
  return { from, via: towards(via, centre, a.bend * b.bend * depth), to };
}

// The part of a link that is drawn: across a tear, only a shred.
function linkBetween(layout, a, b) {
  const way = wayBetween(layout, a, b);
  const tear = way && layout.tears.find(({ axis, at }) => (way.from[axis] < at) !== (way.to[axis] < at));
  if (!tear || tear.opacity < 1) return way;
  const { from, to } = way, { axis, at, gap } = tear;
  return straight(...[at - gap / 2, at + gap / 2].map((end) => mix(from, to, (end - from[axis]) / (to[axis] - from[axis]))));
}

function divide(whole, axis, gap, shares) {
  const length = axis === 'x' ? 'width' : 'height';
  const room = whole[length] - gap * (shares.length - 1);
  const total = shares.reduce((sum, share) => sum + share);
  let start = 0;
  return shares.map((share) => {
    const part = { ...whole, [axis]: start, [length]: room * share / total };
    start += part[length] + gap;
    return part;
  });
}

// Nodes on a ring that fills the box, the first at the top unless it is turned. Two lie side by side, and four
// make a rectangle. `clearance` is how near the straight links come to the middle of another node.
function ellipse(names, box, hasTexts, turn = { 2: 0.75, 4: 0.875 }[names.length] ?? 0) {
  const count = names.length, least = Math.min(box.width, box.height);
  const largest = Math.min(least / (count > 6 ? 12 : count > 3 ? 10 : 8.5), 0.6 * (box.width + box.height) / count);
  const margin = hasTexts ? { x: 3 * largest, y: Math.max(1.8 * largest, largest + 26) } : { x: 1.5 * largest, y: 1.5 * largest };
  const width = box.width - 2 * margin.x, height = Math.max(box.height - 2 * margin.y, box.height / 2);
  const aspect = within(width / height, 0.7, count > FEW_NODES ? WIDEST_RING : count > 6 ? 1.7 : 1.2);
  const corners = evenlyAround(count, aspect, turn);
  const x = extent(corners.map((corner) => corner.x)), y = extent(corners.map((corner) => corner.y));
  const scale = count > 1 ? Math.min(width / x.span, height / y.span, least) : 0;
  const centre = { x: box.x + box.width / 2 - x.middle * scale, y: box.y + box.height / 2 - y.middle * scale };
  const places = corners.map(({ x, y, out }) => ({ x: centre.x + x * scale, y: centre.y + y * scale, out, centre }));
  const gaps = count > 1 ? places.map((place, i) => distance(place, places.at(i - 1))) : [];
  const clearances = count > 2 ? places.map((place, i) => distanceToLine(places.at(i - 1), places.at(i - 2), place)) : [];
  return {
    size: Math.min(largest, NODE_SHARE * Math.min(...gaps)), clearance: Math.min(...clearances),
    places: names.map((name, i) => [name, places[i]]),
  };
}

// Points at equal distances along an ellipse with the radii `aspect` and 1, each with the direction that leads `out`.
function evenlyAround(count, aspect, turn) {
  const steps = [];
  for (let i = 0, length = 0; i <= RING_STEPS; i++) {
    const angle = 2 * Math.PI * i / RING_STEPS, pace = Math.hypot(aspect * Math.cos(angle), Math.sin(angle));
    steps.push({ angle, pace, length });
    length += pace;
  }
  return Array.from({ length: count }, (_, i) => {
    const length = (i / count + turn) % 1 * steps.at(-1).length, step = steps[lastAt(steps, length, 'length')];
    const angle = step.angle + (length - step.length) / step.pace * steps[1].angle, x = Math.sin(angle), y = -Math.cos(angle);
    return { x: aspect * x, y, out: towards({ x: 0, y: 0 }, { x, y: aspect * y }, 1) };
  });
}

function extent(values) {
  const least = Math.min(...values), most = Math.max(...values);
  return { middle: (least + most) / 2, span: Math.max(most - least, 1e-6) };
}

// Staggered rows, with as much room between the nodes as the box allows.
function honeycomb(names, box) {
  const rowsOf = (columns) => Math.ceil(names.length / columns);
  const gapOf = (columns) => Math.min(box.width / (columns + 0.7), box.height / (rowsOf(columns) * ROW + 0.4));
  const columns = names.map((_, i) => i + 1).reduce((a, b) => (gapOf(b) > gapOf(a) ? b : a));
  const gap = gapOf(columns);
  const centre = { x: box.x + box.width / 2, y: box.y + box.height / 2 };
  const left = centre.x - (columns - 0.5) * gap / 2, top = centre.y - (rowsOf(columns) - 1) * ROW * gap / 2;
  const place = (i) => {
    const row = Math.floor(i / columns);
    return { x: left + (i % columns + (row % 2) / 2) * gap, y: top + row * ROW * gap, centre, out: { x: 0, y: -1 } };
  };
  return { size: gap / 3, clearance: Infinity, places: names.map((name, i) => [name, place(i)]) };
}

// A layout on the way from one to the next.
function between(before, after, share) {
  const places = new Map();
  for (const [name, place] of after.places) {
    const old = before.places.get(name) ?? place;
    places.set(name, {
      ...place, ...mix(old, place, share), centre: mix(old.centre, place.centre, share), out: mix(old.out, place.out, share),
      bend: old.bend + (place.bend - old.bend) * share,
    });
  }
  const [tears, opacity] = after.tears.length ? [after.tears, share] : [before.tears, 1 - share];
  const islands = after.islands.map((island) => {
    const old = before.islands.find(({ region }) => region === island.region) ?? island;
    return { ...island, ...mix(old, island, share), radius: old.radius + (island.radius - old.radius) * share };
  });
  return {
    places, islands, bands: after.bands, headings: [], detours: new Map(), size: before.size + (after.size - before.size) * share,
    tears: tears.map((tear) => ({ ...tear, opacity })),
  };
}
