'use strict';

// All that is known of one item, and what the nodes have logged around its time.

/** How many lines of each node's log are shown before, during and after an item, and how much of each line. */
const LOG_LIMITS = { before: 2, during: 8, after: 2, characters: 400 };

const OUTCOME_MEANINGS = {
  acknowledged: 'acknowledged',
  refused: 'refused: the request must have no effect',
  mismatch: 'the node has found another value, so the request must have no effect',
  unknown: 'unknown: the request may take effect at any later time, or never',
};

const FATE_MEANINGS = {
  lost: 'a fault has discarded it',
  torn: 'the link was cut after half of it',
  held: 'a fault has held it back',
  withheld: 'a race has held it back until its end, unless it passed before the trap was set',
  delayed: 'a fault has delayed it',
  stalled: 'it has waited until this direction was open again, unless it passed before the fault took effect',
  queued: 'it has waited behind the held message, if it took the same connection',
  endangered: 'it was sent after the hunt had asked to cut its link or kill its receiver; its arrival is not recorded',
  caught: 'it was on its way when a fault began; its arrival is not recorded',
  failed: 'the connection was not established',
};

const DIAL_MEANINGS = {
  refused: 'refused, because the other node was not listening at this address',
  cut: 'refused, because a fault had cut the link',
  unanswered: 'a fault has left it without an answer',
};

/**
 * Returns the elements that describe an item.
 * @param {PastItem} item
 * @param {Finding} finding
 */
function detailsOf(item, finding) {
  const rows = factsOf(item, finding).flatMap(([name, text]) =>
    (text ? [element('dt', {}, name), element('dd', name === 'steps' ? { class: 'lines' } : {}, text)] : []));
  return [element('dl', {}, ...rows), element('h3', {}, 'The logs at that moment'), ...logsAround(item, finding)];
}

/**
 * @param {PastItem} item
 * @param {Finding} finding
 * @returns {[string, string | null | undefined | false][]} those without a text are left out
 */
function factsOf(item, { history }) {
  const period = `${exactTime(item.began)} to ${exactTime(item.ended)}`;
  if (item.is === 'crash') {
    const last = item.repeats.at(-1);
    return [
      ['time', exactTime(item.began)], ['cause', 'the story has not asked for this exit'],
      ['again', last !== undefined && `${count(item.repeats.length, 'more time')}, until ${exactTime(last)}`],
    ];
  }
  if (item.is === 'call') {
    const excuse = item.isExcused ? '; its loss is no breach, because a leave or a wipe may have taken the only copy' : '';
    const outcome = item.burst ? item.told : item.kind !== 'read' && OUTCOME_MEANINGS[item.outcome] + (item.outcome === 'acknowledged' ? excuse : '');
    /** @type {[string, string][]} */
    const bodies = (item.bodies ?? []).flatMap(({ request, reply }) => [['request', JSON.stringify(request)], ['reply', reply ? JSON.stringify(reply) : 'none']]);
    // A burst of transactions has no single key, and its `answer` names its nodes.
    if (item.burst && history.lists) return [['time', period], ['outcome', outcome], ['nodes', item.answer]];
    if (item.steps) {
      const answer = !bodies.length && item.answer !== item.outcome && item.answer;
      const result = item.outcome === 'acknowledged' ? 'committed' : outcome;
      return [['time', period], ['outcome', result], ['steps', item.steps.map(stepText).join('\n')], ['answer', answer], ...bodies];
    }
    if (bodies.length) return [['time', period], ['outcome', outcome], ...bodies];
    return [['time', period], ['key', item.key], ['outcome', outcome], ['answer', item.answer], ['values', item.values?.join(', ')]];
  }
  if (item.is === 'fault') {
    return [
      ['time', `${period}, by the hunt's clock; both ends take effect a little later`], ['kind', item.name],
      ['effect', item.met ? 'it affected traffic or a process' : changesMembers(item) ? 'it was not completed' : 'none'],
      ['unseen', closesConnections(item) && 'what a node writes into a cut connection is not recorded, and has no arrow'],
    ];
  }
  if (item.outcome) {
    const { times = 1 } = item;
    return [
      ['dialled', exactTime(item.began)], ['address', item.address], ['outcome', DIAL_MEANINGS[item.outcome]],
      ['again', times > 1 && count(times - 1, 'more time')],
    ];
  }
  const isRecorded = item.bytes !== undefined;
  return [
    [isRecorded ? 'sent' : 'caught', exactTime(item.began)],
    ['fate', item.reason ?? (item.fate ? FATE_MEANINGS[item.fate] : 'its arrival is not recorded')],
    ['fault', item.fault?.text],
    ['match', item.fault && isRecorded && 'inferred: this is the last such message on the link before the fault began'],
    ['size', isRecorded && count(item.bytes, 'byte') + (item.count ? ` in ${count(item.count, 'message')}` : '')],
    ['text', item.hex ? item.readable : item.text], ['first bytes', item.hex],
  ];
}

/**
 * Returns an excerpt of each node's log. Lines from outside the item's time are pale.
 * @param {PastItem} item
 * @param {Finding} finding
 * @returns {HTMLElement[]}
 */
function logsAround({ began, ended }, { nodes, logs, occasion, labelOf }) {
  const excerpts = nodes.flatMap((node) => {
    const own = logs.filter((line) => line.node === node), during = own.filter((line) => began <= line.began && line.began <= ended);
    /** @type {(lines: typeof logs, kind: string) => HTMLElement[]} */
    const rows = (lines, kind) => lines.map(({ began: at, line }) =>
      element('li', { class: kind }, element('small', {}, spanText(at)), element('samp', {}, line.slice(0, LOG_LIMITS.characters))));
    const more = during.length - LOG_LIMITS.during;
    return own.length ? [element('h4', {}, labelOf(node)), element('ul', { class: 'log' },
      ...rows(own.filter((line) => line.began < began).slice(-LOG_LIMITS.before), 'soft'),
      ...rows(during.slice(0, LOG_LIMITS.during), ''),
      ...(more > 0 ? [element('li', { class: 'soft' }, element('small'), count(more, 'more line'))] : []),
      ...rows(own.filter((line) => line.began > ended).slice(0, LOG_LIMITS.after), 'soft'))] : [];
  });
  const remark = excerpts.length ? 'The times of log lines are approximate.' : `No line of a log was recorded during ${occasion}.`;
  return [...excerpts, element('p', { class: 'soft' }, remark)];
}
