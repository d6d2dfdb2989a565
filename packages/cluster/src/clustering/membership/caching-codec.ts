// Encodes and decodes membership messages, and caches the last result in each direction. Heartbeats rarely
// change, and each lists every node, so without the cache a node's work would grow with the square of the
// cluster size.

import { Buffer } from 'node:buffer';
import type { NodeId } from '@actor/core';
import type { Lane } from '@actor/core/plugin';
import type { FrameForm, NodeProtocol } from '../remoting/node-protocol.ts';
import { type MembershipMessage, membershipProtocol, type MessageLimits } from './messages.ts';

interface CachedMessage {
  readonly message: MembershipMessage;
  readonly bytes: Uint8Array;
}

export class CachingCodec implements NodeProtocol<MembershipMessage> {
  readonly channel: string;
  readonly lane: Lane;
  readonly #protocol: NodeProtocol<MembershipMessage>;
  readonly #limits: MessageLimits;
  readonly #lastReceivedByPeer = new Map<NodeId, CachedMessage>();
  #lastSent: (CachedMessage & { readonly form: FrameForm }) | undefined;

  constructor(limits: MessageLimits) {
    this.#limits = limits;
    this.#protocol = membershipProtocol(limits);
    this.channel = this.#protocol.channel;
    this.lane = this.#protocol.lane;
  }

  /** Returns the encoded message as a fresh copy that the caller owns. */
  encode(message: MembershipMessage, form: FrameForm): Uint8Array {
    if (this.#lastSent?.message !== message || this.#lastSent.form !== form)
      this.#lastSent = { message, form, bytes: this.#protocol.encode(message, form) };
    return new Uint8Array(this.#lastSent.bytes);
  }

  /**
   * Decodes a message, or returns the cached one if the peer sent the same bytes last time.
   * @throws {@link ActorError} ACTOR_BAD_FRAME if the bytes are malformed or exceed the limits.
   */
  decode(bytes: Uint8Array, from: NodeId): MembershipMessage {
    const last = this.#lastReceivedByPeer.get(from);
    if (last !== undefined && Buffer.compare(last.bytes, bytes) === 0) return last.message;
    const message = this.#protocol.decode(bytes, from);
    // Don't cache messages that carry a member table: they are large and rarely repeated.
    const isCacheable = message.type === 'heartbeat' && message.members.length === 0;
    if (isCacheable) this.#lastReceivedByPeer.set(from, { message, bytes: new Uint8Array(bytes) });
    const [oldest] = this.#lastReceivedByPeer.keys();
    if (this.#lastReceivedByPeer.size > this.#limits.membersMax && oldest !== undefined)
      this.forgetPeer(oldest);
    return message;
  }

  /** Drops the cached message of a node that is dead or has left. */
  forgetPeer(nodeId: NodeId): void {
    this.#lastReceivedByPeer.delete(nodeId);
  }
}
