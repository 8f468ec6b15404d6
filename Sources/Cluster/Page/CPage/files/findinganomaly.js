'use strict';

// Explains a breach of isolation: a card for each transaction, and an arrow for each reason why one came before the next.
// In a wide window the cards form a clockwise ring of two columns. In a narrow one, the style sheet stacks them.

/**
 * @typedef {PastCall & {label: string, lines: string[]}} CitedTransaction
 *
 * @typedef {object} Dependency
 * @property {string} from
 * @property {string} to
 * @property {'ww' | 'wr' | 'rw' | 'rt'} kind
 * @property {number[]} places the index of the decisive step in `from` and in `to`; empty for real time
 * @property {string} text
 *
 * @typedef {object} Anomaly
 * @property {string} name
 * @property {string | null} formal
 * @property {string | null} keeps
 * @property {CitedTransaction[]} transactions
 * @property {Dependency[]} cycle the dependency that leaves each transaction; empty if one read is the proof
 */

/** The weakest level comes first. */
const ISOLATION_LEVELS = ['read-committed', 'snapshot-isolation', 'serializable', 'strict-serializable'];

/** The longest list that a card shows in full. The details have all values. */
const MAX_CARD_LIST = 32;

const ANOMALY_MEANINGS = new Map([
  ['dirty write', 'The appends of several transactions took effect in conflicting orders.'],
  ['dirty read', 'A transaction read a value from one that was refused, and so should have left no trace.'],
  ['intermediate read', 'A transaction saw another one half done: it read only some of its appends to a list.'],
  ['circular information flow', 'Each transaction saw or extended the work of another, which in turn depends on it.'],
  ['inconsistent transaction', 'A transaction read a list that does not fit its own appends.'],
  ['contradictory reads', 'Lists only grow at their end, so of any two reads, one has to begin with the other. These two disagree.'],
  ['doubled append', 'Clients append each value once, but a read returned one twice.'],
  ['invented value', 'A read returned a value that no client appended to that list.'],
  ['lost or reordered append', 'A read shows the appends of one transaction with a gap, or in the wrong order.'],
  ['lost update', 'A transaction changed a list based on an outdated read: another had changed the list in between.'],
  ['non-repeatable read', 'A transaction read the same list twice, and got different results.'],
  ['read skew', 'A transaction saw a mix of the states before and after another transaction.'],
  ['long fork', 'Transactions disagree about which change happened first.'],
  ['write skew', 'Transactions changed what others had read, without seeing each other’s changes.'],
  ['stale read', 'A transaction missed a change that, by the clock, came before it.'],
  ['reversed order', 'A transaction took effect before one that had already ended when it began.'],
]);

/**
 * Returns the explanation and the drawing.
 * @param {Anomaly} anomaly
 * @param {Finding} finding
 * @param {(item: PastItem) => void} select
 * @returns {HTMLElement[]}
 */
function anomalyParts(anomaly, finding, select) {
  const { name, formal, transactions, cycle } = anomaly;
  const words = element('div', { id: 'meaning' },
    element('h2', { id: 'anomaly-title' }, element('bdi', {}, name), ...(formal ? [' ', element('small', {}, `formally ${formal}`)] : [])),
    element('p', {}, ANOMALY_MEANINGS.get(name) ?? ''),
    ...levelList(anomaly, finding.breach.promise));
  const ring = element('div', { id: 'ring', class: cycle.length ? 'closed' : 'open' });
  transactions.forEach((transaction, index) => {
    const card = transactionCard(transaction, cycle, finding, select);
    ring.append(card);
    if (!cycle[index]) return;
    const place = ringPlace(index, transactions.length);
    const arrow = element('p', { class: `dependency ${place.direction} ${dependencyHue(index, cycle)}` }, element('span', {}, cycle[index].text));
    card.style.setProperty('--area', place.card);
    arrow.style.setProperty('--area', place.arrow);
    ring.append(arrow);
  });
  const first = transactions[0]?.label;
  const conclusion = `Follow the arrows: ${first} would have to come before itself. No order of these transactions fits what the clients saw.`;
  return [words, element('figure', {}, ring, ...(cycle.length ? [element('figcaption', {}, conclusion)] : []))];
}

/**
 * Returns a heading, and the levels that the history keeps and breaks.
 * @param {Anomaly} anomaly
 * @param {string} promised
 */
function levelList({ keeps }, promised) {
  const levels = ISOLATION_LEVELS.includes(promised) ? ISOLATION_LEVELS : [promised, ...ISOLATION_LEVELS];
  const rows = levels.map((level, index) => {
    const isKept = index <= levels.indexOf(keeps ?? '');
    return element('li', { class: isKept ? 'kept' : 'broken' },
      element('b', {}, isKept ? '✓ keeps' : '✕ breaks'), ' ', element('span', {}, level), ' ', ...(level === promised ? [element('small', {}, 'promised')] : []));
  });
  return [element('h3', {}, 'Isolation levels in this history'), element('ul', { id: 'levels' }, ...rows)];
}

/**
 * Returns the grid areas of a card and of the arrow that leaves it. Cards take the odd rows and columns:
 *
 *     A → B      A → B      A ⇄ B
 *     ↑   ↓      ↑   ↓
 *     D ← C      [ C ]
 *
 * @param {number} index
 * @param {number} total at least 2
 */
function ringPlace(index, total) {
  if (total === 2) return { card: `1 / ${2 * index + 1} / span 2`, arrow: `${index + 1} / 2`, direction: index ? 'left' : 'right' };
  if (index === 0) return { card: '1 / 1', arrow: '1 / 2', direction: 'right' };
  const turn = Math.ceil(total / 2), row = index <= turn ? 2 * index - 1 : 2 * (total - index) + 1;
  if (index < turn) return { card: `${row} / 3`, arrow: `${row + 1} / 3`, direction: 'down' };
  if (index === turn && total % 2 === 0) return { card: `${row} / 3`, arrow: `${row} / 2`, direction: 'left' };
  return { card: `${row} / 1 / auto / span ${index === turn ? 3 : 1}`, arrow: `${row - 1} / 1`, direction: 'up' };
}

/**
 * Returns the class that colours an arrow and its two steps. The two arrows at a card never share a colour.
 * @param {number} index
 * @param {Dependency[]} cycle
 */
const dependencyHue = (index, cycle) => `hue-${index === cycle.length - 1 ? 2 : index % 2}`;

/**
 * @param {CitedTransaction} transaction
 * @param {Dependency[]} cycle
 * @param {Finding} finding
 * @param {(item: PastItem) => void} select
 * @returns {HTMLElement}
 */
function transactionCard(transaction, cycle, finding, select) {
  const { label, lines, node, outcome, began, ended } = transaction, steps = stepsOf(transaction);
  const ends = cycle.flatMap(({ from, to, kind, places }, index) => [
    ...(from === label ? [{ kind, place: places[0], text: `before ${to}`, hue: dependencyHue(index, cycle) }] : []),
    ...(to === label ? [{ kind, place: places[1], text: `after ${from}`, hue: dependencyHue(index, cycle) }] : []),
  ]);
  /** @type {(text: string, own: typeof ends) => HTMLElement} */
  const row = (text, own) => element('p', { class: own.length ? `decisive ${own[0].hue}` : '' },
    element('span', {}, text), ...own.map((end) => element('small', { class: end.hue }, end.text)));
  const rows = lines.map((line, index) => {
    const own = ends.filter(({ place }) => place === index), values = steps[index]?.[2];
    // A line has only the end of a list, and the value that proves the breach may stand anywhere in it.
    const needsList = !cycle.length || own.some(({ kind }) => kind === 'wr');
    const fits = Array.isArray(values) && values.length <= MAX_CARD_LIST;
    return element('li', {}, row(needsList && fits ? stepText(steps[index]) : line, own));
  });
  // The hunt's warm-up write is missing from `finding.calls`, and its timestamps are 0.
  const call = finding.calls.find(({ letter }) => letter === label);
  const period = ended > 0 ? `${exactTime(began)} to ${exactTime(ended)}` : `before ${finding.occasion}`;
  const place = finding.nodes.includes(node) ? ` at ${finding.labelOf(node)}` : '';
  const title = [letterMark(label), ' ', element('span', {}, transactionOutcome(outcome) + place)];
  return element('article', { class: 'transaction', 'aria-label': `Transaction ${label}` },
    element('h3', {}, ...(call ? [element('button', { title: 'Show details and logs', onclick: () => select(call) }, ...title)] : title)),
    element('ol', {}, ...rows),
    row(period, ends.filter(({ kind }) => kind === 'rt')));
}
