'use strict';

// Works out how the faults affected each message, and selects the messages and failed connections for the timeline.

const ARROW_LIMITS = {
  /** If there are at most so many messages, all are drawn except surplus heartbeats and repeats after healing. */
  few: 24,
  /** A type that a link has carried more often is routine, like a heartbeat. */
  rare: 4,
  /** The most arrows for heartbeats, apart from those that matter to the breach. A few show that the nodes were talking. */
  heartbeats: 4,
  /** The most arrows at first for failed attempts to connect. */
  dials: 24,
  /** The most arrows at first, apart from witnesses and the messages at which faults began. */
  chosen: 150,
  /** The most arrows when the reader asks for all, so that the browser stays quick. */
  all: 3000,
};

/** The daemon counts equal attempts to connect within so many microseconds as one entry. */
const DIAL_REPEAT_SPAN = 100_000;

/** Heartbeats are at least `leastGap` microseconds apart, and one gap differs from the next by at most this share. */
const HEARTBEAT = { leastGap: 10_000, tolerance: 0.2 };

/**
 * Returns the kind of a message; null if it has no type. The type alone is not enough, because it may be POST for every request.
 * @param {PastMessage} message
 */
const typedKind = (message) => (message.type ? messageKind(message) : null);

/** @param {PastMessage} message */
const linkAndKind = (message) => `${message.from} ${message.to} ${typedKind(message)}`;

/** @param {PastFault} fault */
const closesConnections = ({ effect }) => ['partition', 'tear', 'kill'].includes(effect);

/** @type {(fault: PastFault, node: string) => boolean} */
const kills = ({ effect, nodes }, node) => effect === 'kill' && (!nodes.length || nodes.includes(node));

/**
 * Marks each message with its fate, and returns them in order of time, with those that only a fault names.
 * @param {PastMessage[]} recorded in order of time
 * @param {PastFault[]} faults
 */
function withFates(recorded, faults) {
  const messages = [...recorded];
  for (const message of messages) Object.assign(message, fateUnder(faults, message));
  for (const fault of faults) {
    if (!fault.message) continue;
    const { from, to, name } = fault.message;
    let message = trappedBy(fault, fault.message, recorded);
    if (!message) {
      message = { is: 'message', from, to, type: name, text: null, began: fault.began, ended: fault.began };
      messages.push(message);
    }
    // Several faults can begin at one message. The one that destroys it counts.
    if (message.fate !== 'lost' && message.fate !== 'torn') Object.assign(message, { fault }, fateAt(fault, message, faults));
  }
  for (const pass of faults.flatMap(({ passed }) => passed ?? [])) markMove(pass, recorded);
  return messages.sort(byBeginning);
}

/**
 * Marks the first message that a move of a race has let through, and the answer to it.
 * @param {{from: string, to: string, at: number}} pass
 * @param {PastMessage[]} messages
 */
function markMove({ from, to, at }, messages) {
  const first = messages.find((one) => one.from === from && one.to === to && one.fate === 'held' && one.ended === at);
  // A type that the receiver has sent on this link before the move is more likely a heartbeat than the answer.
  const back = messages.filter((one) => one.from === to && one.to === from);
  const later = back.filter((one) => one.began > at && !one.fate);
  const answer = later.find((candidate) => !back.some((one) => one.began < at && typedKind(one) === typedKind(candidate))) ?? later[0];
  for (const message of [first, answer]) if (message) message.isMove = true;
}

/**
 * Returns what a race did to a message; null if it did nothing.
 * @param {PastFault} race
 * @param {PastMessage} message
 * @param {PastFault[]} faults
 * @returns {Partial<PastMessage> | null}
 */
function fateInRace({ held = [], passed = [] }, message, faults) {
  const { from, to, type, began, datagram } = message;
  const holds = held.filter((hold) => hold.from === from && hold.to === to && hold.began <= began && began < hold.ended);
  const ends = holds.filter((hold) => hold.type === null || hold.type.toLowerCase() === type?.toLowerCase()).map((hold) => hold.ended);
  if (!ends.length) return holds.length && !datagram ? { fate: 'queued' } : null;
  const ended = Math.max(...ends), meanwhile = faults.filter((fault) => began <= fault.began && fault.began <= ended);
  if (isCutBetween(began, ended, message, faults) || (!datagram && meanwhile.some((fault) => kills(fault, to)))) return { fate: 'lost' };
  // A move to a silenced node also opens the way back.
  return passed.some((pass) => pass.at === ended && [from, to].every((node) => node === pass.from || node === pass.to)) ? { fate: 'held', ended } : { fate: 'withheld' };
}

/**
 * Returns what became of a message by its record, and by the faults that were on its link.
 * @param {PastFault[]} faults
 * @param {PastMessage} message
 * @returns {Partial<PastMessage>}
 */
function fateUnder(faults, message) {
  const { from, to, began, lost, datagram, delay_seconds: delay } = message;
  if (lost) return { fate: 'lost' };
  const current = faults.filter((fault) => fault.began < began && began < fault.ended);
  if (current.some((fault) => kills(fault, to)) || isCutBetween(-Infinity, began, message, current)) return { fate: 'endangered' };
  const race = current.find(({ effect }) => effect === 'race'), raced = race && fateInRace(race, message, faults);
  if (raced) return raced;
  // The record does not say that a message has waited in a blocked direction, or behind a held one.
  const active = current.filter(({ nodes }) => nodes[0] === from && nodes[1] === to);
  if (active.some(({ effect }) => effect === 'block')) return { fate: 'stalled' };
  if (active.some(({ effect }) => effect === 'hold') && !datagram) return { fate: 'queued' };
  if (!delay) return {};
  const ended = began + delay * 1e6;
  return isCutBetween(began, ended, message, faults) ? { fate: 'caught' } : { fate: 'delayed', ended };
}

/**
 * Returns whether a fault began to cut the link of a message within a time.
 * @type {(began: number, ended: number, message: PastMessage, faults: PastFault[]) => boolean}
 */
function isCutBetween(began, ended, { from, to }, faults) {
  return faults.filter((fault) => began <= fault.began && fault.began <= ended).some(({ effect, nodes }) => (effect === 'tear'
    ? nodes.includes(from) && nodes.includes(to)
    : effect === 'partition' && nodes.includes(from) !== nodes.includes(to)));
}

/**
 * Returns the latest message that fits a fault's description when the fault began. A trap does not report which message it caught.
 * @param {PastFault} fault
 * @param {{from: string, to: string, name: string}} description
 * @param {PastMessage[]} messages
 */
function trappedBy(fault, { from, to, name }, messages) {
  const size = Number(/^(?:message|datagram) of (\d+) byte/.exec(name)?.[1]);
  return messages
    .filter((one) => one.from === from && one.to === to && one.began <= fault.began && !one.lost)
    .filter(({ type, bytes }) => (type ? type === name : bytes === size))
    .pop();
}

/**
 * Returns what became of the message at which a fault began. The wire discards a held message when its link is cut.
 * @param {PastFault} fault
 * @param {PastMessage} message
 * @param {PastFault[]} faults
 * @returns {Partial<PastMessage>}
 */
function fateAt(fault, message, faults) {
  const isHold = fault.effect === 'hold', ended = message.began;
  if (fault.effect === 'tear' && !message.datagram) return { fate: 'torn', ended };
  if (isCutBetween(fault.began, isHold ? fault.ended : fault.began, message, faults)) return { fate: 'lost', ended };
  return isHold ? { fate: 'held', ended: fault.ended } : { fate: 'caught', ended };
}

/**
 * Returns a function that takes each message in order of time, and tells whether it is an echo: gossip that relays values
 * between two nodes which have both sent or been sent them under the same faults. A flood consists mostly of echoes.
 * @returns {(message: PastMessage, phase: number) => boolean}
 */
function echoDetector() {
  const [senders, receivers] = [new Set(), new Set()];
  return (message, phase) => {
    const values = valuesIn(message);
    // Only the type distinguishes an answer from a relayed copy of its request, so messages without a type never count
    // as echoes.
    if (!values.length || !message.type || message.fate) return false;
    const [from, to] = [message.from, message.to].map((node) => [node, typedKind(message), values, phase].join('\n'));
    const isEcho = receivers.has(from) && (receivers.has(to) || senders.has(to));
    senders.add(from);
    receivers.add(to);
    return isEcho;
  };
}

/**
 * Returns whether three of these messages in a row have followed each other at an even pace, as a timer sends them.
 * @param {PastMessage[]} messages in order of time
 */
function haveEvenPace(messages) {
  const gaps = messages.slice(1).map(({ began }, index) => began - messages[index].began);
  return gaps.slice(1).some((gap, index) => gap >= HEARTBEAT.leastGap && Math.abs(gap - gaps[index]) <= gap * HEARTBEAT.tolerance);
}

/**
 * Returns the heartbeats: the messages without values whose kind some link carries at an even pace.
 * @param {PastMessage[]} messages in order of time
 */
function heartbeatsAmong(messages) {
  const candidates = messages.filter((message) => !valuesIn(message).length);
  // Without a type, only the size tells a heartbeat from the other messages.
  const kindOf = (/** @type {PastMessage} */ message) => typedKind(message) ?? message.bytes;
  /** @type {Map<string, PastMessage[]>} */
  const series = new Map();
  for (const message of candidates) {
    const key = `${message.from} ${message.to} ${kindOf(message)}`;
    if (!series.get(key)?.push(message)) series.set(key, [message]);
  }
  const kinds = new Set([...series.values()].filter(haveEvenPace).map(([first]) => kindOf(first)));
  return new Set(candidates.filter((message) => kinds.has(kindOf(message))));
}

/**
 * Returns the failed attempts to connect that get an arrow, and sets how many attempts each arrow stands for. A node that
 * keeps trying gets one arrow for each fault, and one for each witness that it was answering meanwhile.
 * @param {Finding} finding
 * @param {boolean} wantsAll
 */
function chooseDials({ dials, faults, witnesses }, wantsAll) {
  /** @type {Map<string | number, PastMessage>} */
  const arrows = new Map();
  dials.forEach((dial, index) => {
    const { from, to, outcome, began, count: attempts = 1 } = dial, last = began + (attempts > 1 ? DIAL_REPEAT_SPAN : 0);
    const call = witnesses.findIndex((one) => one.is === 'call' && one.node === from && one.began <= last && began <= one.ended);
    const phase = faults.filter((fault) => fault.began <= began).length;
    const key = wantsAll ? index : [from, to, outcome, phase, call].join('\n'), first = arrows.get(key) ?? dial;
    first.times = attempts + (first === dial ? 0 : first.times ?? 0);
    dial.isForWitness = call >= 0;
    arrows.set(key, first);
  });
  const ranked = [...arrows.values()].sort((one, other) => Number(other.isForWitness) - Number(one.isForWitness));
  return ranked.slice(0, wantsAll ? ARROW_LIMITS.all : ARROW_LIMITS.dials);
}

/** @param {PastMessage} message */
const isEssential = (message) => Boolean(message.letter || message.fault || message.isMove);

/**
 * Returns the messages to draw.
 * @param {Finding} finding
 * @param {boolean} wantsAll
 */
function chooseArrows(finding, wantsAll) {
  const { messages } = finding;
  if (wantsAll) return messages.filter((message, index) => index < ARROW_LIMITS.all || isEssential(message));
  const telling = tellingMessages(finding), heartbeats = heartbeatsAmong(messages);
  const beats = telling.filter((message) => heartbeats.has(message) && !isEssential(message));
  // Prefer the first heartbeat of each type and outcome. Otherwise delivered heartbeats could crowd out a lost one.
  const isFirst = (/** @type {PastMessage} */ beat) => beats.find((one) => one.type === beat.type && one.fate === beat.fate) === beat;
  const surplus = new Set([...beats.filter(isFirst), ...beats.filter((beat) => !isFirst(beat))].slice(ARROW_LIMITS.heartbeats));
  return telling.filter((message) => !surplus.has(message));
}

/**
 * Returns the messages that say something about the faults or the breach, in order of time.
 * @param {Finding} finding
 */
function tellingMessages({ messages, faults, breach, witnesses, history }) {
  if (messages.length <= ARROW_LIMITS.few) {
    // After healing the hunt reads again and again, and nodes that forward the reads repeat the same messages.
    const late = messages.filter(({ began }) => began > (history.healed ?? Infinity));
    const repeats = late.filter((one, index) => late.slice(0, index).some((other) => linkAndKind(other) === linkAndKind(one) && other.text === one.text));
    return messages.filter((message) => isEssential(message) || !repeats.includes(message));
  }
  /** @type {Map<string, number>} */
  const totals = new Map();
  for (const message of messages) totals.set(linkAndKind(message), (totals.get(linkAndKind(message)) ?? 0) + 1);

  const borders = faults.flatMap(({ began, ended }) => [began, ended]), seen = new Set(), isEcho = echoDetector();
  // Of many lost writes, follows only the first, which is the witness.
  const subjects = new Set(breach.promise === 'acknowledged' && breach.values.length > LABEL_VALUES ? breach.values.slice(0, 1) : breach.values);
  // Where messages show the breach, nothing after the last of them has a part in it.
  const proven = breach.messages?.length ? Math.max(...witnesses.map(({ began }) => began)) : Infinity;
  // The most telling messages have the rank 0. A repeat has the kind and the values of an earlier one under the same faults.
  const rankOf = (/** @type {PastMessage} */ message) => {
    const kind = linkAndKind(message), phase = borders.filter((time) => time <= message.began).length;
    const values = valuesIn(message), subject = values.filter((value) => subjects.has(value)).join();
    const isDuringWitness = witnesses.some(({ began, ended }) => began <= message.began && message.began <= ended);
    const key = [kind, phase, subject, message.fate === 'lost', isDuringWitness].join('\n'), isRepeat = seen.has(key);
    seen.add(key);
    const echoes = isEcho(message, phase), isOffTopic = subjects.size > 0 && values.length > 0 && !subject;
    if (isEssential(message)) return 0;
    // A race holds dozens of messages, and only those of its moves matter.
    const isInRace = faults.some((fault) => fault.effect === 'race' && fault.began < message.began && message.began < fault.ended);
    if (echoes || (isInRace && !subject) || message.began > proven) return Infinity;
    const isRare = !isOffTopic && (totals.get(kind) ?? 0) <= ARROW_LIMITS.rare;
    if (isRepeat) return isRare ? 3 : Infinity;
    if (subject) return 1;
    if (message.fate === 'lost' || isDuringWitness) return 2;
    return isRare ? 3 : 4;
  };
  const ranked = messages.map((message) => ({ message, rank: rankOf(message) })).filter(({ rank }) => rank < Infinity);
  // The first message of each routine kind is drawn only if the picture stays small with all of them.
  const worthy = ranked.length <= ARROW_LIMITS.few ? ranked : ranked.filter(({ rank }) => rank < 4);
  return (worthy.length ? worthy : ranked.slice(0, ARROW_LIMITS.few))
    .sort((one, other) => one.rank - other.rank)
    .filter(({ rank }, index) => rank === 0 || index < ARROW_LIMITS.chosen)
    .map(({ message }) => message)
    .sort(byBeginning);
}

/**
 * Sets how many messages each arrow stands for: its own, and those of the same link and kind that are left out before the
 * next such arrow. Otherwise a request that is repeated for ever would look like a single one.
 * @param {PastMessage[]} messages in order of time
 * @param {PastMessage[]} arrows
 */
function countRepeats(messages, arrows) {
  const drawn = new Set(arrows), latest = new Map();
  for (const message of messages) {
    message.times = 1;
    const kind = linkAndKind(message);
    if (drawn.has(message)) latest.set(kind, message);
    else if (latest.has(kind) && isPlain(latest.get(kind))) latest.get(kind).times += 1;
  }
}

/**
 * Returns whether a label names only a kind of message, and so also fits the repeats. An HTTP status is not worth a count.
 * @param {PastMessage} message
 */
const isPlain = (message) => /\D/.test(message.type ?? '') && !valuesIn(message).length && !fateText(message) && !message.letter;
