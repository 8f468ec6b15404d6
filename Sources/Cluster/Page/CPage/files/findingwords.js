'use strict';

// The labels of calls, messages and times.

/** How many values a label lists, and how many characters of a text it shows. The details have the rest. */
const LABEL_VALUES = 3, LABEL_CHARACTERS = 28;

/** @type {Record<string, string>} the fates whose label is not their name */
const FATE_LABELS = { caught: 'at a fault', withheld: 'held', queued: 'may wait', stalled: 'may wait', endangered: 'may be lost' };

const DIAL_LABELS = { refused: 'refused', cut: 'refused by the cut', unanswered: 'unanswered' };

/** @param {string} text */
const clipped = (text) => (text.length > LABEL_CHARACTERS ? `${text.slice(0, LABEL_CHARACTERS)}…` : text);

/** @param {string[]} values */
function fewValues(values) {
  const rest = values.length - LABEL_VALUES;
  return values.slice(0, LABEL_VALUES).map(clipped).join(', ') + (rest > 0 ? ` and ${rest} more` : '');
}

/**
 * Returns the pieces of a sentence, so that no line ends inside `node-1 (web)`, `200 ms` or `v1 → v2`.
 * @param {string} text
 */
const unbroken = (text) =>
  text.split(/(\bnode-\d{1,4}\b(?: \([a-z][\w-]{0,11}\))?|\b\d{1,6} m?s\b|\bv\d{1,6} → v\d{1,6}\b)/).map((piece, index) => (index % 2 ? element('span', { class: 'whole' }, piece) : piece));

/** @param {number} time microseconds */
function spanText(time) {
  if (time < 0) return `−${milliseconds(-time / 1000)}`;
  return time < 999_500 ? milliseconds(time / 1000) : `${(time / 1e6).toFixed(2)} s`;
}

/** @param {number} time microseconds */
const exactTime = (time) => `${(time / 1000).toFixed(1)} ms`;

/** @type {(letter: string) => HTMLElement} */
const letterMark = (letter) => element('b', { class: 'letter' }, letter);

/**
 * Returns `key 5` for the key 5, which a reader could otherwise take for a value.
 * @param {string} key
 */
const listName = (key) => (/^-?\d+$/.test(key) ? `key ${key}` : key);

/**
 * Returns a step without its result.
 * @param {TransactionStep} step
 */
const stepRequest = ([kind, key, value]) => (kind === 'r' ? `read ${listName(key)}` : `append ${value} to ${listName(key)}`);

/**
 * Returns a step with the whole list that it has read.
 * @param {TransactionStep} step
 */
const stepText = (step) => stepRequest(step) + (Array.isArray(step[2]) ? ` = [${step[2].join(' ')}]` : '');

/** @param {PastCall['outcome']} outcome */
const transactionOutcome = (outcome) => (outcome === 'acknowledged' ? 'committed' : outcome === 'unknown' ? 'outcome unknown' : 'refused');

/**
 * Returns what a client has asked.
 * @param {PastCall} call
 * @param {Finding} finding
 */
function askedText(call, { history, hasKeys }) {
  const { kind, key, value, from, asked } = call;
  if (asked) return asked;
  if (history.lists) return stepsOf(call).map(stepRequest).join(', ');
  const place = hasKeys ? `${key}: ` : '';
  if (kind === 'read') return hasKeys && !history.habits.includes('reads_all_keys') ? `read ${key}` : 'read';
  if (kind === 'cas') return `${place}cas ${from || 'nothing'} → ${value}`;
  if (history.keep === 'unique') return 'ask for an id';
  return place + (history.keep === 'counter' ? 'add 1' : `write ${value}`);
}

/**
 * Returns what a witness has read of the values of the breach; empty if nothing.
 * @param {PastCall} read a final one
 * @param {Finding} finding
 */
function clueIn({ witness, values = [] }, { breach, finalReads }) {
  const subjects = new Set(breach.values), place = witness ? values.findIndex((value) => subjects.has(value)) : -1;
  if (place < 0) return '';
  const value = clipped(values[place]), copies = values.filter((other) => other === values[place]).length;
  if (breach.promise === 'ordered' && breach.values.length > 1) {
    const rival = finalReads.find((other) => other.witness && other.values !== values)?.values ?? [];
    const first = values.findIndex((own, index) => own !== rival[index]);
    if (first >= 0) return `${clipped(values[first])} in place ${first + 1}`;
  }
  return copies === 1 ? value : copies === 2 ? `${value} twice` : `${copies} copies of ${value}`;
}

/**
 * Returns what a client was told.
 * @param {PastCall} call
 */
function toldText({ kind, outcome, missing, values = [], lacked = [], clue, told, burst, isExcused }) {
  if (told && (burst || outcome === 'acknowledged')) return clipped(told);
  if (kind === 'txn') return transactionOutcome(outcome);
  if (missing) return 'no such key';
  if (outcome === 'refused') return kind === 'read' ? 'failed' : 'refused';
  if (outcome === 'mismatch') return 'found another value';
  if (outcome === 'unknown') return kind === 'read' ? 'failed' : 'outcome unknown';
  const gap = lacked.length ? `, but not ${fewValues(lacked)}` : '';
  if (values.length > LABEL_VALUES) return `got ${count(values.length, 'value')}${gap || (clue ? `, with ${clue}` : '')}`;
  if (values.length) return `got ${fewValues(values)}${gap}`;
  if (isExcused) return 'acknowledged, need not survive';
  return kind === 'read' ? 'got nothing' : 'acknowledged';
}

/**
 * Returns the words in a message that look like the values which the hunt writes, unlike those in `/v1/keys` and `v1.2`.
 * @param {PastMessage} message
 */
const valuesIn = ({ text }) => [...new Set(text?.match(/\bv\d+\b(?!\/|\.\d)/g))];

/**
 * Returns the kind of a message and the values in it, or else its first characters or its size.
 * @param {PastMessage} message
 */
function messageName(message) {
  const { type, text, bytes } = message, values = valuesIn(message);
  if (!type) return text?.trim() ? `“${clipped(text.trim())}”` : count(bytes, 'byte');
  return [clipped(messageKind(message)), ...(values.length > LABEL_VALUES ? [] : values)].join(' ');
}

/**
 * Returns what faults have done to a message; empty if nothing is known.
 * @param {PastMessage} message
 */
function fateText({ fate, began, ended, duplicated, reordered, reason, outcome }) {
  if (outcome) return DIAL_LABELS[outcome];
  if (reason) return 'dropped';
  const length = fate === 'delayed' ? ` ${spanText(ended - began).replace(' ', '\u00a0')}` : '';
  return [fate && (FATE_LABELS[fate] ?? fate) + length, duplicated && 'doubled', reordered && 'reordered'].filter(Boolean).join(', ');
}

/**
 * Returns the text of a fault without the clause about its message, which has an arrow of its own.
 * @param {PastFault} fault
 */
const faultLabel = ({ text, short_text: shortText }) => shortText ?? text;

/** @param {PastCrash} crash */
const crashText = ({ reason, repeats }) => `crashes${repeats.length ? ` (first of ${repeats.length + 1})` : ''}: ${reason}`;

/**
 * Returns an item as one sentence, which needs no picture around it.
 * @param {PastItem} item
 * @param {Finding} finding
 */
function itemText(item, finding) {
  const named = finding.labelOf;
  if (item.is === 'call') return `${askedText(item, finding)} at ${named(item.node)}: ${toldText(item)}`;
  if (item.is === 'crash') return `${named(item.node)} ${crashText(item)}`;
  if (item.is === 'fault') return item.text;
  return [`${messageName(item)} from ${named(item.from)} to ${named(item.to)}`, fateText(item)].filter(Boolean).join(': ');
}

/**
 * Returns what a client had done before the story; empty if nothing.
 * @param {Finding} finding
 */
function openingText({ history: { keep, earlier, initial, lists }, hasKeys }) {
  if (initial === null) return '';
  if (keep === 'unique') return `before the story, a client got the id ${clipped(initial)}`;
  const place = hasKeys ? ' to k1' : '';
  // The hunt repeats its first write with new values until one has reached the nodes. The others may still show up in reads.
  const tried = earlier.filter((value) => value !== initial), names = keep === 'counter' ? count(tried.length, 'increment') : fewValues(tried);
  const rest = tried.length ? `; other attempts (${names}) may or may not have taken effect` : '';
  if (keep === 'counter') return `before the story, a client added 1${place}${rest}`;
  if (keep === 'register') return `the initial value${hasKeys ? ' of k1' : ''} is ${initial}${rest}`;
  return `before the story, a client ${lists ? 'appended' : 'wrote'} ${initial}${place}${rest}`;
}

/**
 * Returns the promise. If its usual words do not explain this breach, adds the clause that does.
 * @param {Finding} finding
 */
function promiseText({ about, breach, witnesses, history, finalReads }) {
  if (history.lists && finalReads.some(({ lacked }) => lacked?.length)) return `${about.promise}, and no committed append is lost`;
  const calls = witnesses.flatMap((one) => (one.is === 'call' ? [one] : [])), reads = calls.filter(({ isFinal }) => isFinal);
  if (breach.promise === 'register' && calls.some(({ kind }) => kind === 'cas')) {
    return `${about.promise}, and every compare-and-set (cas) compares with it`;
  }
  // A single read that lacks nothing shows a value that is doubled, refused or invented.
  const hasSurplus = reads.length === 1 && reads[0].clue && !reads[0].lacked?.length;
  if (!hasSurplus || !['acknowledged', 'equal', 'ordered'].includes(breach.promise)) return about.promise;
  const isRefused = calls.some(({ outcome }) => outcome === 'refused');
  return `${about.promise}, and no node holds ${isRefused ? 'a value whose write was refused' : 'a value more often than clients wrote it'}`;
}
