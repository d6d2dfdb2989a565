// A death notice tells a running member that its incarnation was declared dead. This file sends such notices, and
// decides whether this node obeys one. It obeys a verdict without a majority only if its own side is smaller.
import type { MembershipEvent, NodeAddress, NodeId } from '@actor/core';
import type { PeerIdentity } from '@actor/core/plugin';
import type { Accusation, Message, Post, Recipient } from '../message.ts';
import type { About, Alive, Verdict } from '../rumour.ts';
import type { SwimSettings } from '../settings.ts';
import { Dispute } from './dispute.ts';
import type { MemberTable } from './member-table.ts';
import { isSame } from './names.ts';
import type { Suspicions } from './suspicions.ts';

export interface DeathNoticesOptions extends Pick<About, 'address'> {
  readonly nodeId: NodeId;
  readonly incarnation: number;
  readonly settings: SwimSettings;
  readonly random: () => number;
  readonly outbox: Post;
  readonly emit: (event: MembershipEvent) => void;
  readonly members: MemberTable;
  readonly suspicions: Pick<Suspicions, 'count'>;
  /** The rows of the members that this node declared dead without a majority. */
  readonly minorityVerdicts: ReadonlySet<number>;
  readonly ownVersion: () => number;
  readonly isLocallyUnhealthy: () => boolean;
  readonly createTombstoneUpdate: (row: number) => Verdict;
  readonly ping: (row: number) => void;
}

/**
 * The average number of nodes that tell a running member that it has been declared dead. Every node hears the
 * member's gossip, but only a random few reply, so that the member is not flooded.
 */
const deathNoticeSenderCount = 8;

export class DeathNotices {
  readonly #options: DeathNoticesOptions;
  /**
   * The last notice to each member, oldest first. Without a rate limit, two nodes that consider each other dead
   * would answer each other's notices forever.
   */
  readonly #lastSent = new Map<NodeId, { readonly atMs: number; readonly version: number }>();
  #dispute: Dispute | undefined;

  constructor(options: DeathNoticesOptions) {
    this.#options = options;
  }

  /** The time at which `advanceDispute` has work to do. */
  get dueMs(): number {
    return this.#dispute?.dueMs ?? Infinity;
  }

  /** Handles a notice that another node considers this incarnation dead. */
  receive(by: PeerIdentity, accusation: Accusation, { version, rumours }: Message): void {
    const { nodeId, incarnation, members, suspicions, outbox, settings, ping } = this.#options;
    if (accusation.incarnation < incarnation) return;
    if (accusation.incarnation > incarnation) {
      return this.declareSelfDead(by.nodeId, accusation.incarnation, accusation.successor);
    }
    // The sender reports this incarnation as alive, so the notice was meant for an earlier incarnation of
    // this node.
    if (accusation.successor !== undefined) return;
    // The accuser knows only an older version of this node, so send it the current one.
    if (accusation.version < this.#options.ownVersion()) return outbox.send(by, { kind: 'news' });
    const row = members.find(by.nodeId);
    const isMutual = row !== undefined && members.incarnation(row) === by.incarnation && !members.isLive(row);
    const hasMajority = rumours.some(
      (each) =>
        (each.kind === 'dead' || each.kind === 'left') &&
        each.nodeId === nodeId &&
        each.incarnation === incarnation,
    );
    const hasLostContact = isMutual || suspicions.count > 0;
    const hasOwnMajority = isMutual && !this.#options.minorityVerdicts.has(row);
    const holder = hasMajority ? 'accuser' : 'accused';
    const majorityHolder = isMutual && hasMajority !== hasOwnMajority ? holder : undefined;
    const parties = { accused: nodeId, accuser: by, accuserVersion: version };
    const dispute = new Dispute(
      { ...parties, accusation, hasLostContact, majorityHolder, members, settings, ping },
      outbox.nowMs,
    );
    if (isMutual && !dispute.isHopeless) return this.send(by, members.version(row));
    if (isMutual || hasMajority) return this.declareSelfDead(by.nodeId, incarnation);
    this.#dispute ??= dispute;
    if (row !== undefined) this.#dispute.addOpponent(by.nodeId);
    if (this.#dispute.isHopeless) this.declareSelfDead(by.nodeId, incarnation);
    else this.advanceDispute();
  }

  /** Counts a member's ack for this node's side of the open dispute, if there is one. */
  addSupporter(nodeId: NodeId): void {
    this.#dispute?.addSupporter(nodeId);
    this.advanceDispute();
  }

  /** Drops the open dispute if the member, which has died or left, is its accuser. */
  forget(row: number): void {
    if (this.#dispute?.options.accuser.nodeId === this.#options.members.nodeId(row))
      this.#dispute = undefined;
  }

  advanceDispute(): void {
    const { incarnation, members, outbox } = this.#options;
    const outcome = this.#dispute?.advance(outbox.nowMs);
    if (this.#dispute === undefined || outcome === undefined) return;
    const { accuser, accuserVersion: version } = this.#dispute.options;
    this.#dispute = undefined;
    if (outcome === 'lost') return this.declareSelfDead(accuser.nodeId, incarnation);
    // The accuser can't take its verdict back, so it must restart.
    const weight = { members: members.liveCount, first: members.first };
    outbox.send(accuser, { kind: 'accusation', incarnation: accuser.incarnation, version, ...weight });
  }

  /** Sends a notice, with a small probability, in reply to the `alive` update of a dead member. */
  maybeSend(owner: Alive): void {
    if (this.#options.random() * this.#options.members.liveCount < deathNoticeSenderCount)
      this.send(owner, owner.version);
  }

  /** Notifies a member that its incarnation is dead, at most once per protocol period for each version. */
  send(owner: Recipient, version: number): void {
    const { members, minorityVerdicts, settings, outbox } = this.#options;
    for (const [nodeId, { atMs }] of this.#lastSent) {
      if (outbox.nowMs - atMs < settings.probeIntervalMs) break;
      this.#lastSent.delete(nodeId);
    }
    const row = members.find(owner.nodeId);
    // A member that has raised its version ignores the earlier notice as stale, so it needs a new one.
    if (row === undefined || version <= (this.#lastSent.get(owner.nodeId)?.version ?? -1)) return;
    if (this.#options.isLocallyUnhealthy() && !members.isLive(row)) return;
    this.#lastSent.delete(owner.nodeId);
    this.#lastSent.set(owner.nodeId, { atMs: outbox.nowMs, version });
    const successor = members.isLive(row) ? { successor: members.about(row).address } : {};
    const weight = { members: members.liveCount, first: members.first };
    const notice = { kind: 'accusation', incarnation: members.incarnation(row), version } as const;
    const hasMajority = !members.isLive(row) && !minorityVerdicts.has(row);
    outbox.send(
      owner,
      { ...notice, ...weight, ...successor },
      hasMajority ? [this.#options.createTombstoneUpdate(row)] : [],
    );
  }

  declareSelfDead(by: NodeId, incarnation: number, successor?: NodeAddress): void {
    const isElsewhere = successor !== undefined && !isSame(successor, this.#options.address);
    const event = { kind: 'declared-dead', by, incarnation } as const;
    this.#options.emit(isElsewhere ? { ...event, successor } : event);
  }
}
