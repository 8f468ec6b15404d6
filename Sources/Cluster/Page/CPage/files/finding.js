'use strict';

// The page of a finding shows one life in which a hunt has found a promise broken.
//
//     finding.js           reads the saved run: calls, faults, messages and steps on one clock
//     findingwords.js      labels them
//     findingmembers.js    says when each node was a member, and which version it ran
//     findingmessages.js   says what the faults did to each message, and chooses those that are worth an arrow
//     findinglayout.js     gives everything its lane and its height
//     findingholdings.js   shows what each node held in the end
//     findingtimeline.js   draws the picture
//     findingdetails.js    shows one item in full, with the logs of its moment
//     findingstory.js      lists the steps and the witnesses
//     findinganomaly.js    explains a breach of isolation, and draws its cycle
//     findingmain.js       connects the parts
//
// Times are microseconds from the beginning of the story. docs/reference/histories.md explains most of the members below.
// In a cluster with roles, a field such as `text` calls each node `node-N`, and `labelled_text` has the same text with labels.

/**
 * @typedef {['append', string, string] | ['r', string, string[] | null]} TransactionStep
 *
 * @typedef {object} PastCall
 * @property {'call'} is
 * @property {'read' | 'write' | 'cas' | 'txn'} kind
 * @property {'acknowledged' | 'refused' | 'mismatch' | 'unknown'} outcome
 * @property {string} key
 * @property {string} node
 * @property {string | null} value
 * @property {string} [from]
 * @property {string[]} [values]
 * @property {TransactionStep[]} [steps]
 * @property {string} answer
 * @property {string} [asked] the request in a few words, if it is no plain read or write
 * @property {string} [told] the same for its answer
 * @property {{request: object, reply: object | null}[]} [bodies] the messages in Maelstrom's protocol
 * @property {boolean} [burst] whether the call stands for all writes of a burst
 * @property {boolean} [missing]
 * @property {boolean} [witness]
 * @property {number} began
 * @property {number} ended
 * @property {boolean} isFinal whether the request was made after healing
 * @property {boolean} [isExcused] whether the cluster may lose this write, because of a leave or a wipe
 * @property {string[]} [lacked] the values of the breach that a final read should have returned
 * @property {string} [clue] what a witness has returned of the values of the breach, such as `v1 twice`
 * @property {string} [letter] the mark of a witness
 *
 * @typedef {object} PastFault
 * @property {'fault'} is
 * @property {string} name
 * @property {'kill' | 'node' | 'partition' | 'tear' | 'block' | 'impair' | 'hold' | 'race' | 'join' | 'leave'} effect
 * @property {string[]} nodes
 * @property {string} text
 * @property {string} [short_text] the text without the clause about the message at which the fault began
 * @property {boolean} met whether the fault affected traffic or a process
 * @property {{from: string, to: string, name: string}} [message]
 * @property {{from: string, to: string, type: string | null, began: number, ended: number}[]} [held] the links that a race has blocked
 * @property {{from: string, to: string, name: string, at: number}[]} [passed] what a race has let through
 * @property {number} began
 * @property {number} ended
 *
 * @typedef {object} PastCrash
 * @property {'crash'} is
 * @property {string} node
 * @property {string} reason
 * @property {number[]} repeats the times at which the node crashed again for this reason
 * @property {number} began
 * @property {number} ended
 *
 * @typedef {object} PastMessage
 * @property {'message'} is
 * @property {string} from
 * @property {string} to
 * @property {string | null} type
 * @property {string | null} text
 * @property {string} [hex]
 * @property {string} [readable]
 * @property {number} [bytes] missing if only a fault names the message
 * @property {'refused' | 'cut' | 'unanswered'} [outcome] only for a failed attempt to connect, which is drawn like a message
 * @property {string} [address] what such an attempt has dialled
 * @property {boolean} [isForWitness] whether the node made the attempt while it was answering a witness
 * @property {number} [count]
 * @property {boolean} [datagram]
 * @property {boolean} [lost]
 * @property {string} [reason] why the network has dropped it
 * @property {boolean} [duplicated]
 * @property {boolean} [reordered]
 * @property {number} [delay_seconds]
 * @property {number} began when it was sent
 * @property {number} ended when a fault released it; otherwise the same as `began`
 * @property {'lost' | 'torn' | 'held' | 'withheld' | 'stalled' | 'queued' | 'endangered' | 'delayed' | 'caught' | 'failed'} [fate]
 * @property {PastFault} [fault] the fault that began at this message
 * @property {boolean} [isMove] whether a race has let the message through, or the message answers one of those
 * @property {number} [times] how many messages its arrow stands for
 * @property {string} [letter]
 *
 * @typedef {PastCall | PastFault | PastCrash | PastMessage} PastItem
 * @typedef {PastCall | PastMessage} Witness
 * @typedef {{number: number, at: number, text: string, witnesses: Witness[], item?: PastItem}} ToldStep
 */

class Finding {
  /** @param {any} run the document that SavedRun.swift writes */
  constructor(run) {
    const { history, start, promise, story, command, headline, labelled_headline } = run.finding;
    const origin = microsecondsOf(start);
    /** @type {(documents: any[], more: (document: any) => object) => any[]} */
    const read = (documents, more) => documents.map((one) => ({ ...one, ...more(one) })).sort(byBeginning);
    /** @param {{time: string}} document */
    const moment = ({ time }) => ({ began: microsecondsOf(time) - origin, ended: microsecondsOf(time) - origin });

    /** @type {{name: string, start: string, promise: string, story?: string, command?: string, notes: string[]}} a test has a command in place of a story */
    this.about = { name: run.name, start, promise, story, command, notes: run.notes };
    /** What the page calls the time in which clients ask. */
    this.occasion = command ? 'the test' : 'the story';
    /** @type {{keep: string, habits: string[], earlier: string[], initial: string | null, healed: number | null, version?: 'old' | 'new', excused?: string[], roles?: Record<string, string>, lists?: boolean, client_errors?: {node: string, text: string}[]}} */
    this.history = history;
    /** @type {{promise: string, text: string, values: string[], messages?: {cursor: number}[], anomaly?: Anomaly}} */
    this.breach = history.breach;
    const labels = new Map(run.status.nodes.map((/** @type {any} */ node) => [node.name, node.label]));
    /** @type {(node: string) => string} returns the user's name for a node */
    this.labelOf = (node) => labels.get(node) ?? node;
    /** @type {string} the breach in words, with the nodes' labels */
    this.headline = labelled_headline ?? headline ?? this.breach.text;
    // An excuse does not cover a value of the breach, such as one that only some members have kept.
    const excused = new Set(this.history.excused?.filter((value) => !this.breach.values.includes(value)));
    /** @type {PastCall[]} */
    this.calls = [
      ...read(history.calls, ({ kind, value }) => ({ is: 'call', isFinal: false, isExcused: kind !== 'read' && excused.has(value) })),
      ...read(history.after, () => ({ is: 'call', isFinal: true })),
    ];
    this.finalReads = this.calls.filter(({ isFinal, kind }) => isFinal && kind === 'read');
    for (const call of this.finalReads) Object.assign(call, { lacked: lackedValues(call, this), clue: clueIn(call, this) });
    /** @type {PastFault[]} */
    this.faults = read(history.faults, ({ text, labelled_text }) => ({ is: 'fault', text: labelled_text ?? text }));
    /** @type {PastCrash[]} */
    this.crashes = withoutRepeats(read(history.crashes, ({ at }) => ({ is: 'crash', began: at, ended: at, repeats: [] })));
    /** @type {{node: string, line: string, began: number}[]} */
    this.logs = read(run.logs.filter((/** @type {any} */ line) => line.time), moment);

    // A message that shows the breach may be older than the recording.
    const cited = new Map((this.breach.messages ?? []).map((message) => [message.cursor, message]));
    // The recording begins at a whole millisecond, so it may include the end of the warm-up.
    const recorded = run.messages.filter((/** @type {any} */ one) => one.from && moment(one).began >= 0);
    const known = new Map([...cited.values(), ...recorded].map((message) => [message.cursor, message]));
    const messages = read([...known.values()], (message) => ({ is: 'message', ...moment(message) }));
    /** @type {PastMessage[]} */
    this.messages = withFates(messages, this.faults);
    /** @type {PastMessage[]} the attempts to connect that have failed; only the pages of stories have them */
    this.dials = read(run.failed_dials ?? [], (dial) => ({ is: 'message', type: 'connect', text: null, fate: 'failed', ...moment(dial) }))
      .filter(({ began }) => began >= 0);

    /** @type {Witness[]} */
    this.witnesses = [...this.calls.filter((call) => call.witness), ...messages.filter(({ cursor }) => cited.has(cursor))];
    assignLetters(this.witnesses, this.breach.anomaly?.transactions ?? []);

    // The status lacks the nodes that have left. Jobs have ended before the story, so they get no lane.
    const movers = this.faults.filter(changesMembers).flatMap(({ nodes }) => nodes);
    /** @type {string[]} */
    this.nodes = [...new Set([
      ...run.status.nodes.filter((/** @type {{job?: boolean}} */ node) => !node.job).map((/** @type {{name: string}} */ node) => node.name),
      ...[...this.calls, ...this.crashes].map(({ node }) => node),
      ...[...this.messages, ...this.dials].flatMap(({ from, to }) => [from, to]),
      ...movers,
    ])];
    if (movers.length) this.nodes.sort(new Intl.Collator('en', { numeric: true }).compare);
    /** @type {NodePhase[][]} in the order of the nodes */
    this.phases = this.nodes.map((node) => phasesOf(node, this));
    this.hasKeys = this.history.lists || new Set(this.calls.map(({ key }) => key)).size > 1;
    this.steps = this.#linkSteps(run.steps.map((/** @type {any} */ step) => ({ text: step.labelled_text ?? step.text, at: moment(step).began })));
  }

  /**
   * Links each sentence to the item that has its time, and to its witnesses. One sentence may cover several calls in a row.
   * @param {{at: number, text: string}[]} sentences the last one is the breach
   * @returns {ToldStep[]}
   */
  #linkSteps(sentences) {
    const calls = this.calls.filter(({ isFinal }) => !isFinal);
    const items = new Map([...this.faults, ...this.crashes, ...calls].map((item) => [item.began, item]));
    /** @type {ToldStep[]} */
    const steps = sentences.map((step, index) => ({ ...step, number: index + 1, witnesses: [], item: items.get(step.at) }));
    const breach = steps[steps.length - 1], ofCalls = steps.filter(({ item }) => item?.is === 'call').reverse();
    for (const witness of this.witnesses) {
      const step = witness.is === 'call' && !witness.isFinal ? ofCalls.find(({ at }) => at <= witness.began) : breach;
      // Several bursts can run at once, so a transaction's start time does not identify its burst. List it under the
      // breach.
      (this.history.lists && step?.item !== witness ? breach : step)?.witnesses.push(witness);
    }
    // The hunt dates the last sentence when it saves the page. The reader needs it beside the final calls that show the
    // breach.
    const final = this.calls.find(({ isFinal, kind }) => isFinal && breach.witnesses.some((one) => one.is === 'call' && one.kind === kind));
    if (final) breach.at = final.began;
    else if (this.witnesses.length) breach.at = Math.max(...this.witnesses.map(({ ended }) => ended));
    return steps;
  }
}

/**
 * Gives each witness its letter. The transactions of an anomaly keep their labels, which follow the cycle instead of the time.
 * @param {Witness[]} witnesses
 * @param {CitedTransaction[]} transactions
 */
function assignLetters(witnesses, transactions) {
  const identity = (/** @type {PastCall} */ call) => JSON.stringify([call.node, call.began, call.ended, stepsOf(call)]);
  const labels = new Map(transactions.map((transaction) => [identity(transaction), transaction.label]));
  let next = transactions.length;
  for (const witness of witnesses) witness.letter = (witness.is === 'call' && labels.get(identity(witness))) || letterOf(next++);
}

/**
 * Returns a call as a transaction on lists. A plain write is one append.
 * @param {PastCall} call
 * @returns {TransactionStep[]}
 */
function stepsOf({ steps, kind, key, value, values = [], outcome }) {
  return steps ?? [kind === 'read' ? ['r', key, outcome === 'acknowledged' ? values : null] : ['append', key, value ?? '']];
}

/**
 * Tells whether a final read has the key of a witness. A lost append concerns one list, and others may use the same values.
 * @type {(read: PastCall, finalReads: PastCall[]) => boolean}
 */
const hasKeyOfWitness = (read, finalReads) => finalReads.some(({ witness, key }) => witness && key === read.key);

/**
 * Returns the values of the breach that a read should have shown, and has not.
 * @param {PastCall} read
 * @param {Finding} finding
 */
function lackedValues(read, { breach, calls, finalReads, history }) {
  if (read.outcome !== 'acknowledged' && !read.missing) return [];
  const held = new Set(read.values), absent = breach.values.filter((value) => !held.has(value));
  if (history.lists) return hasKeyOfWitness(read, finalReads) ? absent : [];
  if (breach.promise === 'equal' || breach.promise === 'ordered') {
    const elsewhere = new Set(finalReads.flatMap(({ key, values = [] }) => (key === read.key ? values : [])));
    return absent.filter((value) => elsewhere.has(value));
  }
  // Where writes replace each other, only the checker knows whether a value is absent with good reason.
  if (breach.promise !== 'acknowledged' || (history.habits.includes('replaces_values') && !read.witness)) return [];
  const shows = (/** @type {string} */ key) => key === read.key || history.habits.includes('reads_all_keys');
  const due = new Set(calls.filter(({ kind, outcome, key }) => kind !== 'read' && outcome === 'acknowledged' && shows(key)).map(({ value }) => value));
  // The page omits the writes of a burst, so `due` may lack some values.
  if (read.witness && calls.every(({ key }) => shows(key))) return absent;
  return absent.filter((value) => due.has(value) || (value === history.initial && shows('k1')));
}

/**
 * Returns the first crash for each node and reason, with the times of the others. A crash loop would fill the timeline.
 * @param {PastCrash[]} crashes in order of time
 */
function withoutRepeats(crashes) {
  /** @type {Map<string, PastCrash>} */
  const firsts = new Map();
  for (const crash of crashes) {
    const key = `${crash.node} ${crash.reason}`, first = firsts.get(key);
    if (first) first.repeats.push(crash.began);
    else firsts.set(key, crash);
  }
  return [...firsts.values()];
}

/** @type {(one: {began: number}, other: {began: number}) => number} */
const byBeginning = (one, other) => one.began - other.began;

/**
 * Returns the microseconds since 1970. `Date` alone would drop the last three digits.
 * @param {string} time RFC 3339 in UTC
 */
function microsecondsOf(time) {
  const [seconds, fraction = ''] = time.slice(0, -1).split('.');
  return Date.parse(`${seconds}Z`) * 1000 + Number(fraction.padEnd(6, '0').slice(0, 6));
}

/**
 * Returns A for 0, Z for 25, AA for 26.
 * @param {number} index
 * @returns {string}
 */
function letterOf(index) {
  return (index < 26 ? '' : letterOf(Math.floor(index / 26) - 1)) + String.fromCharCode(65 + (index % 26));
}
