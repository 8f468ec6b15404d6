'use strict';

// The chart of `bench broadcast`: for each run, the share of the nodes that have a value, over time.

const LOG_FROM_RATIO = 20;               // a run that is this much faster than the axis is long would be a vertical line
const SHORTEST_SECONDS = 1e-5;           // a logarithmic axis has no zero
const CHART_MARGIN = { left: 48, right: 18, bottom: 50 };
const TICK_PIXELS = 64;                  // the least room for the label of a time

/**
 * Returns `0.25 ms`, `120 ms`, `1.5 s`.
 * @param {number} seconds
 */
function spreadTime(seconds) {
  if (seconds === 0) return '0';
  return seconds < 0.9995 ? `${Number((1000 * seconds).toPrecision(seconds < 0.01 ? 2 : 3))} ms` : `${Number(seconds.toPrecision(3))} s`;
}

/**
 * Returns the axis that suits all runs: its ticks, and where a time lies on it, from 0 to 1.
 * @param {SpreadRun[]} runs
 * @returns {{isLog: boolean, ticks: number[], at: (seconds: number) => number}}
 */
function timeAxis(runs) {
  const times = runs.flatMap(({ curve }) => curve.map(([seconds]) => seconds)).filter((seconds) => seconds > 0);
  const last = times.length ? Math.max(SHORTEST_SECONDS, ...times) : 1;
  const fastest = Math.min(...runs.map((run) => run.half_seconds || run.curve.at(-1)?.[0] || last));
  if (last / fastest < LOG_FROM_RATIO) {
    const unit = 10 ** Math.floor(Math.log10(last / 8)), step = unit * ([1, 2, 5].find((n) => 8 * n * unit >= last) ?? 10);
    const steps = Math.ceil(last / step);
    return { isLog: false, ticks: Array.from({ length: steps + 1 }, (_, i) => i * step), at: (seconds) => Math.min(1, seconds / step / steps) };
  }
  // The node that took the write has the value almost at once, so the axis begins before the second node.
  const first = Math.min(fastest, ...runs.map(({ curve }) => curve[1]?.[0] || last));
  const low = Math.floor(Math.log10(Math.max(SHORTEST_SECONDS, first))), decades = Math.log10(1.5 * last) - low;
  const ticks = Array.from({ length: Math.floor(decades) + 1 }, (_, i) => 10 ** (low + i));
  return { isLog: true, ticks, at: (seconds) => within((Math.log10(seconds) - low) / decades, 0, 1) };
}

/**
 * Places the runs' names in rows above the chart. A name ends where its curve does, and lies above each name that it
 * would touch, so the line down to the curve passes to the right of those.
 * @param {{end: number, width: number}[]} names
 */
function stackNames(names) {
  const places = names.map(({ end, width }) => ({ end, left: Math.max(0, end + 4 - width), width, row: 0 }));
  const ordered = [...places].sort((a, b) => a.end - b.end);
  for (const [i, place] of ordered.entries()) {
    const touched = ordered.slice(0, i).filter(({ left, width }) => left + width + 14 > place.left);
    place.row = Math.max(-1, ...touched.map(({ row }) => row)) + 1;
  }
  return places;
}

/**
 * @param {Element} chart
 * @param {NamedRun[]} runs
 */
function drawSpread(chart, runs) {
  const axis = timeAxis(runs), { left } = CHART_MARGIN, right = chart.clientWidth - CHART_MARGIN.right;
  const x = (/** @type {number} */ seconds) => left + axis.at(seconds) * (right - left);
  const names = runs.map(({ name, style }) => shape('text', { class: `name ${style}` }, name));
  chart.replaceChildren(...names);
  for (const name of names) {
    while (name.getComputedTextLength() > Math.max(right, TICK_PIXELS)) name.textContent = `${name.textContent.slice(0, -2)}…`;
  }
  const places = stackNames(runs.map(({ curve }, i) => ({ end: x(curve.at(-1)?.[0] ?? 0), width: names[i].getComputedTextLength() })));
  const rowHeight = 1.4 * Number.parseFloat(getComputedStyle(chart).fontSize);
  const top = 10 + rowHeight * (1 + Math.max(...places.map(({ row }) => row))), height = within(0.3 * right, 220, 380);
  const y = (/** @type {number} */ share) => top + (1 - share) * height;
  chart.setAttribute('height', String(y(0) + CHART_MARGIN.bottom));

  const every = Math.ceil(TICK_PIXELS * axis.ticks.length / (right - left));
  const title = `time since the write${axis.isLog ? ', logarithmic' : ''}`;
  const grid = [
    ...[0, 0.5, 0.9, 1].flatMap((share) => [
      shape('path', { class: 'grid', d: `M${left} ${y(share)}H${right}` }),
      shape('text', { x: left - 8, y: y(share), dy: '.35em', 'text-anchor': 'end' }, `${100 * share} %`)]),
    ...axis.ticks.flatMap((tick, i) => [
      shape('path', { class: 'grid', d: `M${x(tick)} ${top}V${y(0) + 5}` }),
      shape('text', { x: x(tick), y: y(0) + 22, 'text-anchor': 'middle' }, i % every ? '' : spreadTime(tick))]),
    shape('text', { id: 'axis', x: (left + right) / 2, y: y(0) + 44, 'text-anchor': 'middle' }, title),
  ];
  const curves = runs.map((run, i) => {
    const { curve } = run, [last, reached] = curve.at(-1) ?? [0, 0], baseline = top - 16 - places[i].row * rowHeight;
    filled(names[i], { x: places[i].left, y: baseline }, []);
    // A curve that began before the axis does comes in from the left.
    const [first, firstShare] = curve[0] ?? [0, 0], start = `M${x(first)} ${y(axis.at(first) > 0 ? 0 : firstShare)}`;
    const steps = curve.map(([seconds, share]) => `H${x(seconds)}V${y(share)}`).join('');
    // A curve that stops short of all nodes goes on for as long as the run has waited.
    const end = reached < 1 ? Math.max(last, run.timeout_seconds) : last;
    const marks = [[run.half_seconds, 0.5], [run.ninety_seconds, 0.9], [run.all_seconds, 1]];
    return shape('g', { class: run.style },
      shape('path', { class: 'leader', d: `M${x(last)} ${baseline + 5}V${y(reached)}` }),
      shape('path', { class: 'curve', d: `${start}${steps}H${x(end)}` }),
      ...marks.flatMap(([seconds, share]) => (seconds === null ? [] : [shape('circle', { cx: x(seconds), cy: y(share ?? 0), r: 4 })])));
  });
  chart.prepend(...grid, ...curves);
}
