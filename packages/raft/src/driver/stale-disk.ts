// Detects at runtime that this node's disk was restored from an older image. Such a disk has lost votes and
// entries that other nodes rely on, which can be detected only by comparing it with what those nodes know.
//
// If the log is merely behind, the node keeps it and continues under a new member id, which then takes over
// the old member's vote. If the log has diverged, because a group's only voter wrote new entries on the
// restored disk, the node stops.
import type { NodeId } from '@actor/core';
import type { PluginContext } from '@actor/core/plugin';
import { isSoleVoter } from '../core/configuration.ts';
import { isLeaders, type Message } from '../core/message.ts';
import { nobody, type PeerId } from '../core/peer.ts';
import { compareLogs, divergedError } from '../members/log-comparison.ts';
import type { Watermark } from '../members/watermarks.ts';
import type { Disk } from './disk.ts';
import type { Group } from './group.ts';
import type { MessageTransport } from './message-transport.ts';
import type { Members } from './members.ts';
import type { PeerReport } from './peer-reports.ts';
import { controlGroup } from './replica.ts';

export interface StaleDiskDetectorOptions {
  readonly disk: Disk;
  readonly transport: MessageTransport;
  readonly context: Pick<PluginContext, 'nodeId' | 'runtime' | 'logger'>;
  readonly groups: ReadonlyMap<number, { readonly group: Group; readonly members: Members }>;
  readonly schedule: (group: Group) => void;
  /**
   * Sends watermarks (the log positions that the voters have acknowledged to this leader) to all other nodes.
   */
  readonly onWatermarks: (watermarks: readonly Watermark[]) => void;
  /** Stops the node. */
  readonly onFailure: (error: unknown) => void;
}

/**
 * The interval at which a leader tells its peers how much of the log each voter has acknowledged. If a voter
 * later starts with a shorter log than that, its disk must have been restored from an old image. This check
 * misses an image that was taken after the leader's last update.
 */
const watermarkIntervalMs = 60_000;
/**
 * How long a renamed node waits for the application to open all Raft groups on its disk. The node remembers
 * its previous node id and member id until it has rejoined every group. After this time, it disregards the
 * groups that are still not open.
 */
const unopenedGroupsWaitMs = 60_000;

export class StaleDiskDetector {
  readonly #options: StaleDiskDetectorOptions;
  readonly #startedMs: number;
  #watermarksSharedAtMs: number;
  #isReplacingMemberId = false;

  constructor(options: StaleDiskDetectorOptions) {
    this.#options = options;
    this.#startedMs = this.#watermarksSharedAtMs = options.context.runtime.monotonicMs();
    this.#useMemberId(options.disk.identity.id);
  }

  tick(): void {
    const { disk, context } = this.#options;
    if (disk.identity.former !== undefined && this.#hasJoinedAllGroups()) disk.identity.dropFormerIdentity();
    if (context.runtime.monotonicMs() - this.#watermarksSharedAtMs >= watermarkIntervalMs)
      this.shareWatermarks();
  }

  /** Called when a group has been opened, before it campaigns. */
  onGroupOpened(group: Group): void {
    const { disk } = this.#options;
    const { core, number } = group;
    this.#checkWatermarks(disk.identity.watermarks);
    this.trackSoleVoter(group);
    // If this node is the group's only voter, record this start under a random id. Should a copy of the disk
    // be started too, the id tells the entries of the two processes apart. A disk that was empty at startup
    // needs no record, because it can't be a copy.
    if (disk.groups.length > 0 && isSoleVoter(core.configuration, core.id))
      disk.identity.recordSoleVoterStart(number, core.lastIndex);
  }

  /**
   * Records in the identity whether this node is the group's only voter, and since which log index. Called
   * each time before the group is processed.
   */
  trackSoleVoter({ core, number }: Group): void {
    const now = isSoleVoter(core.configuration, core.id)
      ? { index: core.lastIndex, term: core.term }
      : undefined;
    this.#options.disk.identity.setSoleVoter(number, now);
  }

  /**
   * Shares the voters' acknowledged log positions with the peers, because the next leader would not know them
   * otherwise.
   */
  shareWatermarks(): void {
    const { context, disk, groups, onWatermarks } = this.#options;
    this.#watermarksSharedAtMs = context.runtime.monotonicMs();
    // An in-memory log can't be restored from a disk image.
    if (!disk.log.durable) return;
    const ledGroups = [...groups.values()].filter(({ group }) => group.core.role === 'leader');
    onWatermarks(ledGroups.flatMap(({ members }) => members.changes.watermarks));
  }

  /**
   * Checks an incoming message for signs that this node's disk is outdated or has diverged. Returns false if
   * the message must be dropped.
   */
  checkMessage(group: Group, message: Message, from: NodeId): boolean {
    const { core } = group;
    if (this.#isReplacingMemberId) return false;
    if (!isLeaders(message) && message.kind !== 'request-vote') return true;
    // If this node is the group's only voter, any other leader or candidate must be running a copy of this
    // disk. Ignore it, so that the two logs are not mixed.
    if (isSoleVoter(core.configuration, core.id) && isSoleVoter(core.committedConfiguration, core.id))
      return false;
    if (message.kind === 'append-entries' && message.term >= core.term) {
      const committed = message.prevIndex <= core.commitIndex ? core.entryAt(message.prevIndex) : undefined;
      if (committed === undefined || committed.term === message.prevTerm) return true;
      this.#options.onFailure(divergedError(group.number, from));
      return false;
    }
    // The leader never sends a commit index above what this member has acknowledged. If this log ends before
    // that index, the disk has lost entries.
    if (message.kind === 'heartbeat' && message.commit > 0)
      this.#checkLogReachesWatermark(group, { term: message.term, index: message.commit });
    return !this.#isReplacingMemberId;
  }

  /**
   * Compares a peer's status report with the logs of the open groups, to detect that this node's disk is
   * outdated.
   */
  checkPeerReport(peer: NodeId, report: PeerReport): void {
    const { disk, groups, context } = this.#options;
    for (const { group } of groups.values()) {
      const { core, number } = group;
      const theirs = report.groups.find((one) => one.group === number);
      const isLeader = theirs?.leader === peer;
      if (isLeader && report.id === core.leader && core.role !== 'leader')
        disk.identity.copySoleVoterRuns(number, report.runs);
      // Skip the log comparison if another node acts as leader under this node's member id. That node, which
      // is the peer or the peer's leader, runs from a copy of the same disk. Neither node can tell which disk
      // is the original, so both keep running and report the conflict as a health problem.
      const hasRivalLeader =
        theirs?.voters.length === 1 && theirs.voters[0] === core.id && theirs.leader !== context.nodeId;
      if (report.id === core.id || (hasRivalLeader && theirs.leader !== undefined)) continue;
      if (compareLogs(disk.identity.summarizeLog(number, core), report) !== undefined)
        this.#onStaleLog(group, peer);
    }
    this.#checkWatermarks(report.watermarks);
  }

  #checkWatermarks(watermarks: readonly Watermark[]): void {
    for (const mark of watermarks) {
      const group = this.#options.groups.get(mark.group)?.group;
      if (group?.core.id === mark.id) this.#checkLogReachesWatermark(group, mark);
    }
  }

  #checkLogReachesWatermark(group: Group, { term, index }: Pick<Watermark, 'term' | 'index'>): void {
    if (group.core.term < term || group.core.lastIndex < index) this.#onStaleLog(group, undefined);
  }

  #onStaleLog({ core, number }: Group, peer: NodeId | undefined): void {
    const { context, onFailure } = this.#options;
    if (this.#isReplacingMemberId) return;
    // A node with an outdated disk normally rejoins as a new member. That is impossible if its log lists it
    // as the group's only voter. It has then already elected itself and appended entries to the outdated log.
    // Those entries conflict with the cluster's log, so the node must stop.
    if (isSoleVoter(core.configuration, core.id)) return onFailure(divergedError(number, peer));
    const message =
      'the disk lacks entries that this node has acknowledged, so the node rejoins as a new member';
    context.logger.warn({ group: number, peer, has: { term: core.term, index: core.lastIndex } }, message);
    void this.#replaceMemberId();
  }

  /** Returns whether this node has finished joining every group on its disk under its new member id. */
  #hasJoinedAllGroups(): boolean {
    const { disk, groups, context } = this.#options;
    const isWaiting = context.runtime.monotonicMs() - this.#startedMs < unopenedGroupsWaitMs;
    if (isWaiting && disk.groups.some(({ number }) => !groups.has(number))) return false;
    return groups.has(controlGroup) && [...groups.values()].every(({ members }) => members.isSettled);
  }

  async #replaceMemberId(): Promise<void> {
    const { disk, transport, groups, schedule } = this.#options;
    this.#isReplacingMemberId = true;
    transport.setOwnId(nobody);
    // If the node stops before the new id is durable, this promise never resolves and the rest of the method
    // is skipped.
    const id = await disk.identity.replaceMemberId();
    for (const { group } of groups.values()) {
      group.core.rename(id);
      schedule(group);
    }
    this.#useMemberId(id);
    this.#isReplacingMemberId = false;
  }

  #useMemberId(id: PeerId): void {
    const { transport, context } = this.#options;
    transport.setOwnId(id);
    transport.registerMember(id, context.nodeId);
  }
}
