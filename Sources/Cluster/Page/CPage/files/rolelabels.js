'use strict';

// Writes names into the graph: each node's label inside it if it can be read there, and otherwise the roles beside the nodes.

/** @typedef {FlowPoint & {text: string, fontSize: number}} Heading */

const SMALLEST_ROLE_FONT = 9;  // pixels
const SMALLEST_NAMED = 28;  // the radius, in pixels, at which a node's port can still be read
// For a name of one, two and three lines, in the units of a node's drawing.
const ROLE_FONTS = [16, 13, 11];
const ROLE_WIDTHS = [60, 56, 54];
const ROLE_LEADING = 1.08;

/**
 * Estimates the width of a bold text in ems, so that a layout needs no browser.
 * @param {string} text
 */
const textWidth = (text) => [...text].reduce((sum, letter) => sum + (/[mw…]/.test(letter) ? 0.9 : /[-fijlrt]/.test(letter) ? 0.38 : 0.62), 0);

/** @param {RoleGroup} group */
const headingOf = ({ role, labels }) => (labels.length === 1 ? labels[0] : role);

/** @param {MapBox} box */
const headingSize = ({ width, height }) => within(Math.sqrt(width * height) / 36, 12, 30);

/**
 * @param {string} text
 * @param {number} ems
 */
function shortened(text, ems) {
  let shown = text;
  for (let end = text.length - 2; end > 0 && textWidth(shown) > ems; end--) shown = `${text.slice(0, end)}…`;
  return shown;
}

/**
 * Breaks a label after its dashes into the lines that allow the largest font inside a node.
 * @param {string} role
 */
function fitRole(role) {
  const breaks = [0, ...[...role.matchAll(/[-_](?!\d+$)/g)].map(({ index = 0 }) => index + 1)];
  return breaks.flatMap((second, i) => breaks.slice(0, i + 1).map((first) => {
    const lines = [role.slice(0, first), role.slice(first, second), role.slice(second)].filter(Boolean);
    return { lines, fontSize: Math.min(ROLE_FONTS[lines.length - 1], ROLE_WIDTHS[lines.length - 1] / Math.max(...lines.map(textWidth))) };
  })).reduce((best, one) => (one.fontSize > best.fontSize ? one : best));
}

/** @param {string[]} roles */
const smallestRoleFont = (roles) => Math.min(ROLE_FONTS[0], ...roles.map((role) => fitRole(role).fontSize));

/**
 * Returns the radius, in pixels, from which a node can hold each of these names.
 * @param {string[]} roles
 */
const smallestNamedNode = (roles) => Math.max(SMALLEST_NAMED, NODE_SIZE * SMALLEST_ROLE_FONT / smallestRoleFont(roles));

/**
 * Returns a heading for each role outside the ring, where no link runs. One that would touch something is made smaller,
 * then shorter, and at last left out.
 * @param {RoleGroup[]} roles
 * @param {RoleSpread} spread
 * @param {MapBox} box
 * @returns {Heading[]}
 */
function ringHeadings(roles, { places, size }, box) {
  const taken = places.map(([, { x, y }]) => ({ x, y, radius: 1.1 * size })), usual = headingSize(box), small = Math.max(11, 0.75 * usual);
  return roles.flatMap((group) => {
    const { members } = group, role = headingOf(group);
    const own = places.filter(([name]) => members.includes(name)).map(([, place]) => place), place = own[(own.length - 1) >> 1];
    const texts = [{ text: role, fontSize: usual }, ...[Infinity, 10, 8, 6, 5, 4, 3].map((ems) => ({ text: shortened(role, ems), fontSize: small }))];
    const sides = [{ x: 0, y: place.out.y > 0.01 ? 1 : -1 }, { x: place.out.x < 0 ? -1 : 1, y: 0 }];
    if (Math.abs(place.out.x) > 0.6 && places.length > 2) sides.reverse();
    const outwards = [...sides, place.out].filter(({ x, y }) => places.length <= 2 || x * place.out.x + y * place.out.y > 0.6);
    for (const { text, fontSize } of texts) {
      for (const out of outwards) {
        const half = fontSize * textWidth(text) / 2, radius = 0.6 * fontSize, reach = BAND_RADIUS * size + 0.4 * fontSize;
        const x = place.x + out.x * reach + Math.sign(out.x) * half, y = place.y + out.y * (reach + radius);
        const letters = [...text].map((_, i) => ({ x: x - half + (2 * i + 1) * half / text.length, y, radius }));
        if (!letters.every((one) => isInBox(one, box, radius) && taken.every((other) => distance(one, other) > radius + other.radius))) continue;
        taken.push(...letters);
        return [{ x, y, text, fontSize }];
      }
    }
    return [];
  });
}

/**
 * Draws the bands into one group of SVG elements, and the headings into another, which lies above the links.
 * @param {SVGElement} below
 * @param {SVGElement} above
 * @param {FlowLayout & {headings: Heading[]}} layout
 */
function showRoleGroups(below, above, { places, size, bands, headings }) {
  below.replaceChildren(...bands.filter((names) => names.length > 1).map((names) => shape('polyline', {
    class: 'band', 'stroke-width': 2 * BAND_RADIUS * size, points: names.flatMap((name) => places.get(name) ?? []).map(({ x, y }) => `${x},${y}`).join(' '),
  })));
  above.replaceChildren(...headings.map(({ x, y, text, fontSize }) => shape('text', { class: 'role-heading', x, y, dy: '.35em', 'font-size': fontSize }, text)));
}

/**
 * Returns the elements inside a node: its label, and its first published port below that.
 * @param {string} label
 * @param {{port: number}[]} published
 * @param {number} largest the font that keeps a short name from dwarfing the others
 */
function nameplate(label, published, largest) {
  const { lines, fontSize: fitting } = fitRole(label), fontSize = Math.min(fitting, largest), leading = ROLE_LEADING * fontSize;
  const last = (published.length ? 1 : 0.35 * fontSize) + (lines.length - 1) * leading / 2, port = `:${published[0]?.port}${published.length > 1 ? ' …' : ''}`;
  return [
    shape('text', { class: 'role-name' }, ...lines.map((text, i) => shape('tspan', { x: 0, y: last - (lines.length - 1 - i) * leading, 'font-size': fontSize }, text))),
    ...published.length ? [shape('text', { class: 'port', y: last + 7 + 0.6 * fontSize }, port)] : [],
  ];
}
