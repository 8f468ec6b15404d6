'use strict';

// Places the nodes of a cluster that has several roles. The first of these pictures that fits the room is taken:
//
//   tiers     a column for each step of `after`, the earliest on the left; in a tall room, rows from the top
//   ring      the roles in that order, clockwise from the left, for peers or for roles that `after` does not order
//   headings  the same ring, when the nodes are too small to hold their labels; the roles then stand outside
//   blocks    a honeycomb for each role, under its name, when the nodes are too many for a ring
//
// A band behind the nodes of a role holds them together. rolelabels.js writes the names.

/**
 * @typedef {{name: string, after: string[], job?: boolean}} RoleEntry
 * @typedef {{role: string, depth: number, isJob: boolean, hasPeers: boolean, members: string[], labels: string[]}} RoleGroup
 * @typedef {FlowPoint & {out: FlowPoint, centre: FlowPoint, swerves?: Map<string, number>}} RolePlace
 * @typedef {{size: number, clearance: number, places: [string, RolePlace][], bands: string[][], headings?: Heading[]}} RoleSpread
 */

const MAX_TIERED_NODES = 20;
const SHRINKINGS = [1, 0.85, 0.72, 0.62];  // of the nodes, until links can pass between them
// These lengths are in radii of a node.
const TIER_PITCH = { least: 3.1, most: 8, further: 5 };  // from one tier to the next; with more tiers, each adds less
const ROW_PITCH = { least: 2.6, most: 4.2 };  // between the nodes of a tier
const TIER_MARGIN = 1.5;
const BAND_RADIUS = 1.22;

/**
 * Returns the length of the longest chain of `after` that leads to each role. The daemon refuses cycles.
 * @param {RoleEntry[]} roles
 */
function roleDepths(roles) {
  /** @type {Map<string, number>} */
  const depths = new Map();
  /** @type {(role: string) => number} */
  const depthOf = (role) => {
    const after = roles.find(({ name }) => name === role)?.after ?? [];
    const depth = depths.get(role) ?? 1 + Math.max(-1, ...after.map(depthOf));
    depths.set(role, depth);
    return depth;
  };
  return new Map(roles.map(({ name }) => [name, depthOf(name)]));
}

/**
 * Returns a layout as `arrange` does. A job is on neither side of a partition, so a torn picture leaves it out.
 * @param {RoleGroup[]} roles in the order of `after`
 * @param {string[][]} groups of the partition
 * @param {number} width
 * @param {number} height
 */
function arrangeRoles(roles, groups, width, height) {
  const servers = roles.filter(({ isJob }) => !isJob), whole = { x: 0, y: 0, width, height };
  const sides = groups.map((group) => servers.map((role) => ({ ...role, members: role.members.filter((name) => group.includes(name)) }))
    .filter(({ members }) => members.length)).filter((side) => side.length);
  const isTorn = sides.length > 1 && membersOf(sides.flat()).length === membersOf(servers).length;
  const parts = isTorn ? sides : [roles];
  /** @type {{rooms: MapBox[], tears: object[]}} */
  const { rooms, tears } = tearApart(whole, parts.map(membersOf));
  if (membersOf(roles).length > RING_UP_TO) return joined(parts.map((part, i) => roleBlocks(part, rooms[i])), tears);

  const largest = Math.min(width, height) / 9.5, smallest = smallestNamedNode(roles.flatMap(({ labels }) => labels));
  const named = parts.map((part, i) => roleTiers(part, rooms[i], width > 1.3 * height, smallest, largest) ?? roleRing(part, rooms[i], largest));
  if (named.every(({ size }) => size >= smallest)) return joined(named, tears);
  return joined(parts.map((part, i) => headedRing(part, rooms[i], 0.65 * largest)), tears);
}

/** @param {RoleGroup[]} roles */
const membersOf = (roles) => roles.flatMap(({ members }) => members);

/**
 * Returns the tiers in which the fewest links have to bend; null if no tiers fit.
 * @param {RoleGroup[]} roles
 * @param {MapBox} box
 * @param {boolean} prefersColumns
 * @param {number} smallest
 * @param {number} largest
 * @returns {RoleSpread | null}
 */
function roleTiers(roles, box, prefersColumns, smallest, largest) {
  const tiers = [...new Set(roles.map(({ depth }) => depth))].map((depth) => roles.filter((role) => role.depth === depth));
  // The links between the nodes of one tier have no room for arrows.
  if (tiers.length < 2 || membersOf(roles).length > MAX_TIERED_NODES || roles.some(({ hasPeers }) => hasPeers)) return null;
  const linked = membersOf(roles.filter(({ isJob }) => !isJob)), last = tiers.length - 1;
  const level = tiers.map((tier) => (tier.every(({ isJob }) => isJob) ? -1 : 0));
  const arch = tiers.map((_, i) => 2 * (2 * i / last - 1) ** 2 - 1);
  const attempts = [prefersColumns, !prefersColumns].flatMap((isWide) => SHRINKINGS.map((share) => ({ isWide, size: Math.max(smallest, share * largest) })));
  for (const { isWide, size } of smallest <= largest ? attempts : []) {
    const [best] = [level, arch].flatMap((shifts) => {
      const spread = placeTiers(tiers, box, isWide, shifts, size);
      const bent = spread.size >= smallest ? routeLinks(spread, linked, box) : null;
      // An arch is harder to read, so it has to save more than half of the bends.
      return bent === null ? [] : [{ spread, cost: shifts === arch ? 2 * bent : bent }];
    }).sort((a, b) => a.cost - b.cost);
    if (best) return best.spread;
  }
  return null;
}

/**
 * @param {RoleGroup[][]} tiers
 * @param {MapBox} box
 * @param {boolean} isWide whether the tiers are columns
 * @param {number[]} shifts where each tier stands in its spare room, from -1 to 1
 * @param {number} largest
 * @returns {RoleSpread}
 */
function placeTiers(tiers, box, isWide, shifts, largest) {
  const [length, breadth] = isWide ? [box.width, box.height] : [box.height, box.width];
  const steps = tiers.length - 1, rows = Math.max(1, ...tiers.map((tier) => membersOf(tier).length - 1));
  const size = Math.min(largest, length / (steps * TIER_PITCH.least + 2 * TIER_MARGIN), breadth / (rows * ROW_PITCH.least + 2 * TIER_MARGIN));
  const margins = 2 * TIER_MARGIN * size, room = Math.min(breadth - margins, Math.max(1.5, rows) * ROW_PITCH.most * size);
  const step = Math.min(length - margins, (TIER_PITCH.most + TIER_PITCH.further * (steps - 1)) * size) / steps;
  const pitch = Math.min(room / rows, ROW_PITCH.most * size);
  const spots = tiers.flatMap((tier, i) => membersOf(tier).map((name, row, names) => {
    const span = (names.length - 1) * pitch;
    // Links fan out towards the later tiers, so a job keeps near the earlier one.
    const retreat = i > 0 && i < steps && tier.every(({ isJob }) => isJob) ? 0.6 * (step - TIER_PITCH.least * size) : 0;
    // The roles of an inner tier move apart, so that links can pass between them.
    const isParted = i > 0 && i < steps && tier.length > 1;
    const shift = isParted ? 2 * tier.findIndex(({ members }) => members.includes(name)) / (tier.length - 1) - 1 : shifts[i];
    return { name, ahead: (i - steps / 2) * step - retreat, aside: row * pitch - span / 2 + shift * (room - span) / 2 };
  }));
  const { middle } = extent(spots.map(({ aside }) => aside)), centre = { x: box.x + box.width / 2, y: box.y + box.height / 2 };
  return {
    size, clearance: Infinity, bands: tiers.flat().map(({ members }) => members),
    places: spots.map(({ name, ahead, aside }) => {
      const [x, y] = isWide ? [ahead, aside - middle] : [aside - middle, ahead], side = ahead < 0 ? -1 : 1;
      return [name, { x: centre.x + x, y: centre.y + y, centre, out: isWide ? { x: side, y: 0 } : { x: 0, y: side }, swerves: new Map() }];
    }),
  };
}

/**
 * Notes in the places how far each link has to swerve to pass no other node. Every possible link gets a way, so that no
 * node moves when a link opens. Returns the number of bent links; null if one has no way.
 * @param {RoleSpread} spread
 * @param {string[]} linked the nodes that can have links
 * @param {MapBox} box
 */
function routeLinks({ places, size }, linked, box) {
  const ends = places.filter(([name]) => linked.includes(name));
  let bent = 0;
  for (const [i, [sender, from]] of ends.entries()) {
    for (const [receiver, to] of ends.slice(0, i)) {
      const swerve = DETOURS.map((detour) => detour * size).find((offset) => {
        const way = swerving(from, to, offset);
        return isInBox(along(way, 0.5), box, size / 3)
          && places.every(([, other]) => other === from || other === to || distanceToWay(other, way, 8) > 1.35 * size);
      });
      if (swerve === undefined) return null;
      from.swerves?.set(receiver, swerve);
      to.swerves?.set(sender, -swerve);
      if (swerve) bent += 1;
    }
  }
  return bent;
}

/** @type {(from: FlowPoint, to: FlowPoint, offset: number) => FlowWay} */
const swerving = (from, to, offset) => ({ from, via: rightOf(straight(from, to), 0.5, offset), to });

/** @type {(point: FlowPoint, box: MapBox, margin: number) => boolean} */
const isInBox = ({ x, y }, box, margin) => Math.min(x - box.x, y - box.y, box.x + box.width - x, box.y + box.height - y) >= margin;

/**
 * Returns a ring with the largest nodes that fit, and a gap between the roles.
 * @param {RoleGroup[]} roles
 * @param {MapBox} box
 * @param {number} largest
 * @returns {RoleSpread}
 */
function roleRing(roles, box, largest) {
  // A node takes two slots of the ring, and a gap one.
  const slots = roles.flatMap(({ members }) => [...members.flatMap((name) => [name, '']), ...roles.length > 1 ? [''] : []]);
  const names = membersOf(roles), aspect = within(box.width / box.height, 0.5, names.length > 6 ? WIDEST_RING : 1.6);
  const turn = (aspect < 1 ? 1 : 0.75) - (roles.length > 1 ? roles[0].members.length - 1 : 0) / slots.length;
  const corners = evenlyAround(slots.length, aspect, turn).filter((_, i) => slots[i]);
  const before = (/** @type {number} */ i) => corners[(i + corners.length - 1) % corners.length];
  const gap = names.length > 1 ? Math.min(...corners.map((corner, i) => distance(corner, before(i)))) : 1;
  const x = extent(corners.map((corner) => corner.x)), y = extent(corners.map((corner) => corner.y));
  const pitch = names.length > FEW_NODES ? ROW_PITCH.least : TIER_PITCH.least, margins = 2 * TIER_MARGIN;
  const size = Math.min(largest, box.width / (pitch * x.span / gap + margins), box.height / (pitch * y.span / gap + margins));
  const scale = Math.max(pitch * size / gap,
    Math.min((box.width - margins * size) / x.span, (box.height - margins * size) / y.span, TIER_PITCH.most * size / gap));
  const centre = { x: box.x + box.width / 2 - x.middle * scale, y: box.y + box.height / 2 - y.middle * scale };
  const clearances = names.length > 2 ? corners.map((corner, i) => distanceToLine(before(i), before(i - 1), corner)) : [];
  return {
    size, clearance: scale * Math.min(...clearances), bands: roles.map(({ members }) => members),
    places: corners.map((corner, i) => [names[i], { x: centre.x + corner.x * scale, y: centre.y + corner.y * scale, out: corner.out, centre }]),
  };
}

/**
 * @param {RoleGroup[]} roles
 * @param {MapBox} box
 * @param {number} largest
 * @returns {RoleSpread}
 */
function headedRing(roles, box, largest) {
  const fontSize = headingSize(box), widest = fontSize * Math.max(...roles.map(headingOf).map(textWidth));
  const side = Math.min(widest + fontSize, box.width / 5), top = Math.min(2 * fontSize, box.height / 6);
  const spread = roleRing(roles, { x: box.x + side, y: box.y + top, width: box.width - 2 * side, height: box.height - 2 * top }, largest);
  return { ...spread, headings: ringHeadings(roles, spread, box) };
}

/**
 * @param {RoleGroup[]} roles
 * @param {MapBox} box
 * @returns {RoleSpread}
 */
function roleBlocks(roles, box) {
  const fontSize = headingSize(box), least = membersOf(roles).length / 8;
  /** @type {MapBox[]} */
  const rooms = divide(box, 'x', box.width / roles.length / 10, roles.map(({ members }) => Math.max(least, members.length)));
  const blocks = rooms.map((room, i) => {
    const { size, places } = honeycomb(roles[i].members, { ...room, x: box.x + room.x, y: box.y + 2 * fontSize, height: box.height - 2 * fontSize });
    return { size, places, x: box.x + room.x + room.width / 2, text: shortened(headingOf(roles[i]), room.width / fontSize) };
  });
  const size = Math.min(...blocks.map((block) => block.size));
  return {
    size, clearance: Infinity, bands: [], places: blocks.flatMap(({ places }) => places),
    headings: blocks.map(({ places, x, text }) => ({ x, y: places[0][1].y - size - fontSize, fontSize, text })),
  };
}
