// The full-mesh heartbeat protocol, as a state machine without I/O: it takes ticks and messages, and returns
// effects. Each member sends every other member a heartbeat, which lists the nodes whose heartbeats the
// sender receives. A member whose heartbeats reach no node becomes a suspect, and is declared dead unless it
// refutes the suspicion in time.
//
// A death is final, so after a partition one side must restart, and it must not be the larger one. A node
// without a majority therefore declares all its suspects dead together. Its table then shows its whole side,
// and a node on a larger side adopts none of its verdicts and makes that side restart.

import {
  formatAddress,
  type Member,
  type MembershipEvent,
  type Metadata,
  type NodeAddress,
  type NodeId,
} from '@actor/core';
import type { PeerIdentity } from '@actor/core/plugin';
import { LivenessTracker, type LivenessOptions } from './liveness-tracker.ts';
import { isDeadOrLeft, MemberTable, type MemberTableOptions } from './member-table.ts';
import type { HeartbeatMessage, JoinMessage, MembershipMessage } from './messages.ts';
import { MembershipSender, type SendEffect } from './membership-sender.ts';
import { Suspicions, type SuspicionOptions } from './suspicions.ts';

export interface HeartbeatSettings extends LivenessOptions, MemberTableOptions, SuspicionOptions {}

export type HeartbeatEffect =
  | SendEffect
  | { readonly kind: 'event'; readonly event: MembershipEvent }
  | { readonly kind: 'admitted'; readonly by: NodeId }
  /** Every member has acknowledged that this node has left. */
  | { readonly kind: 'departed' };

const ticksPerInterval = 4;

export class HeartbeatProtocol {
  readonly members: MemberTable;
  /**
   * The protocol settings. The liveness tracker, the suspicion timers and the sender share this object, so
   * they see changed timeouts immediately.
   */
  readonly #settings: HeartbeatSettings;
  readonly #liveness: LivenessTracker;
  readonly #suspicions: Suspicions;
  readonly #sender: MembershipSender;
  readonly #unacknowledgedLeavePeers = new Set<NodeId>();
  /** When each node on the losing side of a partition was first heard from, keyed by its tombstone. */
  readonly #losersHeardAtMs = new WeakMap<Member, number>();
  readonly #toldLosers = new WeakSet<Member>();
  /** The live members that have declared this incarnation dead or replaced. */
  readonly #accusers = new Set<NodeId>();
  #effects: HeartbeatEffect[] = [];
  #phase: 'member' | 'leaving' | 'over' = 'member';
  /**
   * The time at which the next tick is due. If the tick is late, the delay shows how long this node was
   * paused.
   */
  #tickDueMs: number;
  #heartbeatDueMs: number;

  constructor(self: Member, settings: HeartbeatSettings, nowMs: number) {
    this.members = new MemberTable(self, settings);
    this.#settings = { ...settings };
    this.#liveness = new LivenessTracker(this.#settings);
    this.#suspicions = new Suspicions(this.#settings);
    this.#sender = new MembershipSender({
      members: this.members,
      liveness: this.#liveness,
      settings: this.#settings,
      emit: (effect) => this.#effects.push(effect),
    });
    this.#tickDueMs = nowMs;
    this.#heartbeatDueMs = nowMs + settings.intervalMs;
  }

  /**
   * The tick interval. It is a fraction of the heartbeat interval, so that a silent peer is detected
   * promptly.
   */
  get tickMs(): number {
    return this.#settings.intervalMs / ticksPerInterval;
  }

  /**
   * Applies new settings. If the interval changed, heartbeats are due immediately, to announce the new
   * interval to the peers.
   */
  updateSettings(settings: HeartbeatSettings, nowMs: number): void {
    if (settings.intervalMs !== this.#settings.intervalMs) {
      this.#tickDueMs = Math.min(this.#tickDueMs, nowMs);
      this.#heartbeatDueMs = nowMs;
    }
    Object.assign(this.#settings, settings);
  }

  /**
   * Sends the heartbeats that are due. Call it every
   * `tickMs`, then process pending messages, then call `detectFailures`.
   */
  tick(nowMs: number): readonly HeartbeatEffect[] {
    const lateMs = nowMs - this.#tickDueMs;
    if (lateMs > this.tickMs / 4) {
      this.#liveness.discountPause(lateMs);
      this.#suspicions.discountPause(lateMs);
    }
    this.#tickDueMs = nowMs + this.tickMs;
    // Schedule by the clock instead of counting ticks: a busy node's ticks are late, and that must not delay
    // its heartbeats further.
    if (nowMs < this.#heartbeatDueMs) return [];
    this.#heartbeatDueMs = Math.max(this.#heartbeatDueMs, nowMs - this.tickMs) + this.#settings.intervalMs;
    if (this.#phase === 'leaving') this.#sendLeave();
    if (this.#phase === 'member') {
      for (const member of this.members.otherLiveMembers()) this.#sender.sendHeartbeat(member, nowMs);
    }
    return this.#drainEffects();
  }

  detectFailures(nowMs: number): readonly HeartbeatEffect[] {
    if (this.#phase !== 'member') return [];
    const witnesses = this.members
      .otherLiveMembers()
      .flatMap((member) => (member.status === 'alive' ? [member.nodeId] : []));
    for (const member of this.members.otherLiveMembers()) {
      if (this.#liveness.isAlive(member.nodeId, witnesses, nowMs)) this.#clearSuspicion(member.nodeId);
      else if (member.status === 'alive') this.#startSuspicion(member.nodeId, nowMs);
    }
    const live = this.members.liveMembers();
    const suspects = live.filter((member) => member.status === 'suspect');
    const overdue = suspects.filter((member) => this.#suspicions.isOverdue(member, nowMs));
    const hasMajority = suspects.length * 2 < live.length;
    if (overdue.length > 0 && (hasMajority || overdue.length === suspects.length)) {
      for (const member of overdue) this.#mergeRecord({ ...member, status: 'dead' }, nowMs);
      this.#sender.broadcast(nowMs);
    }
    return this.#drainEffects();
  }

  receive(nowMs: number, from: PeerIdentity, message: MembershipMessage): readonly HeartbeatEffect[] {
    if (this.#phase === 'over') return [];
    const known = this.members.get(from.nodeId);
    if (known === this.members.self) return this.#receiveFromSameNodeId(from, message, nowMs);
    if (message.type === 'leave') this.#receiveLeave(from, message.isAcknowledgement, nowMs);
    else if (this.#phase === 'member') this.#receiveTable(known, from, message, nowMs);
    return this.#drainEffects();
  }

  /** Records that the link to a peer went up or down. */
  recordLinkChange(peer: PeerIdentity, up: boolean): void {
    this.#suspicions.recordLinkChange(peer, up);
  }

  /** Sends a join request to a node that accepted a connection. */
  requestJoin(nowMs: number, peer: PeerIdentity): readonly HeartbeatEffect[] {
    if (this.#phase === 'member') this.#sender.sendJoin(peer, 'request', nowMs);
    return this.#drainEffects();
  }

  leave(): readonly HeartbeatEffect[] {
    if (this.#phase !== 'member') return [];
    this.#phase = 'leaving';
    for (const member of this.members.otherLiveMembers()) this.#unacknowledgedLeavePeers.add(member.nodeId);
    this.members.setSelf({ ...this.members.self, status: 'left' });
    this.#sendLeave();
    return this.#drainEffects();
  }

  setMetadata(nowMs: number, metadata: Metadata): readonly HeartbeatEffect[] {
    this.#raiseOwnRecordVersion(this.members.self.version + 1, metadata);
    if (this.#phase === 'member') this.#sender.broadcast(nowMs);
    return this.#drainEffects();
  }

  #receiveTable(
    known: Member | undefined,
    from: PeerIdentity,
    message: HeartbeatMessage | JoinMessage,
    nowMs: number,
  ): void {
    if (this.members.isLive(from)) {
      // A death is final, so a message that an accuser sent before its verdict is no sign of life.
      if (this.members.isEndedIn(message.members)) {
        this.#accusers.add(from.nodeId);
        this.#suspicions.recordAccusation(from.nodeId, nowMs);
      } else if (this.#accusers.has(from.nodeId)) return;
    }
    const isReplaced = known !== undefined && from.incarnation < known.incarnation;
    const isEnded = isReplaced || (known?.incarnation === from.incarnation && isDeadOrLeft(known));
    const isLosing = this.members.isFromLosingSide(message.members, from.nodeId);
    // A member's losing table is no sign of life, so the member times out and is then treated like the rest.
    if (
      isLosing &&
      !isReplaced &&
      !this.members.isLive(from) &&
      this.members.isDeclaredDeadIn(message.members)
    )
      this.#restartLosingSide(from, message.members, nowMs);
    else if (isEnded) this.#receiveFromDeadPeer(known, from, message, nowMs);
    else if (!isLosing) this.#receiveFromLivePeer(from, message, nowMs);
  }

  #receiveFromLivePeer(from: PeerIdentity, message: HeartbeatMessage | JoinMessage, nowMs: number): void {
    const wasMember = this.members.isLive(from);
    const isHealthy = message.heard.length > 0;
    this.#liveness.recordArrival(from.nodeId, isHealthy, nowMs);
    if (isHealthy) this.#clearSuspicion(from.nodeId);
    const isTrusted =
      this.#canSenderHearThisNode(message) && this.members.get(from.nodeId)?.status !== 'suspect';
    this.#mergeTable(message.members, from, isTrusted, nowMs);
    if (this.#phase !== 'member') return;
    if (message.type === 'heartbeat') {
      this.#liveness.recordHeartbeat(from.nodeId, message.intervalMs, message.heard, nowMs);
      if (this.members.isLive(from)) this.#sender.recordDigest(from.nodeId, message.digest);
      else this.#sender.replyToNonMember(from, message, nowMs);
      return;
    }
    if (message.phase === 'accepted') this.#effects.push({ kind: 'admitted', by: from.nodeId });
    if (message.phase !== 'request') return;
    this.#liveness.recordArrival(from.nodeId, true, nowMs);
    this.#sender.sendJoin(from, this.members.isLive(from) ? 'accepted' : 'refused', nowMs);
    if (!wasMember && this.members.isLive(from)) this.#sender.broadcast(nowMs);
  }

  /**
   * Declares dead a node whose table comes from the losing side of a partition. The nodes of that side are told
   * together, once all have been heard from or the sender has waited for `stallTimeoutMs`. If they restarted
   * one by one, a node could rejoin the others and adopt their verdicts again.
   */
  #restartLosingSide(from: PeerIdentity, records: readonly Member[], nowMs: number): void {
    const record = records.find((each) => each.nodeId === from.nodeId);
    if (record !== undefined) this.#mergeRecord({ ...record, status: 'dead' }, nowMs);
    const tombstone = this.members.get(from.nodeId);
    if (tombstone === undefined) return;
    const heardAtMs = this.#losersHeardAtMs.get(tombstone) ?? nowMs;
    this.#losersHeardAtMs.set(tombstone, heardAtMs);
    const side = this.members.unreachableAmong(records);
    const unheard = side.filter((member) => !this.#losersHeardAtMs.has(member));
    // A table that lists a node that was already told is out of date: that node's successor is missing.
    const isComplete = unheard.length === 0 && !side.some((member) => this.#toldLosers.has(member));
    const isDue = isComplete || nowMs - heardAtMs >= this.#settings.stallTimeoutMs;
    for (const member of isDue ? side : unheard) {
      // A node accepts its death only from a node that reports hearing it. Otherwise it just replies.
      if (isDue && isDeadOrLeft(member)) {
        this.#liveness.recordArrival(member.nodeId, true, nowMs);
        this.#toldLosers.add(member);
      }
      this.#sender.sendTable(member, nowMs);
    }
  }

  /** Handles a message from another process with this node's id. The higher incarnation survives. */
  #receiveFromSameNodeId(
    from: PeerIdentity,
    message: MembershipMessage,
    nowMs: number,
  ): readonly HeartbeatEffect[] {
    const { incarnation } = this.members.self;
    if (from.incarnation > incarnation) this.#declareSelfDead(from.nodeId, from.incarnation, from.address);
    else if (from.incarnation < incarnation && message.type !== 'leave')
      this.#sender.replyToNonMember(from, message, nowMs);
    return this.#drainEffects();
  }

  /**
   * Handles a message from an incarnation that this node considers dead. Normally this node replies that the
   * sender is dead. The exception is a healed partition in which each side has declared the other dead. One
   * side must then restart, and if that is this node's side, this node declares itself dead instead.
   */
  #receiveFromDeadPeer(
    known: Member,
    from: PeerIdentity,
    message: HeartbeatMessage | JoinMessage,
    nowMs: number,
  ): void {
    this.#liveness.recordArrival(from.nodeId, true, nowMs);
    if (from.incarnation === known.incarnation) {
      if (known.status === 'left') return;
      if (
        this.members.isDeclaredDeadIn(message.members) &&
        this.#canSenderHearThisNode(message) &&
        this.members.mustRestartAfterPartition(message.members, from.nodeId)
      ) {
        this.#declareSelfDead(from.nodeId, this.members.self.incarnation);
        return;
      }
    }
    this.#sender.replyToNonMember(from, message, nowMs);
  }

  #receiveLeave(from: PeerIdentity, isAcknowledgement: boolean, nowMs: number): void {
    if (isAcknowledgement) {
      this.#unacknowledgedLeavePeers.delete(from.nodeId);
      this.#finishLeaveIfAcknowledged();
      return;
    }
    const member = this.members.get(from.nodeId);
    if (member?.incarnation === from.incarnation) this.#mergeRecord({ ...member, status: 'left' }, nowMs);
    this.#sender.acknowledgeLeave(from);
  }

  #mergeTable(records: readonly Member[], from: PeerIdentity, isTrusted: boolean, nowMs: number): void {
    for (const record of this.members.recordsToMerge(records)) {
      if (this.#phase === 'over') return;
      if (record.nodeId === this.members.self.nodeId) this.#mergeSelf(record, from, isTrusted, nowMs);
      else if (isTrusted || !isDeadOrLeft(record)) this.#mergeRecord(record, nowMs);
    }
  }

  #mergeSelf(record: Member, from: PeerIdentity, isTrusted: boolean, nowMs: number): void {
    const { self } = this.members;
    if (record.incarnation > self.incarnation) {
      this.#declareSelfDead(
        from.nodeId,
        record.incarnation,
        isDeadOrLeft(record) ? undefined : record.address,
      );
    } else if (record.incarnation === self.incarnation) {
      if (isDeadOrLeft(record)) {
        if (isTrusted) this.#declareSelfDead(from.nodeId, self.incarnation);
      } else if (needsRefutation(record, self)) {
        this.#raiseOwnRecordVersion(record.version + 1, self.metadata);
        this.#sender.broadcast(nowMs);
      }
    }
  }

  #mergeRecord(record: Member, nowMs: number): void {
    const before = this.members.get(record.nodeId);
    for (const event of this.members.merge(record)) this.#emitEvent(event, nowMs);
    const after = this.members.get(record.nodeId);
    if (before?.incarnation !== after?.incarnation || before?.version === after?.version) return;
    // Only the member itself raises its version, so a higher version proves that it was alive.
    this.#liveness.recordRefutation(record.nodeId, nowMs);
    this.#clearSuspicion(record.nodeId);
  }

  #startSuspicion(nodeId: NodeId, nowMs: number): void {
    this.#suspicions.start(nodeId, nowMs);
    this.#emitEvent(this.members.markSuspect(nodeId), nowMs);
    // Notify the suspect immediately, so that it has time to refute the suspicion.
    const suspect = this.members.get(nodeId);
    if (suspect !== undefined) this.#sender.sendHeartbeat(suspect, nowMs);
  }

  #clearSuspicion(nodeId: NodeId): void {
    this.#suspicions.clear(nodeId);
    const event = this.members.clearSuspicion(nodeId);
    if (event !== undefined) this.#effects.push({ kind: 'event', event });
  }

  #emitEvent(event: MembershipEvent | undefined, nowMs: number): void {
    if (event === undefined) return;
    this.#effects.push({ kind: 'event', event });
    if (event.kind === 'member-up') this.#liveness.add(event.member.nodeId, nowMs);
    if (event.kind !== 'member-dead' && event.kind !== 'member-left') return;
    const { nodeId } = event.member;
    this.#liveness.remove(nodeId);
    this.#sender.forgetPeer(nodeId);
    this.#suspicions.clear(nodeId);
    this.#accusers.delete(nodeId);
    this.#unacknowledgedLeavePeers.delete(nodeId);
    this.#finishLeaveIfAcknowledged();
  }

  /**
   * Ends this incarnation and emits `declared-dead`. If a newer incarnation of this node runs at another
   * address, the event names that address, so that this process doesn't rejoin and compete for the node id.
   */
  #declareSelfDead(by: NodeId, incarnation: number, successorAddress?: NodeAddress): void {
    this.#phase = 'over';
    const isElsewhere =
      successorAddress !== undefined &&
      formatAddress(successorAddress) !== formatAddress(this.members.self.address);
    const event = { kind: 'declared-dead' as const, by, incarnation };
    this.#effects.push({
      kind: 'event',
      event: isElsewhere ? { ...event, successor: successorAddress } : event,
    });
  }

  #raiseOwnRecordVersion(version: number, metadata: Metadata): void {
    this.members.setSelf({ ...this.members.self, version, metadata });
  }

  #canSenderHearThisNode(message: HeartbeatMessage | JoinMessage): boolean {
    return message.heard.includes(this.members.self.nodeId);
  }

  #sendLeave(): void {
    for (const member of this.members.otherLiveMembers()) {
      if (this.#unacknowledgedLeavePeers.has(member.nodeId)) this.#sender.sendLeave(member);
    }
    this.#finishLeaveIfAcknowledged();
  }

  #finishLeaveIfAcknowledged(): void {
    if (this.#phase !== 'leaving' || this.#unacknowledgedLeavePeers.size > 0) return;
    this.#phase = 'over';
    this.#effects.push({ kind: 'departed' });
  }

  #drainEffects(): readonly HeartbeatEffect[] {
    const effects = this.#effects;
    this.#effects = [];
    return effects;
  }
}

/**
 * Returns true if this node must raise its own version number, so that its member record overrides the record
 * that a peer has of it. That is necessary in two cases:
 *
 * - The peer's record marks this node as a suspect.
 * - The peer's record has a higher version than this node's own, as happens after the machine was restored
 *   from an image.
 *
 * A higher version with another address is not overridden. It describes a clone of this process, and the two
 * processes would override each other forever.
 */
function needsRefutation(record: Member, self: Member): boolean {
  if (record.status === 'suspect' && record.version >= self.version) return true;
  return record.version > self.version && formatAddress(record.address) === formatAddress(self.address);
}
