// What a node says to the others: it makes the messages, and knows what each of the others has to be told. Pure.

import type { Member, NodeAddress, NodeId } from '@actor/core';
import type { PeerIdentity } from '@actor/core/plugin';
import type { Evidence } from './evidence.ts';
import type { Members } from './members.ts';
import type { HeartbeatMessage, JoinMessage, MembershipMessage } from './messages.ts';

export interface SendEffect {
  readonly kind: 'send';
  readonly to: NodeId;
  readonly message: MembershipMessage;
  /** Given where the address book may not know it. */
  readonly address?: NodeAddress;
}

export interface OutgoingOptions {
  readonly members: Members;
  readonly evidence: Evidence;
  readonly settings: { readonly intervalMs: number };
  readonly emit: (effect: SendEffect) => void;
}

const nobody: readonly Member[] = [];

export class Outgoing {
  readonly #options: OutgoingOptions;
  /** The last digest that each member told. */
  readonly #digests = new Map<NodeId, string>();
  /** When an ended life was last told so: two nodes that each count the other as ended must not answer each other for ever. */
  readonly #answeredMs = new Map<NodeId, number>();
  /** Most are told the same, which is encoded once then. */
  #last: HeartbeatMessage | undefined;

  constructor(options: OutgoingOptions) {
    this.#options = options;
  }

  /** A member said what it knows. */
  told(nodeId: NodeId, digest: string): void {
    this.#digests.set(nodeId, digest);
  }

  forget(nodeId: NodeId): void {
    this.#digests.delete(nodeId);
  }

  /** A sign of life, and beside it what the member does not know yet. */
  heartbeat(to: Member, nowMs: number): void {
    const { members } = this.#options;
    const isBehind = this.#digests.get(to.nodeId) !== members.digest();
    const suspicion = to.status === 'suspect' ? [to] : nobody;
    this.#heartbeat(to, isBehind ? members.all() : suspicion, nowMs);
  }

  /** News of this node's own goes out at once; what was learnt from others goes with the next heartbeats. */
  spread(nowMs: number): void {
    const { members } = this.#options;
    for (const member of members.others()) this.#heartbeat(member, members.all(), nowMs);
  }

  join(to: PeerIdentity, phase: JoinMessage['phase'], nowMs: number): void {
    const { members, evidence } = this.#options;
    this.#send(to, {
      type: 'join',
      phase,
      heard: evidence.heard(nowMs, to.nodeId),
      members: members.all(),
    });
  }

  /** Lets somebody know whose life has ended, here or for itself; not more often than every heartbeat. */
  answer(from: PeerIdentity, message: HeartbeatMessage | JoinMessage, nowMs: number): void {
    const {
      members,
      settings: { intervalMs },
    } = this.#options;
    if (nowMs - (this.#answeredMs.get(from.nodeId) ?? -Infinity) < intervalMs) return;
    this.#answeredMs.set(from.nodeId, nowMs);
    for (const [nodeId, atMs] of this.#answeredMs) {
      if (nowMs - atMs > intervalMs) this.#answeredMs.delete(nodeId);
    }
    if (message.type === 'join' && message.phase === 'request') this.join(from, 'refused', nowMs);
    else this.#heartbeat(from, members.all(), nowMs);
  }

  leave(to: Member): void {
    this.#send(to, { type: 'leave', isAcknowledgement: false });
  }

  acknowledge(to: PeerIdentity): void {
    this.#send(to, { type: 'leave', isAcknowledgement: true });
  }

  #heartbeat(to: PeerIdentity, table: readonly Member[], nowMs: number): void {
    const {
      members,
      evidence,
      settings: { intervalMs },
    } = this.#options;
    const [heard, digest] = [evidence.heard(nowMs, to.nodeId), members.digest()];
    const last = this.#last;
    const isSame =
      last?.heard === heard &&
      last.members === table &&
      last.digest === digest &&
      last.intervalMs === intervalMs;
    const message = isSame ? last : { type: 'heartbeat' as const, intervalMs, heard, digest, members: table };
    this.#last = message;
    this.#send(to, message);
  }

  #send(to: PeerIdentity, message: MembershipMessage): void {
    const { members, emit } = this.#options;
    const address = members.isLive(to) ? {} : { address: to.address };
    emit({ kind: 'send', to: to.nodeId, message, ...address });
  }
}
