// Builds the outgoing membership messages, and tracks which peers need the full member table. It has no I/O.

import type { Member, NodeAddress, NodeId } from '@actor/core';
import type { PeerIdentity } from '@actor/core/plugin';
import type { LivenessTracker } from './liveness-tracker.ts';
import type { MemberTable } from './member-table.ts';
import type { HeartbeatMessage, JoinMessage, MembershipMessage } from './messages.ts';

export interface SendEffect {
  readonly kind: 'send';
  readonly to: NodeId;
  readonly message: MembershipMessage;
  /** The address of a non-member. The address book may have no entry for it, or that of a newer incarnation. */
  readonly address?: NodeAddress;
}

export interface MembershipSenderOptions {
  readonly members: MemberTable;
  readonly liveness: LivenessTracker;
  readonly settings: { readonly intervalMs: number };
  readonly emit: (effect: SendEffect) => void;
}

const noMembers: readonly Member[] = [];

export class MembershipSender {
  readonly #options: MembershipSenderOptions;
  /** The last table digest that each member reported. */
  readonly #tableDigestsByMember = new Map<NodeId, string>();
  /**
   * The time of the last reply to each non-member. Replies are rate-limited, so that two nodes that consider
   * each other dead don't reply to each other in a loop.
   */
  readonly #repliedAtMs = new Map<NodeId, number>();
  /**
   * The last heartbeat built. Most peers get an identical one, and reusing the object lets it be encoded
   * once.
   */
  #lastHeartbeat: HeartbeatMessage | undefined;

  constructor(options: MembershipSenderOptions) {
    this.#options = options;
  }

  /** Records the table digest that a member reported. */
  recordDigest(nodeId: NodeId, digest: string): void {
    this.#tableDigestsByMember.set(nodeId, digest);
  }

  forgetPeer(nodeId: NodeId): void {
    this.#tableDigestsByMember.delete(nodeId);
  }

  /** Sends a heartbeat, with the full member table if the receiver's digest differs from this node's. */
  sendHeartbeat(to: Member, nowMs: number): void {
    const { members } = this.#options;
    const isOutOfSync = this.#tableDigestsByMember.get(to.nodeId) !== members.digest();
    const suspicion = to.status === 'suspect' ? [to] : noMembers;
    this.#sendHeartbeatWithTable(to, isOutOfSync ? members.all() : suspicion, nowMs);
  }

  /**
   * Sends the member table to all members immediately. Used for changes that originate here; changes learned
   * from peers wait for the next heartbeat.
   */
  broadcast(nowMs: number): void {
    for (const member of this.#options.members.otherLiveMembers()) this.sendTable(member, nowMs);
  }

  sendTable(to: PeerIdentity, nowMs: number): void {
    this.#sendHeartbeatWithTable(to, this.#options.members.all(), nowMs);
  }

  sendJoin(to: PeerIdentity, phase: JoinMessage['phase'], nowMs: number): void {
    const { members, liveness } = this.#options;
    this.#send(to, {
      type: 'join',
      phase,
      heard: liveness.heard(nowMs, to.nodeId),
      members: members.all(),
    });
  }

  /**
   * Sends the member table to a non-member, so that it learns its status. Sends at most one reply per
   * heartbeat interval.
   */
  replyToNonMember(from: PeerIdentity, message: HeartbeatMessage | JoinMessage, nowMs: number): void {
    const { intervalMs } = this.#options.settings;
    if (nowMs - (this.#repliedAtMs.get(from.nodeId) ?? -Infinity) < intervalMs) return;
    this.#repliedAtMs.set(from.nodeId, nowMs);
    for (const [nodeId, atMs] of this.#repliedAtMs) {
      if (nowMs - atMs > intervalMs) this.#repliedAtMs.delete(nodeId);
    }
    if (message.type === 'join' && message.phase === 'request') this.sendJoin(from, 'refused', nowMs);
    else this.sendTable(from, nowMs);
  }

  sendLeave(to: Member): void {
    this.#send(to, { type: 'leave', isAcknowledgement: false });
  }

  acknowledgeLeave(to: PeerIdentity): void {
    this.#send(to, { type: 'leave', isAcknowledgement: true });
  }

  #sendHeartbeatWithTable(to: PeerIdentity, table: readonly Member[], nowMs: number): void {
    const {
      members,
      liveness,
      settings: { intervalMs },
    } = this.#options;
    const [heard, digest] = [liveness.heard(nowMs, to.nodeId), members.digest()];
    const last = this.#lastHeartbeat;
    const isSame =
      last?.heard === heard &&
      last.members === table &&
      last.digest === digest &&
      last.intervalMs === intervalMs;
    const message = isSame ? last : { type: 'heartbeat' as const, intervalMs, heard, digest, members: table };
    this.#lastHeartbeat = message;
    this.#send(to, message);
  }

  #send(to: PeerIdentity, message: MembershipMessage): void {
    const { members, emit } = this.#options;
    const address = members.isLive(to) ? {} : { address: to.address };
    emit({ kind: 'send', to: to.nodeId, message, ...address });
  }
}
