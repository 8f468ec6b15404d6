'use strict';

// Places the nodes of a cluster that has regions. The nodes of a region stand in rings on a disc, its island. The
// islands lie roughly as on a map of the world, and are as large as they can be without touching.

/**
 * @typedef {{x: number, y: number, width: number, height: number}} MapBox
 * @typedef {{x: number, y: number, radius: number}} MapDisc
 * @typedef {MapDisc & {region: string, fontSize: number, letters: MapDisc[]}} Island
 */

/**
 * Each region's name, and its place from the left and from the top: on a wide map, and on a square one.
 * @type {Record<string, {name: string, wide: number[], square: number[]}>}
 */
const REGIONS = {
  california: { name: 'California', wide: [0, 0.25], square: [0, 0.48] },
  virginia: { name: 'Virginia', wide: [0.27, 0], square: [0.12, 0] },
  frankfurt: { name: 'Frankfurt', wide: [0.58, 0], square: [0.56, 0] },
  tokyo: { name: 'Tokyo', wide: [1, 0.05], square: [1, 0.04] },
  singapore: { name: 'Singapore', wide: [0.77, 0.62], square: [0.9, 0.52] },
  sydney: { name: 'Sydney', wide: [1, 1], square: [1, 1] },
  johannesburg: { name: 'Johannesburg', wide: [0.52, 1], square: [0.56, 1] },
  'sao-paulo': { name: 'São Paulo', wide: [0.24, 0.94], square: [0.12, 1] },
  none: { name: 'No region', wide: [0, 1], square: [0.45, 0.5] },
  // A status names the region, so a node that was removed before the page's first status has none.
  unknown: { name: 'Region unknown', wide: [0.42, 0.5], square: [0.45, 0.75] },
};
// These lengths are in radii of a node.
const NODE_PITCH = 2.8;  // from one node to the next, with room for the wall of a NAT
const ROOMY_NODE_PITCH = 4.2;  // the same among few nodes, whose links have to be seen
const SHORE = 1.7;  // from the outer nodes to the edge of their island
const SEA = { wide: 1.1, square: 0.4 };  // stays free round an island; a square map is mostly a phone's
const DETOURS = [0, 1, -1, 2, -2, 3, -3, 4, -4, 5, -5, 6, -6, 8, -8];  // how far a link may be pulled aside, the best first

/** @param {string} region */
const regionName = (region) => REGIONS[region]?.name ?? region;

/**
 * Returns the nodes' `places` and radius (`size`), and the `islands`.
 * @param {string[]} names
 * @param {MapBox} box
 * @param {(name: string) => string} regionOf
 * @param {boolean} isRoomy
 */
function worldMap(names, box, regionOf, isRoomy) {
  const groups = Object.keys(REGIONS).flatMap((region) => {
    const members = names.filter((name) => regionOf(name) === region);
    const spots = concentricSpots(members.length, isRoomy ? ROOMY_NODE_PITCH : NODE_PITCH);
    return members.length ? [{ region, members, spots, reach: Math.hypot(spots[0].x, spots[0].y) + SHORE }] : [];
  });
  const wide = largestIslands(groups, box, 'wide'), square = largestIslands(groups, box, 'square');
  const { size, islands } = square.size > 1.3 * wide.size ? square : wide;
  const places = groups.flatMap(({ members, spots }, i) => spots.map(({ x, y }, n) => {
    // The time at which a value arrived is written towards `out`, and must not cover the name of the region.
    const centre = islands[i], out = y > -0.1 || members.length === 2 ? { x: 0, y: y < 0 ? -1 : 1 } : { x: x < -0.1 ? -1 : 1, y: 0 };
    return [members[n], { x: centre.x + x * size, y: centre.y + y * size, centre, out, region: centre.region }];
  }));
  return { size, islands, places, clearance: Infinity };
}

/**
 * Returns points on rings round the origin, the outermost first, about `pitch` apart.
 * @param {number} total
 * @param {number} pitch
 * @returns {FlowPoint[]}
 */
function concentricSpots(total, pitch) {
  if (total < 2) return total ? [{ x: 0, y: 0 }] : [];
  // Seven fewer fit on each further ring. Up to eight nodes get no inner ring, which their links would cross.
  const capacity = /** @returns {number} */ (/** @type {number} */ outer) => (outer > 0 ? outer + capacity(outer - 7) : 0);
  let outer = Math.min(total, 8);
  while (capacity(outer) < total) outer += 1;
  const radius = pitch / 2 / Math.sin(Math.PI / outer);
  const angles = Array.from({ length: outer }, (_, i) => Math.PI * (2 * i - (outer === 2 ? 0.7 : 1 - outer % 2)) / outer);
  return [...angles.map((angle) => ({ x: radius * Math.sin(angle), y: -radius * Math.cos(angle) })), ...concentricSpots(total - outer, pitch)];
}

/**
 * Shrinks the nodes until the islands and their names fit on one of the two maps. Only the inhabited part is shown.
 * @param {{region: string, reach: number}[]} groups
 * @param {MapBox} box
 * @param {'wide' | 'square'} map
 */
function largestIslands(groups, box, map) {
  const [across, down] = [0, 1].map((axis) => {
    const shares = groups.map(({ region }) => REGIONS[region][map][axis]), { middle, span } = extent(shares);
    return shares.map((share) => 0.5 + (share - middle) / Math.max(span, 0.65));
  });
  const least = Math.min(box.width, box.height);
  for (let size = least / 14; ; size *= 0.96) {
    const fontSize = Math.min(Math.max(11, least / 38), 1.9 * size), margin = Math.max(0.8 * size, fontSize);
    const islands = groups.map(({ region, reach }, i) => {
      const radius = reach * size, halfName = 0.34 * fontSize * regionName(region).length;
      const side = Math.max(radius, halfName) + margin, top = radius + 1.4 * fontSize + margin;
      const width = box.width - 2 * side, height = box.height - top - radius - margin;
      const x = box.x + side + across[i] * width, y = box.y + top + down[i] * height;
      // A row of small discs stands for the name, so that one test finds every collision.
      const letters = [-0.8, -0.4, 0, 0.4, 0.8].map((share) => ({ x: x + share * halfName, y: y - radius - 0.8 * fontSize, radius: 0.7 * fontSize }));
      const discs = [{ x, y, radius: radius + SEA[map] * size }, ...letters];
      return { region, x, y, radius, fontSize, letters, discs, isInside: width >= 0 && height >= 0 };
    });
    const fits = islands.every(({ isInside, discs }, i) => isInside
      && islands.slice(0, i).flatMap((other) => other.discs).every((a) => discs.every((b) => distance(a, b) > a.radius + b.radius)));
    if (fits || !(size > 1)) return { size, islands };
  }
}

/**
 * Returns the straightest way between two nodes that passes no other, since a link through a node looks like two links.
 * @param {FlowPoint} from
 * @param {FlowPoint} to
 * @param {FlowPoint[]} places
 * @param {number} size
 * @returns {FlowWay}
 */
function wayAround(from, to, places, size) {
  // Both directions take the same way. It bends towards the other nodes first, which keeps it in the picture.
  const direct = from.x < to.x || (from.x === to.x && from.y < to.y) ? straight(from, to) : straight(to, from);
  const inwards = direct.via.y < mean(places.map(({ y }) => y)) ? size : -size;
  const others = places.filter((place) => place !== from && place !== to);
  const ways = DETOURS.map((detour) => ({ from, via: rightOf(direct, 0.5, detour * inwards), to }));
  return ways.find((way) => others.every((place) => distanceToWay(place, way, 6) > 1.45 * size)) ?? ways[0];
}

/**
 * Draws the islands into one group of SVG elements, and their names into another, which lies above the links.
 * @param {SVGElement} discs
 * @param {SVGElement} names
 * @param {Island[]} islands
 */
function showIslands(discs, names, islands) {
  discs.replaceChildren(...islands.map(({ region, x, y, radius }) => shape('circle', { class: 'island', 'data-region': region, cx: x, cy: y, r: radius })));
  names.replaceChildren(...islands.map(({ region, x, y, radius, fontSize }) =>
    shape('text', { class: 'region', x, y: y - radius - 0.45 * fontSize, 'font-size': fontSize }, regionName(region))));
}
