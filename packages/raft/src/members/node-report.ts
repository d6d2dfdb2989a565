// The status report that a node sends to its peers: its member id, and each group's commit index, voters and
// leader. Peers use it to detect a restored or copied disk, and a group with two leaders.
import type { NodeId } from '@actor/core';
import type { PeerId } from '../core/peer.ts';
import { areSoleVoterRuns, type SoleVoterRun } from './sole-voter-runs.ts';
import { isCount, isObject } from '../checks.ts';

/**
 * The priorities that decide which of two nodes keeps a member id that both have, from lowest to highest. A
 * `renamed` node is starting with another node's disk, a `starting` node is starting with its own disk, and a
 * `running` node already acts as that member.
 */
export const idClaimsByPriority = ['renamed', 'starting', 'running'] as const;
export type IdClaim = (typeof idClaimsByPriority)[number];

export interface NodeReport {
  readonly id: PeerId;
  readonly claim: IdClaim;
  /** Every group on the disk, whether or not the application has opened it. */
  readonly groups: readonly GroupReport[];
  readonly runs: readonly SoleVoterRun[];
}

export interface GroupReport {
  readonly group: number;
  /** The highest index that the node knows to be committed. */
  readonly commit: number;
  /**
   * The group's voters at the commit index, including the outgoing voters of a joint configuration. Empty if
   * the node doesn't know them.
   */
  readonly voters: readonly PeerId[];
  /**
   * A log index from which the node has continuously been the group's only voter. Absent if it is not the
   * only voter.
   */
  readonly soleSince?: number | undefined;
  /** The node's current term. Absent while the group is not open. */
  readonly term?: number | undefined;
  readonly leader?: NodeId | undefined;
}

/** The maximum number of groups in a report. The groups with the lowest numbers are included. */
export const reportedGroupsMax = 256;

/** Validates a report that came from another node. */
export function isNodeReport(value: unknown): value is NodeReport {
  if (!isObject(value)) return false;
  const { id, claim, groups, runs } = value;
  const areGroups =
    Array.isArray(groups) && groups.length <= reportedGroupsMax && groups.every(isGroupReport);
  return isCount(id) && idClaimsByPriority.includes(claim as IdClaim) && areGroups && areSoleVoterRuns(runs);
}

function isGroupReport(value: unknown): boolean {
  if (!isObject(value)) return false;
  const { group, commit, voters, soleSince = 0, term = 0, leader = '' } = value;
  const areVoters = Array.isArray(voters) && voters.every(isCount);
  return [group, commit, soleSince, term].every(isCount) && areVoters && typeof leader === 'string';
}
