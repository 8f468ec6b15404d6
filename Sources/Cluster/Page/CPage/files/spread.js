'use strict';

// The page that `bench broadcast` saves: the chart of spreadchart.js, a table of figures, and what limits them.

/**
 * @typedef {object} SpreadRun
 * @property {string} label
 * @property {string} time
 * @property {number} nodes
 * @property {number} values
 * @property {number} value_bytes
 * @property {string | null} network
 * @property {[number, number][]} curve seconds since the write, and the share of the nodes from then on
 * @property {number | null} half_seconds null, like the next two, if the curve does not get so far
 * @property {number | null} ninety_seconds
 * @property {number | null} all_seconds
 * @property {number} timeout_seconds
 * @property {number} never_share
 * @property {number | null} found_share
 * @property {number | null} bytes_per_byte
 * @property {number | null} churn_per_minute
 * @property {number | null} resolution_seconds null if the nodes were not polled
 * @property {string[]} warnings
 * @property {string[]} notes
 *
 * @typedef {SpreadRun & {name: string, style: string}} NamedRun
 */

const RUN_HUES = 4;                      // older runs use the colours again, with dashes

/**
 * The table's columns. One that is empty for all runs is left out.
 * @type {[string, (run: SpreadRun) => string][]}
 */
const SPREAD_COLUMNS = [
  ['half of the nodes', (run) => figure(run.half_seconds, spreadTime) || noTime(run)],
  ['90 %', (run) => figure(run.ninety_seconds, spreadTime) || noTime(run)],
  ['all', (run) => figure(run.all_seconds, spreadTime) || noTime(run)],
  ['never got it', (run) => shareText(run.never_share)],
  ['bytes sent for each byte', (run) => figure(run.bytes_per_byte, (ratio) => ratio.toLocaleString('en', { maximumSignificantDigits: 3 })) || 'not known'],
  ['resolution of polling', (run) => figure(run.resolution_seconds, spreadTime)],
  ['churn a minute', (run) => figure(run.churn_per_minute, shareText)],
  ['values found in the end', (run) => figure(run.found_share, shareText)],
];

/**
 * @param {number | null} value
 * @param {(value: number) => string} describe
 */
const figure = (value, describe) => (typeof value === 'number' ? describe(value) : '');

/**
 * If nothing was lost, the values have arrived while the bench could not see them.
 * @param {SpreadRun} run
 */
const noTime = (run) => (run.never_share > 0 ? 'not reached' : 'not known');

/**
 * Returns a percentage that is never rounded to none or to all.
 * @param {number} share
 */
const shareText = (share) => `${share > 0.99 ? Math.floor(1000 * share) / 10 : Number((100 * share).toPrecision(2))} %`;

/**
 * Gives each run a name of its own, and a colour that stays when a later run is added.
 * @param {SpreadRun[]} runs the oldest first
 * @returns {NamedRun[]}
 */
function namedRuns(runs) {
  return runs.map((run, i) => {
    const alike = runs.filter(({ label }) => label === run.label);
    const name = alike.length > 1 ? `${run.label} (run ${alike.indexOf(run) + 1})` : run.label;
    return { ...run, name, style: `hue-${i % RUN_HUES}${i < runs.length - RUN_HUES ? ' older' : ''}` };
  });
}

/** @param {NamedRun[]} runs */
function spreadTable(runs) {
  const columns = SPREAD_COLUMNS.filter(([, text]) => runs.some(text));
  const rows = runs.map((run) => {
    const date = new Date(run.time).toLocaleString('en-GB', { dateStyle: 'medium', timeStyle: 'short' });
    const about = [count(run.nodes, 'node'), run.network, `${count(run.values, 'value')} of ${run.value_bytes}\u00a0B`, date.replaceAll(' ', '\u00a0')].filter(Boolean);
    return element('tr', { class: run.style }, element('th', { scope: 'row' }, run.name, element('small', {}, about.join(', '))),
      ...columns.map(([title, text]) => element('td', { 'data-title': title }, text(run) || '–')));
  });
  const titles = ['run', ...columns.map(([title]) => title)].map((title) => element('th', { scope: 'col' }, title));
  return [element('thead', {}, element('tr', {}, ...titles)), element('tbody', {}, ...rows)];
}

/**
 * Returns each sentence once, behind the names of its runs unless it holds for all.
 * @param {NamedRun[]} runs
 * @param {'warnings' | 'notes'} kind
 */
function spreadRemarks(runs, kind) {
  return [...new Set(runs.flatMap((run) => run[kind]))].map((sentence) => {
    const names = runs.filter((run) => run[kind].includes(sentence)).map(({ name }) => name);
    return element('li', {}, element('b', {}, names.length < runs.length ? `${new Intl.ListFormat('en-GB').format(names)}: ` : ''), sentence);
  });
}

function showSpread() {
  const runs = namedRuns(JSON.parse(byId('run')?.textContent ?? '').runs), chart = /** @type {Element} */ (byId('chart'));
  byId('figures')?.append(...spreadTable(runs));
  byId('warnings')?.append(...spreadRemarks(runs, 'warnings'));
  byId('notes')?.append(...spreadRemarks(runs, 'notes'));
  byId('median')?.toggleAttribute('hidden', !runs.some((run) => run.never_share > 0 && run.all_seconds !== null));
  drawSpread(chart, runs);
  addEventListener('resize', () => drawSpread(chart, runs));
}

showSpread();
