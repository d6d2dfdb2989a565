// Heartbeats go to everybody and hardly ever change: what was encoded or decoded last is used again. Without that the work of a node
// would grow with the square of their number, as each tells of everybody.

import { Buffer } from 'node:buffer';
import type { NodeId } from '@actor/core';
import { decodeMessage, encodeMessage, type MembershipMessage, type MessageLimits } from './messages.ts';

interface Pair {
  readonly message: MembershipMessage;
  readonly bytes: Uint8Array;
}

export class Repetition {
  readonly #limits: MessageLimits;
  readonly #received = new Map<NodeId, Pair>();
  #sent: Pair | undefined;

  constructor(limits: MessageLimits) {
    this.#limits = limits;
  }

  /** The bytes are the caller's. */
  encode(message: MembershipMessage): Uint8Array {
    if (this.#sent?.message !== message) this.#sent = { message, bytes: encodeMessage(message) };
    return this.#sent.bytes.slice();
  }

  /** @throws {@link ActorError} ACTOR_BAD_FRAME as `decodeMessage`. */
  decode(from: NodeId, bytes: Uint8Array): MembershipMessage {
    const last = this.#received.get(from);
    if (last !== undefined && Buffer.compare(last.bytes, bytes) === 0) return last.message;
    const message = decodeMessage(bytes, this.#limits);
    // Tables are large, and come once.
    const isRepeated = message.type === 'heartbeat' && message.members.length === 0;
    if (isRepeated) this.#received.set(from, { message, bytes: new Uint8Array(bytes) });
    const [oldest] = this.#received.keys();
    if (this.#received.size > this.#limits.membersMax && oldest !== undefined) this.forget(oldest);
    return message;
  }

  /** The node is gone. */
  forget(nodeId: NodeId): void {
    this.#received.delete(nodeId);
  }
}
