'use strict';

// The two halves of the headline: how the nodes are linked, and whether their pools agree. The daemon alone decides whether
// the mesh is formed. Its verdict ignores nodes that are not ready, so the headline names those first. It also calls no
// mesh converged that lacks a link, so the headline counts the nodes that have the newest transaction.

const SETTLED_MS = 1_000;                // how long nothing may arrive before a difference is a problem
const LINKING_MS = 5_000;                // how long ready nodes may take to link before a missing link is a problem
const LONGEST_SIDES = 44;                // characters; a partition with longer names gives only the sizes of its groups
const STARTING_STATES = ['created', 'starting'];
const HARMLESS_STATES = [...STARTING_STATES, 'running', 'stopping', 'stopped'];

// Returns a `level` and a `text` about the nodes and their links.
function formationOf(mesh, { time }, { names, groups, ready, troubled, cut, verdict }) {
  const says = (level, text) => ({ level, text });
  if (groups.length) return says('bad', `Partitioned ${sidesOf(mesh, groups, names)}`);
  if (troubled.length) {
    const trouble = troubleOf(mesh, troubled);
    return verdict.isSplit && troubled.some(({ state }) => !STARTING_STATES.includes(state)) ? says('bad', `Mesh split, ${trouble.text}`) : trouble;
  }
  if (verdict.formed) return says('good', verdict.isLinkless ? `${count(ready.length, 'node')} ready` : 'Formed');
  if (cut) return says('bad', `${count(cut, 'link')} cut`);
  if (ready.length === 0) return says('bad', 'No nodes');
  const since = Math.max(verdict.time, ...ready.map((name) => mesh.nodeAt(name, time).time));
  if (time - since < LINKING_MS) return says('busy', 'Forming');
  return says('bad', verdict.isSplit ? 'Mesh split' : verdict.lacksLinks ? 'Links missing' : 'Not formed');
}

// Returns "1 2 | 3" or "db, web | cache" for the groups of a partition.
function sidesOf(mesh, groups, names) {
  if (!mesh.hasLabels) return groups.map((group) => (names.length > FEW_NODES ? group.length : group.map(shortName).join(' '))).join(' | ');
  const naming = (most) => groups.map((group) => (group.length > most ? count(group.length, 'node') : group.map((name) => mesh.labelOf(name)).join(', '))).join(' | ');
  return [Infinity, 2, 1].map(naming).find((text) => text.length <= LONGEST_SIDES) ?? naming(0);
}

function troubleOf(mesh, all) {
  // The nodes that wait for a job are not the news.
  const jobs = all.filter(({ name, state }) => mesh.isJob(name) && ['running', 'failed'].includes(state));
  const troubled = jobs.length ? all.filter(({ state }) => !STARTING_STATES.includes(state)) : all;
  const states = [...new Set(troubled.map(({ state }) => state))];
  const level = states.every((state) => HARMLESS_STATES.includes(state)) ? 'busy' : 'bad';
  const word = states.length === 1 ? states[0].replace('backoff', 'crashed') : 'not ready';
  if (troubled.length === 1) return { level, text: `${mesh.labelOf(troubled[0].name)} ${word}` };
  const isForming = states.every((state) => STARTING_STATES.includes(state));
  return { level, text: isForming ? 'Forming' : `${troubled.length} nodes ${word}` };
}

// Returns the `name` of the node that has fetched the smallest `share` of its peers' pool; undefined if none is catching up.
function furthestBehind(mesh, ready, time) {
  return ready.flatMap((name) => {
    const { transactions, catchingUpTo } = mesh.factsAt(name, time);
    return catchingUpTo ? [{ name, share: transactions / catchingUpTo }] : [];
  }).sort((one, other) => one.share - other.share)[0];
}

// Returns a `level`, a `text` (empty if there is nothing to say), and the `share` of ready nodes that have the wave.
function agreementOf(mesh, { time, wave: newest }, { ready, troubled, groups, verdict }) {
  const wave = newest && !isStale(newest, time) ? newest : null;      // nobody knows where a stale value is by now
  const holders = (one) => ready.filter((name) => one.stored.get(name) <= time).length;
  const has = wave ? holders(wave) : 0, isPartial = wave && has < ready.length;
  const says = (level, text) => ({ level, text, share: has / (ready.length || 1) });
  const isMoving = mesh.sentBetween(time - SETTLED_MS - mesh.longestFlightMs, time)
    .some((message) => message.isFirst && message.time + message.latencyMs > time - SETTLED_MS);
  const isConverging = !groups.length && (isMoving || (!verdict.converged && time - verdict.time < SETTLED_MS));
  const which = wave === mesh.waves[lastAt(mesh.waves, time, 'start')] ? 'the newest' : 'this one';

  if (wave?.lastSeen) {
    if (wave.stored.size === 0) return says('busy', 'Written, spread unknown');
    const read = ready.filter((name) => mesh.isWatched(wave, name, time) || wave.stored.has(name)).length;
    if (has && !isPartial) return says('good', `Seen on all ${has}`);
    return says('busy', `Seen on ${has} of ${read}${read < ready.length ? ' read' : ''}`);
  }
  if (verdict.hasNoPools || (troubled.length && ready.length < 2)) return says('good', '');
  const last = verdict.converged ? null : furthestBehind(mesh, ready, time);
  if (last) return { level: 'busy', text: `${mesh.labelOf(last.name)} catching up ${Math.floor(100 * last.share)}%`, share: last.share };
  if (isPartial && isConverging) return says('busy', `Converging ${has}/${ready.length}`);
  if (verdict.converged && !troubled.length && !groups.length) return says('good', 'Converged');
  if (verdict.converged === null) return says('busy', 'Pools unknown');
  if (isPartial) return says(isMoving ? 'busy' : 'bad', `${has} of ${ready.length} ${has === 1 ? 'has' : 'have'} ${which}`);
  const isUneven = (one) => !one.lastSeen && ![0, ready.length].includes(holders(one));
  if (!verdict.converged && (verdict.formed || mesh.waves.some(isUneven))) {
    return isConverging ? says('busy', 'Converging') : says('bad', wave ? 'Older transactions differ' : 'Pools differ');
  }
  return says('good', has > 1 ? `${troubled.length ? 'The other' : 'All'} ${has} have ${which}` : '');
}
