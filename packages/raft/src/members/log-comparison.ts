// Compares this node's log with a peer's status report, to detect that this node's disk was restored from an
// old image.
//
// In a group with one or two voters, every committed entry is on every voter's disk. If a peer knows of a
// committed entry that such a voter lacks, the voter's disk must be an old image. A group's only voter may
// also have written new entries on that image, and then the two logs can't be merged.
import { ActorError, type NodeId } from '@actor/core';
import { type Configuration, isSoleVoter } from '../core/configuration.ts';
import type { PeerId } from '../core/peer.ts';
import type { GroupReport } from './node-report.ts';
import { soleVoterRunIdAt, type SoleVoterRun } from './sole-voter-runs.ts';
import type { Watermark } from './watermarks.ts';

/** One group's log on this node. */
export interface LocalLogSummary {
  readonly group: number;
  readonly id: PeerId;
  readonly lastIndex: number;
  /** The last configuration in the log, committed or not. */
  readonly configuration: Configuration;
  /**
   * A log index from which this node has continuously been the group's only voter, or undefined if it is not
   * the only voter.
   */
  readonly soleSince: number | undefined;
  readonly runs: readonly SoleVoterRun[];
}

/**
 * What a peer has reported about the logs of its groups. `watermarks` are the log
 * positions that voters have acknowledged.
 */
export interface PeerLogSummary {
  readonly groups: readonly GroupReport[];
  readonly runs: readonly SoleVoterRun[];
  readonly watermarks: readonly Watermark[];
}

/**
 * The ways in which this node's log can contradict a peer's report. With `behind`, it is a prefix of the
 * group's log but lacks entries that this member has acknowledged. With `diverged`, it has entries that the
 * group's log doesn't have.
 */
export type LogMismatch = 'behind' | 'diverged';

/**
 * Compares this node's log with a peer's report. Returns undefined if the report doesn't contradict the log.
 */
export function compareLogs(own: LocalLogSummary, peer: PeerLogSummary): LogMismatch | undefined {
  const { group, id, lastIndex, configuration, soleSince = lastIndex } = own;
  if (!isInEveryQuorum(configuration, id)) return undefined;
  const { commit = 0, voters = [] } = peer.groups.find((report) => report.group === group) ?? {};
  const isBehind = isPeerAhead(peer, own);
  // This node is one of two voters, so no entry can be committed without it. If the peer knows of a committed
  // entry that this log lacks, this disk must be an old image. Don't trust a peer that reports only one
  // voter, though: that peer may itself have been restored from an old image and committed entries alone.
  if (!isSoleVoter(configuration, id)) return isBehind && voters.length !== 1 ? 'behind' : undefined;
  if (isBehind) return hasSameHistory(own, peer) ? 'behind' : 'diverged';
  return disprovesSoleVoterClaim({ commit, voters }, id, soleSince) ? 'diverged' : undefined;
}

/**
 * Returns whether a group's report disproves that member
 * `id` has been the only voter since index `soleSince`. It does if it lists another voter at or after that
 * index.
 */
export function disprovesSoleVoterClaim(
  { commit, voters }: Pick<GroupReport, 'commit' | 'voters'>,
  id: PeerId,
  soleSince: number,
): boolean {
  return commit >= soleSince && voters.some((voter) => voter !== id);
}

/** Returns whether the peer knows of a committed entry beyond the end of this log. */
export function isPeerAhead(
  { groups, watermarks }: PeerLogSummary,
  { group, id, lastIndex }: LocalLogSummary,
): boolean {
  return (
    groups.some((report) => report.group === group && report.commit > lastIndex) ||
    watermarks.some((mark) => mark.group === group && mark.id === id && mark.index > lastIndex)
  );
}

/**
 * Returns whether this node's log and the peer's have the same history. Each time a group's only voter
 * starts, it records a random id for the entries that it goes on to write. The function looks up that id for
 * this node's last log index in both logs. Different ids mean that two different processes wrote an entry at
 * that index.
 */
export function hasSameHistory({ group, lastIndex, runs }: LocalLogSummary, peer: PeerLogSummary): boolean {
  return soleVoterRunIdAt(runs, group, lastIndex) === soleVoterRunIdAt(peer.runs, group, lastIndex);
}

/**
 * Returns whether no entry can be committed without this member, which is the case if it is one of at most
 * two voters. In a joint configuration, it must be so among both the old and the new voters, because the
 * leader may leave that configuration at any time.
 */
function isInEveryQuorum({ voters, outgoing }: Configuration, id: PeerId): boolean {
  const needs = (half: readonly PeerId[]): boolean => half.length <= 2 && half.includes(id);
  return needs(voters) && (outgoing.length === 0 || needs(outgoing));
}

export function divergedError(group: number, peer: NodeId | undefined): ActorError {
  const other = peer === undefined ? 'the cluster' : `node "${peer}"`;
  const why =
    `The log of Raft group ${group} on this node has diverged from that of ${other}, or is too old ` +
    'to be compared with it. This happens when a disk image of a sole voter is started. If this node ' +
    'was started from an image or a copy, move its data directory away so that it joins as a new ' +
    'member. Otherwise, stop the node that was started from the image, and restart this one.';
  return new ActorError('ACTOR_STORAGE_FOREIGN', why, { details: { group, peer } });
}
