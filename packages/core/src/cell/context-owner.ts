// The actor behind a context: all that a handler can reach of its cell. An owner outlives its states, so a context asks `owns` before
// it changes anything.

import type { Definition } from './behaviour.ts';
import type { Actor, SpawnOptions } from '../contract/actor.ts';
import type { Recipient } from '../contract/recipient.ts';
import type { ActorRef } from '../contract/ref.ts';
import type { Sent } from './handling.ts';
import type { Kernel } from '../kernel/kernel.ts';
import type { Tenure } from '../kernel/ownership.ts';
import type { Works } from '../kernel/works.ts';
import type { Logger } from '../runtime/logger.ts';
import type { Order } from './order.ts';
import type { Timers } from './timers.ts';

export interface ContextOwner {
  readonly kernel: Pick<Kernel, 'runtime' | 'log'>;
  readonly definition: Definition;
  readonly self: ActorRef;
  readonly address: string;
  readonly path: string;
  readonly args: unknown;
  readonly log: Logger;
  /** Undefined for an actor that is no entity. */
  readonly ownership: Tenure | undefined;
  /** The work beside the handlers, which an entity finishes before it ends; undefined for other actors. */
  readonly works: Works | undefined;

  /** The actor has a state, and has not begun to end it. */
  readonly isRunning: boolean;
  /** Aborts when the present state is to end. */
  readonly stopping: AbortSignal;
  /** Calls `body` then, or at once. Gives what takes that back. */
  whenStopping(body: () => void): () => void;
  /** Whether the present state began with this context. */
  owns(context: object): boolean;
  order(order: Order): void;

  // These three depend on whose code calls: a handler, a hook, or code that runs beside them.

  /** The message in hand, for its own handler; undefined for other code. */
  readonly message: Sent | undefined;
  /** The receipt of the message in hand, for its own handler; undefined for other code, and once the message is stashed. */
  readonly ownReceipt: string | undefined;
  /** The signal of the run that the calling code belongs to. */
  readonly signal: AbortSignal;

  spawn(actor: Actor, options?: SpawnOptions & { readonly args?: unknown }): ContextOwner;
  /** Undefined when the ref leads to no actor of this system. Throws when it leads to one that is no child of this actor. */
  childAt(ref: ActorRef): ContextOwner | undefined;
  watchFor(ref: ActorRef, target: Recipient): void;
  unwatchFor(ref: ActorRef, target: Recipient): void;
  stash(): void;
  unstashAll(): void;
  become(handlers: Readonly<Record<string, unknown>> | undefined): void;
  timers(): Timers;
}
