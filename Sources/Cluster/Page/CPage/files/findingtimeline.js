'use strict';

// Draws a life: a column for each node, and time downwards. Every item is a button, in order of time, so the keyboard and
// screen readers meet them as they happened. Only the lines of the arrows are SVG.

const TIMELINE = {
  /** Below this width in pixels, the margins shrink. */
  narrow: 600,
  padding: 16,
  /** The least distance between two times in the margin. */
  tick: 17,
  /** With more final reads for each node, only the witnesses and those of the first key get a bar. */
  finalReads: 3,
};

/** @typedef {Extent & {node: HTMLElement, item?: PastItem, span?: Span, area?: HTMLElement[]}} Placed */

class LifeTimeline {
  /**
   * @param {Finding} finding
   * @param {(item: PastItem) => void} select
   */
  constructor(finding, select) {
    this.finding = finding;
    this.select = select;
    /** @type {HTMLElement} */ this.plot = /** @type {HTMLElement} */ (byId('plot'));
    /** @type {HTMLElement} */ this.scroller = /** @type {HTMLElement} */ (byId('scroller'));
    /** @type {Placed[]} */ this.placed = [];
    /** @type {{at: number, y: number}[]} */ this.moments = [];
    /** @type {(Span & {middle: number})[]} */ this.columns = [];
    this.width = 0;
    this.curtain = element('div', { id: 'curtain', hidden: '' });

    const areMany = finding.finalReads.length > TIMELINE.finalReads * finding.nodes.length;
    const omitted = new Set(finding.finalReads.filter(({ witness, key }) => areMany && !witness && key !== 'k1'));
    this.calls = finding.calls.filter((call) => !omitted.has(call));
    this.lanes = assignLanes(this.calls);
    byId('heads')?.append(...finding.nodes.map((node) => element('b', {}, finding.labelOf(node))));
    byId('holdings')?.append(...holdingCards(finding));
  }

  /** @param {PastMessage[]} messages */
  draw(messages) {
    const { finding, plot } = this, { healed } = finding.history, opening = openingText(finding);
    this.#divide();
    const start = Math.min(0, messages[0]?.began ?? 0);
    this.placed = [
      // The first tags precede all else, so that they stand right under the nodes' names.
      ...finding.phases.flatMap(([first], column) => this.#tag({ ...first, began: start - 1 }, column)),
      ...(opening ? [this.#note(opening, start, 'opening')] : []),
      ...messages.map((message) => this.#arrowLabel(message)),
      ...finding.faults.map((fault) => this.#band(fault)),
      ...finding.phases.flatMap((own, column) => own.slice(1).flatMap((phase) => this.#tag(phase, column))),
      ...this.calls.map((call) => this.#bar(call)),
      ...finding.crashes.map((crash) => this.#crash(crash)),
      ...(healed === null ? [] : [this.#note(finding.faults.length ? 'all faults are healed' : `${finding.occasion} is over`, healed, 'healed')]),
    ].sort(byBeginning);
    plot.replaceChildren(...this.placed.map(({ node }) => node));
    this.#fitArrowLabels();

    // Measures all labels before moving any, because each change in between would cost the browser a layout.
    for (const one of this.placed) {
      const [head, foot] = one.form === 'bar' ? [...one.node.children] : [one.node];
      one.head = /** @type {HTMLElement} */ (head).offsetHeight;
      one.foot = /** @type {HTMLElement | undefined} */ (foot)?.offsetHeight ?? 0;
    }
    this.moments = stackInTime(this.placed, finding.nodes.length);
    // In a narrow window the timeline is as high as its content, so there is no room to fill.
    const room = getComputedStyle(this.scroller).maxHeight === 'none' ? this.#room() - 2 * TIMELINE.padding : 0;
    const height = stretchInto(this.placed, this.moments, room) + TIMELINE.padding;
    for (const { node, area = [], form, top, bottom, head } of this.placed) {
      setPixels(node, form === 'bar' ? { top, height: bottom - top } : { top: form === 'arrow' ? top - head : top });
      for (const part of area) setPixels(part, { top, height: bottom - top });
    }
    setPixels(plot, { height });
    const lifelines = this.columns.flatMap((_, column) => this.#lifeline(column, height));
    const arrows = this.placed.flatMap((one) => (one.item?.is === 'message' ? [this.#arrow(one.item, one)] : []));
    plot.prepend(...this.placed.flatMap(({ area = [] }) => area), ...lifelines, this.curtain);
    plot.append(shape('svg', { width: this.width, height, 'aria-hidden': 'true' }, ...arrows), setPixels(this.#margin(), { height }));
  }

  /**
   * Covers all that begins at a time or later.
   * @param {number} time Infinity for nothing
   */
  coverFrom(time) {
    this.curtain.hidden = time === Infinity;
    setPixels(this.curtain, { top: this.heightOf(time) - 1 });
    for (const { node, began } of this.placed) node.classList.toggle('covered', began >= time);
    for (const mark of this.plot.querySelectorAll('[data-at]')) mark.classList.toggle('covered', Number(mark.getAttribute('data-at')) >= time);
    byId('holdings')?.classList.toggle('covered', time !== Infinity);
  }

  /** @param {PastItem | null} item */
  mark(item) {
    for (const one of this.placed) one.node.classList.toggle('selected', one.item === item);
  }

  /**
   * Scrolls the items into view. If they do not fit, prefers the last one before healing, because the cards repeat the final reads.
   * @param {PastItem[]} items
   */
  reveal(items) {
    const wanted = new Set(items), all = this.placed.filter(({ item }) => item && wanted.has(item));
    const end = (/** @type {Placed[]} */ some) => Math.max(...some.map(({ bottom }) => bottom));
    if (!all.length) { this.scrollTo(0, this.plot.offsetHeight); return; }
    const ofStory = all.filter(({ item }) => item?.is !== 'call' || !item.isFinal);
    const found = ofStory.length && end(all) - all[0].top > this.#room() ? ofStory : all, last = found[found.length - 1];
    this.scrollTo(found[0].top, end(found));
    const { left, width } = this.columns[last.first];
    this.scroller.scrollLeft = Math.max(0, left + width - this.scroller.clientWidth);
  }

  /**
   * Scrolls a stretch of the plot into the middle, or its end into view.
   * @param {number} top
   * @param {number} bottom
   */
  scrollTo(top, bottom) {
    const room = this.#room();
    this.scroller.scrollTop = Math.max((top + bottom - room) / 2, bottom + TIMELINE.padding - room);
  }

  /** Returns the height in which the plot can be seen. */
  #room() { return this.scroller.clientHeight - (byId('heads')?.offsetHeight ?? 0) - (byId('holdings')?.offsetHeight ?? 0); }

  /**
   * Returns the height of the first moment that is not before a time.
   * @param {number} time
   */
  heightOf(time) { return this.moments.find(({ at }) => at >= time)?.y ?? this.plot.offsetHeight; }

  /** Divides the width among the nodes' columns. */
  #divide() {
    const room = this.scroller.clientWidth, [margin, edge] = room < TIMELINE.narrow ? [60, 4] : [104, 20];
    const groups = this.finding.nodes.map((node) => [...this.lanes].filter(([call]) => call.node === node).map(([, { group }]) => group));
    let left = margin;
    this.columns = columnWidths(groups, room - margin - edge).map((width) => {
      left += width;
      return { left: left - width, width, middle: Math.round(left - width / 2) };
    });
    this.width = left + edge;
    const sheet = /** @type {HTMLElement} */ (byId('sheet'));
    setPixels(sheet, { width: this.width });
    sheet.style.setProperty('--margin', `${margin}px`);
    sheet.style.setProperty('--columns', this.columns.map(({ width }) => `${width}px`).join(' '));
  }

  /** @param {string} node */
  #columnOf(node) { return this.finding.nodes.indexOf(node); }

  /**
   * @param {PastItem} item
   * @param {Extent['form']} form
   * @param {{classes: string, columns: number[], span?: Span}} look
   * @param {...(Node | string)} content
   * @returns {Placed}
   */
  #button(item, form, { classes, columns, span }, ...content) {
    const letter = 'letter' in item ? `${item.letter}: ` : '', text = letter + itemText(item, this.finding);
    const attributes = { class: classes + (letter ? ' witness' : ''), title: text, 'aria-label': `${text}, at ${spanText(item.began)}` };
    const node = setPixels(element('button', { ...attributes, onclick: () => this.select(item) }, ...content), span ?? {});
    const { began, ended } = item, [first, last] = [Math.min(...columns), Math.max(...columns)];
    return { item, node, span, form, began, ended, first, last, head: 0, foot: 0, top: 0, bottom: 0 };
  }

  /** @param {PastCall} call */
  #bar(call) {
    const column = this.#columnOf(call.node), { middle, width: room } = this.columns[column];
    const place = this.lanes.get(call), widths = place ? laneWidths(place.group, room) : [room], lane = place?.lane ?? 0;
    const left = widths.reduce((x, width, index) => x + (index < lane ? width : 0) - width / 2, middle);
    const classes = `call ${call.outcome}${call.burst ? ' burst' : ''}${widths[lane] < LANE.legible ? ' thin' : widths[lane] < LANE.roomy ? ' snug' : ''}`;
    const look = { classes, columns: [column], span: { left: left + 1, width: Math.max(2, widths[lane] - 2) } };
    const asked = element('span', { class: this.finding.history.lists ? 'asked steps' : 'asked' },
      ...(call.letter ? [letterMark(call.letter), ' '] : []), ...unbroken(askedText(call, this.finding)));
    return this.#button(call, 'bar', look, asked, element('span', { class: 'told' }, toldText(call)));
  }

  /** @param {PastMessage} message */
  #arrowLabel(message) {
    const columns = [message.from, message.to].map((node) => this.#columnOf(node));
    const fate = fateText(message), isQuote = !message.type && !fate && !message.letter;
    const look = { classes: `message ${message.reason ? 'dropped' : message.fate ?? ''}${columns[1] < columns[0] ? ' leftwards' : ''}${isQuote ? ' quote' : ''}${message.isForWitness ? ' telling' : ''}`, columns };
    const { times = 1 } = message, label = element('bdi', times > 1 ? { 'data-times': times } : {}, messageName(message));
    const name = [...(message.letter ? [letterMark(message.letter), ' '] : []), label];
    return this.#button(message, 'arrow', look, element('span', {}, ...name, ...(fate ? [element('em', {}, ` ${fate}`)] : [])));
  }

  /** Moves the label of each arrow to where no bar's side and no lifeline runs through it. */
  #fitArrowLabels() {
    const bars = this.placed.filter(({ form }) => form === 'bar'), labels = this.placed.filter(({ form }) => form === 'arrow');
    const widths = labels.map(({ node }) => Math.ceil(node.getBoundingClientRect().width));
    labels.forEach(({ node, began, first, last }, index) => {
      const columns = this.columns.slice(first, last + 1), [start, end] = [columns[0], columns[columns.length - 1]];
      const open = bars.flatMap((bar) => (bar.span && bar.began <= began && began <= bar.ended ? [bar.span] : []));
      const lifelines = columns.map(({ middle }) => middle).filter((x) => !open.some(({ left, width }) => left < x && x < left + width));
      const lines = [start.left, end.left + end.width, ...lifelines, ...open.flatMap(({ left, width }) => [left, left + width])];
      const isLeftwards = node.classList.contains('leftwards'), [from, to] = isLeftwards ? [end.middle, start.middle] : [start.middle, end.middle];
      const span = labelSpan(from, to, lines, widths[index]), width = Math.min(widths[index], Math.max(Math.abs(to - from), LANE.legible));
      // Among many narrow bars, the label gets a frame and covers them.
      node.classList.toggle('framed', !span);
      setPixels(node, span ?? { left: isLeftwards ? from - width : from, width });
    });
  }

  /**
   * Returns the line of a message. It stops short of the receiver if a fault may have stopped the message.
   * @param {PastMessage} message
   * @param {Extent} extent
   */
  #arrow({ from, to, fate, reason, letter, began, isForWitness }, { top, bottom }) {
    const [x, goal] = [from, to].map((node) => this.columns[this.#columnOf(node)].middle), way = Math.sign(goal - x);
    const isGone = fate === 'lost' || fate === 'torn' || fate === 'failed', waits = fate === 'withheld' || fate === 'stalled' || fate === 'queued';
    const endsEarly = isGone || waits || fate === 'caught' || fate === 'endangered';
    const [end, y] = endsEarly ? [goal - way * Math.min(56, Math.abs(goal - x) / 5), top] : [goal - way * 2, bottom];
    const turn = `translate(${end} ${y}) rotate(${(Math.atan2(y - top, end - x) * 180) / Math.PI})`;
    const tip = isGone ? 'M-5-5 5 5M-5 5 5-5' : waits ? 'M0-5V5M4-5V5' : 'M-7-4 0 0-7 4';
    return shape('g', { class: `${reason ? '' : fate ?? ''}${letter ? ' witness' : ''}${isForWitness ? ' telling' : ''}`, 'data-at': began },
      shape('circle', { cx: x, cy: top, r: 2.5 }),
      shape('path', { class: 'shaft', d: `M${x} ${top}L${end} ${y}` }),
      shape('path', { d: tip, transform: turn }));
  }

  /**
   * Returns a fault: an area over its nodes, or between the two ends of its link, and a label within that area.
   * @param {PastFault} fault
   */
  #band(fault) {
    const { columns } = this, own = fault.nodes.map((node) => columns[this.#columnOf(node)]).filter(Boolean);
    const isOfNodes = ['kill', 'node', 'partition'].includes(fault.effect) || changesMembers(fault);
    // A fault of links that names no pair of nodes may touch any link.
    const ends = (own.length > 1 ? own : columns).map(({ middle }) => middle);
    const stretches = isOfNodes && own.length
      ? own.map(({ left, width }) => ({ left, width }))
      : [{ left: Math.min(...ends) - 10, width: Math.max(...ends) - Math.min(...ends) + 20 }];
    stretches.sort((one, other) => one.left - other.left);
    const { left } = stretches[0], right = stretches.reduce((x, next) => (next.left === x ? x + next.width : x), left);
    const width = Math.min(right - left, this.scroller.clientWidth - columns[0].left);
    const touched = columns.flatMap((one, index) => (one.left < left + width && left < one.left + one.width ? [index] : []));
    const classes = fault.met ? 'fault' : 'fault ineffective';
    const placed = this.#button(fault, 'band', { classes, columns: touched, span: { left, width } }, ...unbroken(faultLabel(fault)));
    return { ...placed, area: stretches.map((stretch) => setPixels(element('i', { class: `area ${classes}` }), stretch)) };
  }

  /**
   * Returns a node's line, with a piece for each phase. While the node is no member, its column is hatched instead.
   * @param {number} column
   * @param {number} height of the plot
   */
  #lifeline(column, height) {
    const phases = this.finding.phases[column], { left, width, middle } = this.columns[column];
    const borders = [0, ...phases.slice(1).map(({ began }) => this.heightOf(began)), height];
    return phases.map(({ state }, index) => {
      const extent = { top: borders[index], height: borders[index + 1] - borders[index] };
      if (state === 'future' || state === 'former') return setPixels(element('i', { class: 'absence' }), { ...extent, left, width });
      return setPixels(element('i', { class: `lifeline ${state}` }), { ...extent, left: middle });
    });
  }

  /**
   * Returns the label with which a phase begins, if it has one.
   * @type {(phase: NodePhase, column: number) => Placed[]}
   */
  #tag({ state, began }, column) {
    if (!PHASE_LABELS[state]) return [];
    const { left, width } = this.columns[column], name = element('b', { class: 'unseen' }, `${this.finding.labelOf(this.finding.nodes[column])}: `);
    const node = setPixels(element('p', { class: `phase ${state}` }, name, element('span', {}, PHASE_LABELS[state])), { left, width });
    return [{ node, form: 'tag', began, ended: began, first: column, last: column, head: 0, foot: 0, top: 0, bottom: 0 }];
  }

  /** @param {PastCrash} crash */
  #crash(crash) {
    const column = this.#columnOf(crash.node), { left, width } = this.columns[column];
    const look = { classes: 'crash', columns: [column], span: { left: left + 4, width: width - 8 } };
    return this.#button(crash, 'note', look, element('span', {}, `✕ ${crashText(crash)}`));
  }

  /**
   * Returns a line of text across all columns.
   * @type {(text: string, at: number, kind: string) => Placed}
   */
  #note(text, at, kind) {
    const node = element('p', { class: `note ${kind}` }, element('span', {}, text));
    return { node, form: 'note', began: at, ended: at, first: 0, last: this.columns.length - 1, head: 0, foot: 0, top: 0, bottom: 0 };
  }

  /** Returns the left margin: the number of each step, and the times for which there is room. */
  #margin() {
    const marks = [], taken = /** @type {number[]} */ ([]);
    const isFree = (/** @type {number} */ y) => taken.every((other) => Math.abs(other - y) >= TIMELINE.tick);
    const { steps } = this.finding, times = new Set();
    let lowest = -Infinity;
    for (const { number, at } of steps) {
      const isBreach = number === steps.length;
      // Skips the breach if no witness gives it a time, or if it precedes another step and would put the numbers out of order.
      if (isBreach && (!this.finding.witnesses.length || at < (steps.at(-2)?.at ?? at))) continue;
      lowest = Math.max(this.heightOf(at), lowest + TIMELINE.tick + 2);
      const mark = element('p', { 'data-at': at }, element('b', { class: isBreach ? 'number bad' : 'number' }, number), element('small', {}, spanText(at)));
      marks.push(setPixels(mark, { top: lowest }));
      taken.push(lowest);
      times.add(spanText(at));
    }
    for (const { form, began, ended, top, bottom } of this.placed) {
      for (const [at, y] of form === 'arrow' || form === 'tag' ? [] : [[began, top], [ended, bottom]]) {
        if (at <= 0 || !isFree(y) || times.has(spanText(at))) continue;
        times.add(spanText(at));
        marks.push(setPixels(element('p', { 'data-at': at }, element('small', {}, spanText(at))), { top: y }));
        taken.push(y);
      }
    }
    return element('div', { id: 'margin', 'aria-hidden': 'true' }, ...marks);
  }
}

/**
 * Sets lengths of an element's style, and returns the element. The page's policy forbids the attribute `style`.
 * @param {HTMLElement} node
 * @param {Record<string, number>} lengths
 */
function setPixels(node, lengths) {
  for (const [name, length] of Object.entries(lengths)) Object.assign(node.style, { [name]: `${length}px` });
  return node;
}
