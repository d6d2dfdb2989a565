// What the simulation and its nodes, which are processes, tell each other.
import type { SubscriptionCall } from '../subscriptions/subscription.ts';
import type { Program, TicketCall } from '../tickets/ticket.ts';

/** What a node does for a client. */
export type Task =
  /** An entity gets that value, and saves it: with `db.save` where its key is even, else with `ctx.save`. */
  | { readonly what: 'put'; readonly key: string; readonly value: number }
  | { readonly what: 'get'; readonly key: string }
  /** An entity records an event. */
  | { readonly what: 'record'; readonly key: string; readonly value: number }
  /** As `put` and `get`, in a group that the nodes replicate. */
  | { readonly what: 'write'; readonly key: string; readonly value: number; readonly paddingBytes: number }
  | { readonly what: 'read'; readonly key: string }
  /** Holds a lock for a moment. */
  | { readonly what: 'lock'; readonly key: string; readonly forMs: number }
  /** Changes a ticket, or asks about tickets. */
  | { readonly what: 'change' | 'query'; readonly call: TicketCall }
  | { readonly what: 'subscription'; readonly call: SubscriptionCall };

export type Order = Task | { readonly what: 'clock'; readonly byMs: number } | { readonly what: 'stop' };

export interface Request {
  readonly id: number;
  readonly order: Order;
}

/** What an entity says: which process it is in, and in which epoch. */
export interface Seen {
  readonly value: number | null;
  readonly epoch: number;
  readonly life: number;
}

export interface Failure {
  readonly code: string;
  readonly outcome: 'none' | 'unknown';
  readonly message: string;
}

/** A lock was held from one moment to another, on the monotonic clock of the machine. */
export interface Holding {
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
  | { readonly kind: 'answer'; readonly id: number; readonly value?: unknown; readonly failure?: Failure }
  | { readonly kind: 'holding'; readonly holding: Holding }
  | { readonly kind: 'event'; readonly event: ReadEvent }
  | { readonly kind: 'broken'; readonly why: string }
  | { readonly kind: 'said'; readonly text: string };

export interface NodeOptions {
  readonly nodeName: string;
  readonly connectionString: string;
  /** How far its clock is ahead. */
  readonly aheadMs: number;
  /** The last event that its reader has had. */
  readonly after: number;
  readonly program: Program;
  /** Set in a run with subscriptions, whose shards move for the least load. */
  readonly subscriptions: { readonly earlyMaxMs: number } | undefined;
  readonly mutant: string | undefined;
}
