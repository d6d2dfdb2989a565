// The message types of the protocol. Every message piggybacks rumours and carries digest hashes that show
// whether the two nodes agree.
import type { NodeAddress, NodeId } from '@actor/core';
import type { Rumour } from './rumour.ts';

/** A direct probe. The receiver replies with an ack. */
interface Ping {
  readonly kind: 'ping';
  readonly sequence: number;
}

interface Ack {
  readonly kind: 'ack';
  /** The sequence number of the ping or ping request being acknowledged. */
  readonly sequence: number;
}

/** SWIM's ping-req: asks the receiver to probe a target that the sender can't reach. */
export interface PingRequest {
  readonly kind: 'ping-request';
  readonly sequence: number;
  readonly target: NodeId;
  readonly incarnation: number;
  readonly address: NodeAddress;
}

/**
 * Lifeguard's nack: the sender received the ping request, but the target didn't reply. With the sequence number 0,
 * it reports a roll call without a majority, and the message's `suspect` updates name the members that it found
 * dead.
 */
interface Nack {
  readonly kind: 'nack';
  readonly sequence: number;
}

/** A message without a body of its own. It exists only to carry piggybacked gossip updates. */
interface News {
  readonly kind: 'news';
}

/** A data set that anti-entropy keeps in sync between nodes. */
export type Matter = 'members' | 'state' | 'events';

/** The digest hash of one of the sender's data sets. */
export interface Summary {
  readonly hash: number;
  /** False while the sender's recent updates may still be spreading, which can explain a different hash. */
  readonly isSettled: boolean;
}

/** Starts an anti-entropy exchange by sending the hash of each digest bucket. */
export interface Compare {
  readonly kind: 'compare';
  readonly matter: Matter;
  readonly parts: Uint32Array;
}

/**
 * A message in an anti-entropy exchange, with the contents of the digest buckets that differ. For user
 * events, a request lists the last event delivered from each sender, and the reply holds as many later events
 * as fit.
 */
export interface Table {
  readonly kind: 'table';
  readonly matter: Matter;
  readonly parts: readonly number[];
  readonly rumours: readonly Rumour[];
  /** True if the sender wants the receiver's contents of the same buckets in return. */
  readonly isQuestion: boolean;
}

/**
 * A notice that the sender considers the receiver's incarnation dead, or knows a newer incarnation of it. The
 * message also carries the `dead` or `left` update, unless the sender reached its verdict without a majority.
 */
export interface Accusation {
  readonly kind: 'accusation';
  /** The receiver's newest incarnation known to the sender. */
  readonly incarnation: number;
  /** The address of that incarnation, if it is alive. */
  readonly successor?: NodeAddress;
  /**
   * The version number of the receiver's last `alive` message that the sender has seen. If the receiver has
   * raised its version since, it ignores the notice as stale.
   */
  readonly version: number;
  /**
   * The number of live members that the sender knows. If both sides of a partition have declared each other
   * dead, the side with fewer members restarts.
   */
  readonly members: number;
  readonly first: NodeId;
}

export type Body = Ping | Ack | PingRequest | Nack | News | Compare | Table | Accusation;

export interface Message {
  /** The intended receiver. Another node may have taken over the address, and it must not reply. */
  readonly to: NodeId;
  readonly body: Body;
  /**
   * The version number of the sender's own `alive` message. A member raises it to refute a suspicion or to
   * publish new metadata.
   */
  readonly version: number;
  readonly members: Summary;
  readonly state: Summary;
  readonly events: Summary;
  /** The Lamport time of the latest user event known to the sender. */
  readonly eventTime: number;
  readonly rumours: readonly Rumour[];
}

export interface Recipient {
  readonly nodeId: NodeId;
  readonly incarnation: number;
  readonly address: NodeAddress;
}

export interface Letter {
  readonly to: Recipient;
  readonly message: Message;
}

/** The interface through which protocol components send messages and broadcast updates. */
export interface Post {
  /** The protocol time, which excludes periods when the process was paused. */
  readonly nowMs: number;
  /** Sends a message. The rumours in `first` are piggybacked ahead of queued broadcasts. */
  send(to: Recipient, body: Body, first?: readonly Rumour[]): void;
  /** Queues a rumour for broadcast to all members. */
  tell(rumour: Rumour): void;
}
