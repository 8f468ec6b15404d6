'use strict';

// When each node was a member, and which version it ran.

/**
 * @typedef {object} NodePhase a node's state from a time until its next phase
 * @property {number} began -Infinity for the first
 * @property {'future' | 'former' | 'old' | 'new' | 'member'} state `member` if the hunt knows only one version
 */

const PHASE_LABELS = { future: 'not yet a member', former: 'no longer a member', old: 'old version', new: 'new version', member: '' };

/** @type {Record<string, NodePhase['state']>} */
const STATE_AFTER = { leave: 'former', upgrade: 'new', downgrade: 'old' };

/** @param {PastFault} fault */
const changesMembers = ({ effect }) => effect === 'join' || effect === 'leave';

/**
 * Returns the phases of a node in order of time.
 * @param {string} node
 * @param {Finding} finding
 * @returns {NodePhase[]}
 */
function phasesOf(node, { faults, history: { version } }) {
  const own = faults.filter(({ nodes }) => nodes.includes(node)), join = own.find(({ effect }) => effect === 'join');
  const changes = own.filter(({ name, met }) => met && name in STATE_AFTER).map(({ name, ended }) => ({ began: ended, state: STATE_AFTER[name] }));
  changes.sort(byBeginning);
  if (!join) return [{ began: -Infinity, state: version ?? 'member' }, ...changes];
  // In a life with an upgrade, a node joins with the new version, even before the first upgrade.
  const state = faults.some(({ name }) => name === 'upgrade') ? 'new' : version ?? 'member';
  return [{ began: -Infinity, state: 'future' }, { began: join.began, state }, ...changes];
}

/**
 * Returns the size of the cluster, such as `3 nodes at first, 2 in the end`.
 * @param {Finding} finding
 */
function sizeText({ phases }) {
  const first = phases.filter((own) => own[0].state !== 'future').length, last = phases.filter((own) => own.at(-1)?.state !== 'former').length;
  return count(first, 'node') + (Math.min(first, last) < phases.length ? ` at first, ${last} in the end` : '');
}
