// SWIM membership with the Lifeguard extensions. This file applies alive, suspect, dead and left updates to
// the member table. The prober decides which member to ping and when.
//
// A death is final, so after a partition one side must restart, and it must not be the larger one. A roll call
// therefore precedes each verdict. A verdict without a majority is never gossiped. death-notices.ts decides
// whether the accused node obeys it.
import type { Member, MembershipEvent, NodeId } from '@actor/core';
import type { PeerIdentity } from '@actor/core/plugin';
import type { Post, Recipient } from '../message.ts';
import type { About, Alive, Rumour, Verdict } from '../rumour.ts';
import type { SwimSettings } from '../settings.ts';
import { DeathNotices } from './death-notices.ts';
import type { LocalHealth } from './local-health.ts';
import { MemberTable } from './member-table.ts';
import { isSame, type Names } from './names.ts';
import { ProbeOrder } from './probe-order.ts';
import { Prober } from './prober.ts';
import { Quarantine } from './quarantine.ts';
import { RollCall, rollCallMinMs, rollCallSequence, samplingMs } from './roll-call.ts';
import { Suspicions, type SuspicionTimeouts } from './suspicions.ts';

export interface SwimOptions extends About {
  readonly nodeId: NodeId;
  readonly incarnation: number;
  readonly settings: SwimSettings;
  /** Returns a random number in the range [0, 1). */
  readonly random: () => number;
  readonly names: Names;
  readonly awareness: LocalHealth;
  readonly outbox: Post;
  readonly emit: (event: MembershipEvent) => void;
}

/** The most deaths that a node reports to its side after a roll call without a majority. They fit in a packet. */
const sharedDeathsMax = 16;

export class Swim {
  readonly members: MemberTable;
  readonly peers: ProbeOrder;
  readonly prober: Prober;
  readonly deathNotices: DeathNotices;
  readonly #options: SwimOptions;
  readonly #selfRow: number;
  readonly #suspicions: Suspicions;
  readonly #quarantine: Quarantine;
  /** The incarnation of each node with an open transport connection. */
  readonly #connectedIncarnations = new Map<NodeId, number>();
  /** The dead members that this node declared dead without a majority. */
  readonly #minorityVerdicts = new Set<number>();
  #rollCall: RollCall | undefined;

  constructor(options: SwimOptions) {
    const { nodeId, incarnation, address, metadata, datagrams, settings, random, names } = options;
    this.#options = options;
    this.members = new MemberTable(names, settings.membersMax);
    const about = { address, metadata, datagrams };
    this.#selfRow = this.members.put(
      { kind: 'alive', nodeId, incarnation, version: 0, ...about },
      options.outbox.nowMs,
    );
    this.#suspicions = new Suspicions(nodeId);
    this.#quarantine = new Quarantine({ flapsMax: settings.flapsMax, windowMs: settings.flapWindowMs });
    this.peers = new ProbeOrder(random);
    const recipient = (row: number): Recipient => this.recipient(row);
    const failed = (row: number): void => this.#startOrConfirmSuspicion(row, nodeId);
    this.prober = new Prober({ ...options, peers: this.peers, recipient, failed });
    this.deathNotices = new DeathNotices({
      ...options,
      members: this.members,
      suspicions: this.#suspicions,
      minorityVerdicts: this.#minorityVerdicts,
      ownVersion: () => this.self.version,
      isLocallyUnhealthy: () => this.#isLocallyUnhealthy,
      createTombstoneUpdate: (row) => this.#createTombstoneUpdate(row),
      ping: (row) => this.#ping(row),
    });
  }

  /** This node's own `alive` message. */
  get self(): Alive {
    return this.members.alive(this.#selfRow);
  }

  get member(): Member {
    return this.members.member(this.#selfRow);
  }

  get dueMs(): number {
    const verdictMs = this.#rollCall?.dueMs ?? this.#nextRollCallMs;
    return Math.min(this.prober.dueMs, verdictMs, this.#quarantine.dueMs, this.deathNotices.dueMs);
  }

  advance(): void {
    const { nowMs } = this.#options.outbox;
    this.prober.advance(nowMs);
    this.#advanceRollCall();
    for (const row of this.#quarantine.release(nowMs)) {
      if (this.members.isLive(row) && !this.#suspicions.has(row)) this.#markAlive(row);
    }
    this.deathNotices.advanceDispute();
  }

  /**
   * Adopts the verdict of a node that found no majority, so that their side decides at one time. It adopts all
   * the deaths if it suspects all those members, and otherwise none.
   */
  adoptMinorityVerdict(rumours: readonly Rumour[]): void {
    const { members } = this;
    const dead = new Set<number>();
    for (const rumour of rumours) {
      if (rumour.kind !== 'suspect') return;
      const row = members.find(rumour.nodeId);
      if (row === undefined || !this.#suspicions.has(row)) return;
      if (rumour.incarnation !== members.incarnation(row) || rumour.version < members.version(row)) return;
      dead.add(row);
    }
    for (const row of dead) this.#declareDead(row, false);
  }

  /** Records the ack of a probe, or of a roll call's indirect ping. */
  recordAck(sequence: number): void {
    this.prober.ack(sequence);
    const row = this.#rollCall?.ackIndirect(sequence);
    if (row !== undefined) this.#suspicions.restartIfUnconfirmed(row, this.#options.outbox.nowMs);
  }

  /** Records a member's ack in a roll call or a dispute. */
  recordPresence({ nodeId }: PeerIdentity): void {
    const row = this.members.find(nodeId);
    if (row === undefined || row === this.#selfRow || !this.members.isLive(row)) return;
    // The member is running, so the fault may lie with a sole accuser.
    this.#suspicions.restartIfUnconfirmed(row, this.#options.outbox.nowMs);
    this.#rollCall?.ack(row, this.#options.outbox.nowMs);
    this.deathNotices.addSupporter(nodeId);
  }

  /**
   * Returns true if a message from this sender should be processed. If the sender's incarnation is dead, it
   * sends the sender a death notice and returns false.
   */
  acceptsSender(from: PeerIdentity, version: number): boolean {
    const row = this.members.find(from.nodeId);
    if (row === undefined || from.incarnation > this.members.incarnation(row)) return true;
    if (from.incarnation === this.members.incarnation(row) && this.members.isLive(row)) return true;
    this.deathNotices.send(from, version);
    return false;
  }

  /**
   * Applies a membership update. Returns a `dead` or `left` update to send back if the sender has missed that
   * the member is gone.
   */
  applyUpdate(rumour: Alive | Verdict, from: Recipient): Verdict | undefined {
    const { members } = this;
    const row = members.find(rumour.nodeId);
    if (row === this.#selfRow) {
      this.#applyUpdateAboutSelf(rumour, from);
      return undefined;
    }
    const known = row === undefined ? -1 : members.incarnation(row);
    if (row === undefined || rumour.incarnation > known) {
      if (rumour.kind === 'alive') this.#addMember(row, rumour);
      // A node that has just joined can't tell from which side of a partition the death of a stranger is reported.
      else if (rumour.kind === 'left' || (rumour.kind === 'dead' && row !== undefined))
        this.#addTombstone(row, rumour);
    } else if (rumour.incarnation < known || !members.isLive(row)) {
      if (rumour.kind === 'alive') this.deathNotices.maybeSend(rumour);
      const isMissed = rumour.incarnation === known && rumour.version <= members.version(row);
      const isTrusted = !this.#isLocallyUnhealthy && !this.#minorityVerdicts.has(row);
      if (isMissed && isTrusted && (rumour.kind === 'alive' || rumour.kind === 'suspect'))
        return this.#createTombstoneUpdate(row);
    } else if (rumour.kind === 'left') this.#markDeadOrLeft(row, rumour);
    else if (rumour.kind === 'alive') {
      if (rumour.version > members.version(row)) this.#applyAlive(row, rumour);
    } else if (rumour.version >= members.version(row)) {
      const isSuspected = this.#suspicions.has(row) && !this.#quarantine.isQuarantined(row);
      if (rumour.kind === 'dead' && isSuspected) this.#markDeadOrLeft(row, rumour);
      else this.#startOrConfirmSuspicion(row, rumour.by, rumour.kind === 'dead');
    }
    return undefined;
  }

  /** Records that a transport connection to a peer has opened or closed. */
  recordLinkChange({ nodeId, incarnation }: PeerIdentity, up: boolean): void {
    if (up) this.#connectedIncarnations.set(nodeId, incarnation);
    else if (this.#connectedIncarnations.get(nodeId) === incarnation)
      this.#connectedIncarnations.delete(nodeId);
    const row = this.members.find(nodeId);
    if (row === undefined) return;
    this.#applyStallTimeout(row);
    const isCurrent = this.members.isLive(row) && this.members.incarnation(row) === incarnation;
    if (up || !isCurrent || row === this.#selfRow) return;
    // A crashed process closes its connections, so probe the member now instead of waiting for its turn.
    this.peers.probeNext(row);
    this.#liftQuarantine(row);
  }

  /**
   * Returns the `suspect` update about a member, if it is suspected. The update is added to every message to
   * that member, so that the member can refute it.
   */
  getSuspectUpdates(nodeId: NodeId): readonly Verdict[] {
    const row = this.members.find(nodeId);
    return row !== undefined && this.#suspicions.has(row) ? [this.#createSuspectUpdate(row)] : [];
  }

  announceAlive(about: Partial<About>, version: number = this.self.version + 1): void {
    this.members.renew(this.#selfRow, { ...this.self, ...about, version });
    this.#options.outbox.tell(this.self);
  }

  /** Marks a member as left at an operator's request. The member can't refute this. */
  remove(nodeId: NodeId): void {
    const row = this.members.find(nodeId);
    if (row === undefined || row === this.#selfRow || !this.members.isLive(row)) return;
    this.#markDeadOrLeft(row, { ...this.#createSuspectUpdate(row), kind: 'left' });
  }

  /** Broadcasts that this node is leaving gracefully. */
  leave(): void {
    const { nodeId, outbox } = this.#options;
    const { incarnation, version } = this.self;
    outbox.tell({ kind: 'left', nodeId, incarnation, version, by: nodeId });
    this.members.setStatus(this.#selfRow, 'left', outbox.nowMs);
  }

  recipient(row: number): Recipient {
    const { members } = this;
    const { address } = members.about(row);
    return { nodeId: members.nodeId(row), incarnation: members.incarnation(row), address };
  }

  /** Returns the live members in the given digest buckets, grouped by bucket. */
  in(parts: readonly number[]): ReadonlyMap<number, readonly Alive[]> {
    const found = new Map(parts.map((part) => [part, [] as Alive[]]));
    for (const row of this.members.rows()) found.get(this.members.part(row))?.push(this.members.alive(row));
    return found;
  }

  #ping(row: number): void {
    this.#options.outbox.send(this.recipient(row), { kind: 'ping', sequence: rollCallSequence });
  }

  get #nextRollCallMs(): number {
    return this.#suspicions.dueMs - samplingMs(this.peers, this.#options.settings);
  }

  #advanceRollCall(): void {
    const { outbox, settings } = this.#options;
    if (this.#rollCall === undefined) {
      if (this.#nextRollCallMs > outbox.nowMs) return;
      const timeoutMs = Math.max(this.#suspicionMinMs * settings.suspicionMaxMultiplier, rollCallMinMs);
      const ping = (row: number): void => this.#ping(row);
      const pingThrough = (helper: number, row: number): number => this.prober.pingThrough(helper, row);
      const expired = (): readonly number[] => this.#suspicions.findExpiredRows(outbox.nowMs);
      const deadlineMs = outbox.nowMs + timeoutMs;
      const stallDeadlineMs = outbox.nowMs + settings.stallTimeoutMs;
      const isLinked = (row: number): boolean => this.#isLinked(row);
      this.#rollCall = new RollCall(
        { settings, peers: this.peers, deadlineMs, stallDeadlineMs, isLinked, ping, pingThrough, expired },
        outbox.nowMs,
      );
    }
    const result = this.#rollCall.advance(outbox.nowMs);
    if (result === undefined) return;
    this.#rollCall = undefined;
    const { dead, hasMajority } = result;
    for (const row of dead) this.#declareDead(row, hasMajority);
    if (hasMajority || dead.length === 0 || dead.length > sharedDeathsMax) return;
    const updates = dead.map((row) => this.#createSuspectUpdate(row));
    for (const peer of this.peers.pick(this.peers.count))
      outbox.send(this.recipient(peer), { kind: 'nack', sequence: rollCallSequence }, updates);
  }

  #declareDead(row: number, hasMajority: boolean): void {
    if (!hasMajority) this.#minorityVerdicts.add(row);
    this.#markSuspect(row);
    this.#markDeadOrLeft(row, { ...this.#createSuspectUpdate(row), kind: 'dead' });
  }

  #addMember(row: number | undefined, alive: Alive): void {
    const { members } = this;
    const { nodeId, incarnation, address } = alive;
    const { outbox, settings, emit } = this.#options;
    // Only one member can use an address. The higher incarnation keeps it until that member is declared dead.
    const holder = members.holder(address, nodeId);
    if (holder === this.#selfRow || (holder !== undefined && members.incarnation(holder) > incarnation))
      return;
    const isRejoin = row !== undefined && members.status(row) === 'dead';
    for (const replaced of [row, holder]) if (replaced !== undefined) this.#markReplaced(replaced);
    if (members.liveCount >= settings.membersMax) return;
    const newRow = members.put(alive, outbox.nowMs);
    this.#minorityVerdicts.delete(newRow);
    this.peers.add(newRow);
    emit({ kind: 'member-up', member: members.member(newRow) });
    if (isRejoin) this.#quarantine.recordRejoin(newRow, outbox.nowMs);
    if (this.#quarantine.isQuarantined(newRow)) this.#markSuspect(newRow);
    outbox.tell(alive);
  }

  /** Stores a tombstone for an unknown incarnation, so that stale updates can't revive it. */
  #addTombstone(row: number | undefined, verdict: Verdict): void {
    const { outbox } = this.#options;
    if (row !== undefined) this.#markReplaced(row);
    this.#minorityVerdicts.delete(this.members.put(verdict, outbox.nowMs));
    outbox.tell(verdict);
  }

  #markReplaced(row: number): void {
    if (!this.members.isLive(row)) return;
    this.#stopProbing(row);
    this.members.setStatus(row, 'dead', this.#options.outbox.nowMs);
    this.#options.emit({ kind: 'member-dead', member: this.members.member(row), reason: 'replaced' });
  }

  #applyAlive(row: number, alive: Alive): void {
    const { members } = this;
    const { metadata } = members.about(row);
    members.renew(row, alive);
    this.#options.outbox.tell(alive);
    if (this.#suspicions.has(row)) {
      this.#suspicions.end(row);
      this.#quarantine.recordFlap(row, this.#options.outbox.nowMs);
      if (!this.#quarantine.isQuarantined(row)) this.#markAlive(row);
    }
    if (JSON.stringify(metadata) === JSON.stringify(alive.metadata)) return;
    this.#options.emit({ kind: 'member-updated', member: members.member(row) });
  }

  #applyUpdateAboutSelf(rumour: Alive | Verdict, from: Recipient): void {
    const { incarnation } = this.#options;
    // Ignore the update if this node has left, because other members echo its departure back to it.
    if (!this.members.isLive(this.#selfRow)) return;
    if (rumour.incarnation > incarnation) {
      this.deathNotices.declareSelfDead(
        from.nodeId,
        rumour.incarnation,
        rumour.kind === 'alive' ? rumour.address : undefined,
      );
    } else if (rumour.incarnation < incarnation) {
      // The update is about an earlier incarnation, so it is ignored.
    } else if (rumour.kind === 'left') {
      this.deathNotices.declareSelfDead(rumour.by, incarnation);
    } else if (rumour.kind === 'alive') {
      // Each node increments its own version number. If a peer reports a higher version for this node, there
      // are two possible causes. With the same address, this process was rolled back, for example from a VM
      // image, so it must announce a still higher version. With a different address, a clone of this process
      // is running. Ignore that update, or the two processes would keep outbidding each other forever.
      if (rumour.version > this.self.version && isSame(rumour.address, this.self.address))
        this.#refuteUpdate(rumour, from);
    } else if (rumour.version >= this.self.version) {
      // Being suspected suggests that this node is slow, so worsen its local health.
      this.#options.awareness.adjust(1);
      this.#refuteUpdate(rumour, from);
    } else if (rumour.kind === 'suspect') {
      // The sender missed this node's earlier refutation, so resend it.
      this.#options.outbox.send(from, { kind: 'news' }, [this.self]);
    }
  }

  #refuteUpdate({ version }: Alive | Verdict, from: Recipient): void {
    this.announceAlive({}, version + 1);
    // Send the refutation to the accuser first.
    this.#options.outbox.send(from, { kind: 'news' });
  }

  /**
   * Lifts the quarantine of a member whose connection has closed. Quarantine protects a running member behind
   * a bad link. A closed connection suggests a crash instead, so the normal suspicion timeout applies.
   */
  #liftQuarantine(row: number): void {
    if (!this.#quarantine.clear(row)) return;
    if (!this.#suspicions.has(row)) return this.#markAlive(row);
    this.#suspicions.end(row);
    this.#startOrConfirmSuspicion(row, this.#options.nodeId);
  }

  #markAlive(row: number): void {
    this.members.setStatus(row, 'alive', this.#options.outbox.nowMs);
    this.#options.emit({ kind: 'member-reachable', member: this.members.member(row) });
  }

  #markSuspect(row: number): void {
    if (this.members.status(row) === 'suspect') return;
    this.members.setStatus(row, 'suspect', this.#options.outbox.nowMs);
    this.#options.emit({ kind: 'member-suspect', member: this.members.member(row) });
  }

  /**
   * Starts suspecting a member, or records that another node confirms an existing suspicion.
   * @param isVerdict - True if another node has already declared the member dead. The member then gets only
   * one protocol period to prove that it is alive.
   */
  #startOrConfirmSuspicion(row: number, by: NodeId, isVerdict = false): void {
    const { members } = this;
    const { nodeId, outbox } = this.#options;
    if (!members.isLive(row)) return;
    if (this.#suspicions.has(row)) {
      if (this.#suspicions.confirm(row, by)) outbox.tell(this.#createSuspectUpdate(row, by));
      return;
    }
    this.#suspicions.start(row, by, this.#suspicionTimeouts(row, isVerdict), outbox.nowMs);
    this.#applyStallTimeout(row);
    this.#markSuspect(row);
    outbox.tell(this.#createSuspectUpdate(row, by));
    if (by === nodeId || isVerdict) outbox.send(this.recipient(row), { kind: 'news' });
  }

  #suspicionTimeouts(row: number, isVerdict: boolean): SuspicionTimeouts {
    const { settings } = this.#options;
    const { liveCount } = this.members;
    const leadMs = settings.probeTimeoutMs;
    const fixedTimeout = (ms: number): SuspicionTimeouts => ({
      minMs: ms,
      maxMs: ms,
      confirmationsMax: 0,
      leadMs,
      bystanderDelayMs: 0,
    });
    // A quarantined member is removed only if it stays silent for the whole flap window.
    if (this.#quarantine.isQuarantined(row)) return fixedTimeout(settings.flapWindowMs);
    if (isVerdict) return fixedTimeout(settings.probeIntervalMs);
    const minMs = this.#suspicionMinMs;
    // Count the members that could confirm the suspicion, which excludes this node and the suspect.
    const others = liveCount - 2;
    const wanted = settings.suspicionConfirmations;
    const confirmationsMax = others < wanted ? 0 : wanted;
    // An accuser's verdict reaches every member within this time.
    const bystanderDelayMs = Math.log10(liveCount) * settings.probeIntervalMs;
    return {
      minMs,
      maxMs: minMs * settings.suspicionMaxMultiplier,
      confirmationsMax,
      leadMs,
      bystanderDelayMs,
    };
  }

  get #suspicionMinMs(): number {
    const { suspicionMultiplier, probeIntervalMs } = this.#options.settings;
    return suspicionMultiplier * Math.max(1, Math.log10(this.members.liveCount)) * probeIntervalMs;
  }

  #isLinked(row: number): boolean {
    return this.#connectedIncarnations.get(this.members.nodeId(row)) === this.members.incarnation(row);
  }

  #applyStallTimeout(row: number): void {
    this.#suspicions.extend(row, this.#isLinked(row) ? this.#options.settings.stallTimeoutMs : 0);
  }

  #markDeadOrLeft(row: number, verdict: Verdict): void {
    const { members } = this;
    this.#stopProbing(row);
    members.setStatus(row, verdict.kind === 'left' ? 'left' : 'dead', this.#options.outbox.nowMs);
    const member = members.member(row);
    if (member.status === 'left') this.#options.emit({ kind: 'member-left', member });
    else this.#options.emit({ kind: 'member-dead', member, reason: 'unreachable' });
    if (!this.#minorityVerdicts.has(row)) this.#options.outbox.tell(verdict);
  }

  #stopProbing(row: number): void {
    this.#suspicions.end(row);
    this.#rollCall?.forget(row);
    this.deathNotices.forget(row);
    this.prober.forget(row);
    this.peers.remove(row);
  }

  /**
   * True if this node misses many acks while still reaching some members. The fault is then probably its own,
   * so it doesn't tell other members that they are dead.
   */
  get #isLocallyUnhealthy(): boolean {
    const { awareness, settings } = this.#options;
    return awareness.score * 2 > settings.awarenessMax && this.#suspicions.count < this.peers.count;
  }

  #createTombstoneUpdate(row: number): Verdict {
    return { ...this.#createSuspectUpdate(row), kind: this.members.status(row) === 'left' ? 'left' : 'dead' };
  }

  #createSuspectUpdate(row: number, by: NodeId = this.#options.nodeId): Verdict {
    const { members } = this;
    const [nodeId, incarnation, version] = [
      members.nodeId(row),
      members.incarnation(row),
      members.version(row),
    ];
    return { kind: 'suspect', nodeId, incarnation, version, by };
  }
}
