// Stores the latest status report (member id, log positions and leaders) from each connected peer. It also
// decides which peers to poll for a new report, and detects a group with two leaders.
import { ActorError, type Logger, type NodeId, type Runtime } from '@actor/core';
import type { PeerIdentity } from '@actor/core/plugin';
import type { PeerId } from '../core/peer.ts';
import { disprovesSoleVoterClaim, type PeerLogSummary } from '../members/log-comparison.ts';
import type { IdClaim, GroupReport, NodeReport } from '../members/node-report.ts';
import type { Watermark } from '../members/watermarks.ts';
import { controlGroup } from './replica.ts';

/**
 * A status report from a peer. `id` is the peer's Raft member id, and `claim` is its priority if two nodes
 * have that id. Both are undefined if the report didn't fit into the peer's frame.
 */
export interface PeerReport extends PeerLogSummary {
  readonly id: PeerId | undefined;
  readonly claim: IdClaim | undefined;
}

export interface PeerReportsOptions {
  readonly nodeId: NodeId;
  readonly runtime: Runtime;
  readonly logger: Logger;
  /** Returns this node's own report. */
  readonly own: () => NodeReport;
  /** Returns how long an election can take, in milliseconds. */
  readonly electionMs: () => number;
}

interface PeerState {
  readonly incarnation: number;
  /** The latest report, or `foreign` if the peer belongs to a separately bootstrapped cluster. */
  report?: PeerReport | 'foreign';
  /** Whether the report disagreed with this node's terms, leaders or voters when it arrived. */
  differed?: boolean;
  /** The groups that the peer leads from an old disk image. */
  forked?: readonly number[];
  conflict?: LeaderConflict | undefined;
  isPermanentObserver?: boolean;
}

/**
 * A disagreement between this node and a peer about who leads a group. It was present in every report from
 * the peer between `firstMs` and `lastMs`.
 */
interface LeaderConflict {
  readonly text: string;
  readonly firstMs: number;
  readonly lastMs: number;
  /**
   * The error to report, or undefined while the disagreement is still short enough to be explained by an
   * election.
   */
  readonly error: ActorError | undefined;
}

/**
 * How long a disagreement about the leader is remembered if no new report confirms it. A peer that disagrees
 * is polled every second.
 */
const conflictExpiryMs = 5_000;

export class PeerReports {
  readonly #options: PeerReportsOptions;
  readonly #peers = new Map<NodeId, PeerState>();
  #pollCount = 0;

  constructor(options: PeerReportsOptions) {
    this.#options = options;
  }

  own(): NodeReport {
    return this.#options.own();
  }

  get connectedNodeIds(): readonly NodeId[] {
    return [...this.#peers.keys()];
  }

  /** The connected peers that have not sent a report yet. */
  get peersWithoutReport(): readonly NodeId[] {
    return this.connectedNodeIds.filter((nodeId) => this.isReportPending(nodeId));
  }

  /** The connected peers that belong to a separately bootstrapped cluster. */
  get foreignNodeIds(): readonly NodeId[] {
    return this.connectedNodeIds.filter((nodeId) => this.#peers.get(nodeId)?.report === 'foreign');
  }

  /** The reports of the connected peers that belong to this cluster. */
  get allReports(): readonly (readonly [NodeId, PeerReport])[] {
    return [...this.#peers].flatMap(([nodeId, { report }]) =>
      report === undefined || report === 'foreign' ? [] : [[nodeId, report] as const],
    );
  }

  /**
   * The error to report while a group has had two leaders for longer than an election can take.
   */
  get conflict(): ActorError | undefined {
    const expiredMs = this.#options.runtime.monotonicMs() - conflictExpiryMs;
    for (const { conflict } of this.#peers.values())
      if (conflict?.error !== undefined && conflict.lastMs > expiredMs) return conflict.error;
    return undefined;
  }

  /** Returns whether the peer is connected but has not yet sent a status report on the current connection. */
  isReportPending(nodeId: NodeId): boolean {
    const peer = this.#peers.get(nodeId);
    return peer !== undefined && peer.report === undefined;
  }

  /** Returns whether the peer has reported on the current connection that it must not be given a vote. */
  isPermanentObserver(nodeId: NodeId): boolean {
    return this.#peers.get(nodeId)?.isPermanentObserver === true;
  }

  /** Returns whether the peer is connected, and its last report shows that it has not opened the named group. */
  lacksGroup(nodeId: NodeId, group: number): boolean {
    const report = this.#peers.get(nodeId)?.report;
    if (group === controlGroup || typeof report !== 'object' || report.id === undefined) return false;
    return findGroupReport(report, group)?.term === undefined;
  }

  /** Returns whether the peer's last report shows that it runs the group from an old disk image. */
  isRunningFromStaleDisk(nodeId: NodeId, group: number): boolean {
    return this.#peers.get(nodeId)?.forked?.includes(group) === true;
  }

  onLinkChange({ nodeId, incarnation }: PeerIdentity, isUp: boolean): void {
    if (isUp) this.#peers.set(nodeId, { incarnation });
    // Ignore the disconnect of a peer's previous process, which may be reported after the restarted peer has
    // connected.
    else if (this.#peers.get(nodeId)?.incarnation === incarnation) this.#peers.delete(nodeId);
  }

  /**
   * Returns the peers to poll now: those whose state may have changed, plus one other in round-robin order.
   */
  peersToPoll(): readonly NodeId[] {
    const own = this.own();
    const turn = (this.#pollCount += 1) % Math.max(1, this.#peers.size);
    return [...this.#peers].flatMap(([nodeId, { report, differed = false }], at) => {
      if (report === undefined) return nodeId;
      if (report === 'foreign' || report.id === undefined) return [];
      return at === turn || differed || disagreeOnTermOrLeader(own, report) ? nodeId : [];
    });
  }

  markForeignCluster(nodeId: NodeId): void {
    const peer = this.#peers.get(nodeId);
    if (peer !== undefined) peer.report = 'foreign';
  }

  /**
   * Stores a peer's status report and returns it. Watermarks (acknowledged log positions) are omitted for
   * groups that the peer may be running from a copied disk.
   */
  receive(
    nodeId: NodeId,
    sent: NodeReport | undefined,
    watermarks: readonly Watermark[],
    isPermanentObserver = false,
  ): PeerReport {
    const own = this.own();
    const groups = sent?.groups ?? [];
    // Find the groups that the peer may be running from a copy of a disk. If the original node was the
    // group's only voter, the copy elects itself. Its report then lists a single voter, and either no leader
    // or a different one than this node follows. Ignore the acknowledged log positions that it reports for
    // these groups, because they don't describe the real log.
    const soleVoterGroups = groups.filter(
      ({ group, voters, leader }) =>
        voters.length === 1 && (leader === undefined || leader !== findGroupReport(own, group)?.leader),
    );
    const trusted = watermarks.filter((mark) => !soleVoterGroups.some(({ group }) => group === mark.group));
    const forked = soleVoterGroups.flatMap(({ group, soleSince }) => {
      const ours = findGroupReport(own, group);
      const isKnown = ours !== undefined && sent !== undefined && soleSince !== undefined;
      return isKnown && disprovesSoleVoterClaim(ours, sent.id, soleSince) ? group : [];
    });
    const report = { id: sent?.id, claim: sent?.claim, groups, runs: sent?.runs ?? [], watermarks: trusted };
    const peer = this.#peers.get(nodeId);
    if (peer !== undefined) {
      peer.report = report;
      peer.forked = forked;
      peer.isPermanentObserver = isPermanentObserver;
      peer.differed = forked.length > 0 || disagreeOnTermOrLeader(own, report);
      peer.conflict = this.#updateLeaderConflict(
        nodeId,
        this.#describeConflict(own, nodeId, report),
        peer.conflict,
      );
    }
    return report;
  }

  #describeConflict(own: GroupReports, nodeId: NodeId, peer: GroupReports): string | undefined {
    // A name that no running node has may be the former name of the other leader.
    const isRunning = (leader: NodeId | undefined): leader is NodeId =>
      leader !== undefined && (leader === this.#options.nodeId || this.#peers.has(leader));
    for (const [ours, theirs] of pairReportsByGroup(own, peer)) {
      if (ours.leader === theirs.leader || !mustHaveSameLeader(ours, theirs)) continue;
      if (isRunning(ours.leader) && isRunning(theirs.leader))
        return (
          `Raft group ${ours.group} has two leaders: this node follows "${ours.leader}", and node "${nodeId}" follows "${theirs.leader}". ` +
          'One of them was probably started from a disk image. Stop that side and move its data directories away.'
        );
    }
    return undefined;
  }

  #updateLeaderConflict(
    peer: NodeId,
    text: string | undefined,
    before: LeaderConflict | undefined,
  ): LeaderConflict | undefined {
    if (text === undefined) return undefined;
    const { runtime, logger, electionMs } = this.#options;
    const lastMs = runtime.monotonicMs();
    if (before?.text !== text || lastMs - before.lastMs > conflictExpiryMs)
      return { text, firstMs: lastMs, lastMs, error: undefined };
    if (before.error !== undefined || lastMs - before.firstMs <= electionMs()) return { ...before, lastMs };
    const error = new ActorError('ACTOR_NO_QUORUM', text, { outcome: 'none', details: { peer } });
    logger.error({ err: error }, 'detected two leaders in one Raft group');
    return { ...before, lastMs, error };
  }
}

type GroupReports = Pick<NodeReport, 'groups'>;

const findGroupReport = ({ groups }: GroupReports, number: number): GroupReport | undefined =>
  groups.find(({ group }) => group === number);

/** Pairs this node's report with the peer's report for each group that is open on both nodes. */
function pairReportsByGroup(
  own: GroupReports,
  peer: GroupReports,
): readonly (readonly [GroupReport, GroupReport])[] {
  return own.groups.flatMap((ours) => {
    const theirs = findGroupReport(peer, ours.group);
    return ours.term === undefined || theirs?.term === undefined ? [] : [[ours, theirs] as const];
  });
}

const disagreeOnTermOrLeader = (own: GroupReports, peer: GroupReports): boolean =>
  pairReportsByGroup(own, peer).some(
    ([ours, theirs]) => ours.term !== theirs.term || ours.leader !== theirs.leader,
  );

/**
 * Returns true if one Raft history can't explain that two reports name different leaders. A term has one leader,
 * and a sole voter is one node. In all other cases, one of the nodes may just have missed an election.
 */
function mustHaveSameLeader(ours: GroupReport, theirs: GroupReport): boolean {
  const hasSameSoleVoter =
    ours.voters.length === 1 && theirs.voters.length === 1 && ours.voters[0] === theirs.voters[0];
  return ours.term === theirs.term || hasSameSoleVoter;
}
