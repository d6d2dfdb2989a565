// Decides at startup which Raft member id this node uses. The id is stored on the node's disk, and no two
// running nodes may use the same id.
//
// If a disk is started under a different node id, either the disk was copied or the node was renamed. The
// node can't tell which, so it normally keeps its log but takes a new member id.
//
// The node must keep the stored id if a group has no quorum without it, for example if it is the only voter.
// That is dangerous if the disk is an old image, because the node could start a second, conflicting log. The
// node therefore asks its peers first. It gives up the id if a peer knows of later entries or already uses
// the id.
import type { NodeAddress, NodeId } from '@actor/core';
import { type ConsensusContext, pause } from '@actor/core/plugin';
import { type Configuration, isSoleVoter, isVoter } from '../core/configuration.ts';
import type { PeerId } from '../core/peer.ts';
import { voteResult } from '../core/quorum.ts';
import {
  compareLogs,
  divergedError,
  hasSameHistory,
  isPeerAhead,
  type LogMismatch,
  type LocalLogSummary,
} from '../members/log-comparison.ts';
import { type IdClaim, idClaimsByPriority } from '../members/node-report.ts';
import { parseMemberAddress } from '../members/member-address.ts';
import { PeerDialer } from './peer-dialer.ts';
import type { Disk } from './disk.ts';
import type { PeerReport, PeerReports } from './peer-reports.ts';

export interface MemberIdResolverOptions {
  readonly disk: Disk;
  readonly context: ConsensusContext;
  /** The configured addresses of other nodes. */
  readonly peers: readonly NodeAddress[];
}

/** A reason why this node can't keep the member id on its disk, found in a peer's status report. */
interface IdConflict {
  readonly kind: LogMismatch | 'in-use';
  readonly peer: NodeId;
  readonly group?: number;
}

const pollIntervalMs = 20;

export class MemberIdResolver {
  readonly #options: MemberIdResolverOptions;
  /** The id of the node that last used this disk, or undefined if that was this node. */
  readonly #previousOwner: NodeId | undefined;
  #idClaim: IdClaim;

  constructor(options: MemberIdResolverOptions) {
    const { disk, context } = options;
    this.#options = options;
    if (disk.identity.former?.nodeId === context.nodeId) disk.identity.revertToFormerIdentity();
    this.#previousOwner = findPreviousOwner(disk, context.nodeId);
    this.#idClaim = this.#previousOwner === undefined ? 'starting' : 'renamed';
    if (!this.#mustQueryPeers()) this.#assignId(this.#previousOwner === undefined);
  }

  get memberIdClaim(): IdClaim {
    return this.#idClaim;
  }

  /**
   * Decides which member id the disk keeps, after asking the peers if necessary. Takes at most
   * `leaderTimeoutMs`, and decides nothing if the signal aborts.
   * @throws {@link ActorError} ACTOR_STORAGE_FOREIGN if the log has diverged from the cluster's.
   */
  async resolveMemberId(reports: PeerReports, signal: AbortSignal): Promise<void> {
    if (this.#idClaim === 'running') return;
    const conflict = await this.#queryPeers(reports, signal);
    if (signal.aborted) return;
    if (conflict?.kind === 'diverged') throw divergedError(conflict.group ?? 0, conflict.peer);
    if (conflict !== undefined && this.#previousOwner === undefined) {
      const message =
        conflict.kind === 'behind'
          ? 'the disk lacks entries that this node has acknowledged, so the node rejoins as a new ' +
            'member; if the cluster has no other voter, call recover() on the node with the longest log'
          : 'another node is running with a copy of this disk, so this node joins as a new member';
      this.#options.context.logger.warn({ peer: conflict.peer, group: conflict.group }, message);
    }
    this.#assignId(conflict === undefined);
  }

  #mustQueryPeers(): boolean {
    const { groups, identity } = this.#options.disk;
    const { id } = identity;
    const isCritical = this.#previousOwner === undefined ? isSoleVoter : isNeededForQuorum;
    return groups.some(({ configuration }) => isCritical(configuration, id));
  }

  #assignId(keepsId: boolean): void {
    const { disk, context } = this.#options;
    const owner = this.#previousOwner;
    this.#idClaim = 'running';
    if (keepsId) return disk.identity.assignDiskToNode(context.nodeId);
    disk.identity.assignDiskWithNewMemberId(context.nodeId, owner);
    if (owner === undefined) return;
    const message =
      'the disk belonged to another node, so this node joins as a new member; if the node was ' +
      'renamed and finds no leader, start it under its old name';
    context.logger.warn({ owner }, message);
  }

  /**
   * Polls the peers' reports until every known address has responded, a report shows that this node can join
   * as a new member, or the timeout expires.
   */
  async #queryPeers(reports: PeerReports, signal: AbortSignal): Promise<IdConflict | undefined> {
    const { disk, context, peers } = this.#options;
    const { runtime, timing, logger } = context;
    const places = disk.groups.flatMap(({ configuration }) => Object.values(configuration.places));
    const members = places.map(parseMemberAddress).filter(({ nodeId }) => nodeId !== context.nodeId);
    const dialAbort = new AbortController();
    const dialer = new PeerDialer({
      context,
      peers: [...peers, ...members.map(({ address }) => address)],
      signal: dialAbort.signal,
      redialMs: timing.retryDelayMs,
    });
    const untilMs = runtime.monotonicMs() + timing.leaderTimeoutMs;
    let diverged: IdConflict | undefined;
    try {
      for (; !signal.aborted; await pause(runtime, pollIntervalMs, signal)) {
        dialer.dialDueAddresses(false);
        const conflicts = reports.allReports.flatMap(
          ([peer, report]) => this.#findConflict(peer, report) ?? [],
        );
        // If any peer's log has the same history as this one, this node can join as a new member, even if
        // other peers' logs seem to have diverged.
        const joinable = conflicts.find(({ kind }) => kind !== 'diverged');
        if (joinable !== undefined) return joinable;
        diverged ??= conflicts[0];
        if (dialer.haveAllResponded && reports.peersWithoutReport.length === 0) return diverged;
        if (runtime.monotonicMs() >= untilMs) break;
      }
    } finally {
      dialAbort.abort();
    }
    if (diverged !== undefined || signal.aborted) return diverged;
    const silentOwner = reports.peersWithoutReport.find((nodeId) => nodeId === this.#previousOwner);
    if (silentOwner !== undefined) return { kind: 'in-use', peer: silentOwner };
    logger.info({}, 'some peers did not respond, so this node continues with the configuration on its disk');
    return undefined;
  }

  #findConflict(peer: NodeId, report: PeerReport): IdConflict | undefined {
    const { groups, identity } = this.#options.disk;
    const logs = groups.map((group) => identity.summarizeLog(group.number, group));
    const isInUse = this.#peerHasIdPriority(peer, report);
    const mismatchOf = (log: LocalLogSummary): LogMismatch | undefined => {
      const { configuration, id } = log;
      if (isSoleVoter(configuration, id))
        return isInUse && !hasSameHistory(log, report) ? 'diverged' : compareLogs(log, report);
      // This disk belonged to another node, and its log says that the group has no quorum without the disk's
      // member id. This node would normally keep that id. But if the peer has committed entries that this log
      // lacks, the group has evidently continued without this disk. The log is then outdated, and the node
      // must take a new id.
      const isObsolete =
        this.#previousOwner !== undefined && isNeededForQuorum(configuration, id) && isPeerAhead(report, log);
      return isObsolete ? 'behind' : compareLogs(log, report);
    };
    for (const kind of ['diverged', 'behind'] as const) {
      const log = logs.find((one) => mismatchOf(one) === kind);
      if (log !== undefined) return { kind, peer, group: log.group };
    }
    return isInUse ? { kind: 'in-use', peer } : undefined;
  }

  /**
   * Returns whether the peer uses the same member id and has priority over this node. A running node has
   * priority over a starting one, and a node with its own disk over a renamed one.
   */
  #peerHasIdPriority(peer: NodeId, { id, claim }: PeerReport): boolean {
    const { disk, context } = this.#options;
    if (claim === undefined) return peer === this.#previousOwner;
    const claimDifference = idClaimsByPriority.indexOf(claim) - idClaimsByPriority.indexOf(this.#idClaim);
    return (
      id === disk.identity.id && (claimDifference > 0 || (claimDifference === 0 && peer < context.nodeId))
    );
  }
}

/** Returns whether the other voters have no quorum without this member. */
const isNeededForQuorum = (configuration: Configuration, id: PeerId): boolean =>
  isVoter(configuration, id) && voteResult(configuration, (voter) => voter !== id) !== 'won';

function findPreviousOwner({ identity, groups: [control] }: Disk, nodeId: NodeId): NodeId | undefined {
  if (identity.nodeId === nodeId) return undefined;
  // Find out which node used this disk last. A stored identity record may lack that node id or have an
  // outdated one. So also check which node the
  // membership configuration lists for this disk's member id.
  const place = control?.configuration.places[identity.id];
  const listed = place === undefined ? undefined : parseMemberAddress(place).nodeId;
  return listed === nodeId ? undefined : (identity.nodeId ?? listed);
}
