// The IPC messages between the simulation and its node processes.
import type { SubscriptionCall } from '../subscriptions/subscription.ts';
import type { Program, TicketCall } from '../tickets/ticket.ts';
import type { AccountsOptions } from '../transfers/protocols.ts';
import type { Observation, TransferCall } from '../transfers/transfer.ts';
import type { BuyerCall } from './buyers.ts';

/** An operation that a node performs for a client. */
export type Task =
  /** Sets an entity's value. If its key is even, the same write inserts a row with `db.onCommit`. */
  | { readonly what: 'put'; readonly key: string; readonly value: number }
  | { readonly what: 'get'; readonly key: string }
  /** Makes an entity record an event. */
  | { readonly what: 'record'; readonly key: string; readonly value: number }
  /** Like `put` and `get`, but on a replicated group. */
  | { readonly what: 'write'; readonly key: string; readonly value: number; readonly paddingBytes: number }
  | { readonly what: 'read'; readonly key: string }
  /** Acquires a lock and holds it briefly. */
  | { readonly what: 'lock'; readonly key: string; readonly forMs: number }
  /** Changes or queries tickets. */
  | { readonly what: 'change' | 'query'; readonly call: TicketCall }
  | { readonly what: 'buy'; readonly call: BuyerCall }
  | { readonly what: 'subscription'; readonly call: SubscriptionCall }
  | { readonly what: 'transfer'; readonly call: TransferCall };

export type NodeCommand =
  | Task
  | { readonly what: 'clock'; readonly byMs: number }
  | { readonly what: 'stop' };

export interface Request {
  readonly id: number;
  readonly order: NodeCommand;
}

/** An entity's reply: its value, its epoch and the id of its process. */
export interface EntityReply {
  readonly value: number | null;
  readonly epoch: number;
  readonly life: number;
}

export interface Failure {
  readonly code: string;
  readonly outcome: 'none' | 'unknown';
  readonly message: string;
}

/** An interval during which a lock was held, on the machine's monotonic clock. */
export interface LockInterval {
  readonly name: string;
  readonly token: number;
  readonly fromMs: number;
  readonly untilMs: number;
}

export interface ReadEvent {
  readonly key: string;
  readonly value: number;
  readonly position: number;
}

export type Report =
  | { readonly kind: 'started' }
  /** The process has failed because another one uses its node id. */
  | { readonly kind: 'replaced' }
  | { readonly kind: 'answer'; readonly id: number; readonly value?: unknown; readonly failure?: Failure }
  | { readonly kind: 'holding'; readonly holding: LockInterval }
  | { readonly kind: 'event'; readonly event: ReadEvent }
  /** A statement that a `put` did not await has failed, as planned. */
  | { readonly kind: 'statement failed' }
  | { readonly kind: 'observed'; readonly observation: Observation }
  | { readonly kind: 'broken'; readonly why: string }
  | { readonly kind: 'said'; readonly text: string };

export interface NodeOptions {
  readonly nodeName: string;
  readonly connectionString: string;
  /** The offset of the node's clock. */
  readonly aheadMs: number;
  /** The position of the last event that the node's follower has read. */
  readonly after: number;
  readonly program: Program;
  readonly hasTicketEvents: boolean;
  /** Set in runs with subscriptions, in which shards are rebalanced at the slightest load. */
  readonly subscriptions: { readonly earlyMaxMs: number } | undefined;
  /** Set in runs with money transfers. */
  readonly transfers: Pick<AccountsOptions, 'hostsAllTypes'> | undefined;
  readonly fastFailover?: boolean | undefined;
  readonly leaseMs?: number | undefined;
  /** Set if several processes use this node's name. They all advertise this port. */
  readonly sharedPort?: number | undefined;
}
