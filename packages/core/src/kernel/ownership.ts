// The ownership of an entity: the right to be the one actor of the cluster with its id, and where its state is kept.

import type { Envelope, Headers, Message } from '../contract/envelope.ts';
import type { SaveOptions } from '../contract/actor.ts';
import type { ActorRef } from '../contract/ref.ts';
import type { Reminder, ReminderTime } from '../contract/reminder.ts';
import type { ReplySink } from '../contract/reply.ts';

/**
 * Supplied by the cluster with each entity that it starts.
 * @experimental
 */
export interface Tenure {
  readonly entityId: string | undefined;
  /** The number of the ownership; undefined where nodes agree on nothing. */
  readonly epoch: number | undefined;
  /** The way to the entity from everywhere, also when it has moved. */
  readonly self: ActorRef;
  /** Whether it may still act. Asked before each message, and before anything that it says leaves. */
  readonly isHeld: boolean;
  /** What is kept of its state; undefined when nothing is. */
  readonly keeper: StateKeeper | undefined;
  /** Undefined when nothing is kept, or the cluster knows of none. */
  readonly reminders?: ReminderKeeper | undefined;
  /** Undefined when nobody measures its work. */
  readonly work?: WorkMeter | undefined;
  /** Gets a message that it has not begun: because it ends, or may not act any more. */
  inherit(envelope: Envelope): void;
  /**
   * Called in the entity's turn for each `$delete` message. Returns undefined for an ordinary deletion. If the message only checks the
   * entity's expiry, the cluster decides, deletes and stops the entity itself, and the entity handles nothing until the promise settles.
   * @param hasStash - whether a stashed message is still waiting
   */
  expire?(reply: ReplySink, receipts: Iterable<string>, hasStash: boolean): Promise<void> | undefined;
  /** It could not begin, and is not tried again: it ends now. */
  failed(error: unknown): void;
  /** It has ended for good. */
  ended(): void;
}

/**
 * Is told of each turn of an entity on the event loop. Turns never overlap.
 * @experimental
 */
export interface WorkMeter {
  begin(): void;
  /**
   * @param messages - how many it has begun in the turn
   * @param goesOn - the last one waits for something, and goes on outside of any turn
   */
  end(messages: number, goesOn: boolean): void;
}

/**
 * Keeps the reminders of one entity, and sends them when they are due.
 * @experimental
 */
export interface ReminderKeeper {
  /** @param headers - those of the message that has led to it, which the reminder gets too */
  set(name: string, time: ReminderTime, message: Message, headers?: Headers): Promise<void>;
  forget(name: string): Promise<void>;
  list(): Promise<readonly Reminder[]>;
  /** Returns the entity's stored `deleteAt`, or undefined if it has none. */
  expiresAt?(): Promise<number | undefined>;
}

/**
 * A state, and its receipts: which messages that were sent reliably have led to it, the oldest first.
 * @experimental
 */
export interface KeptState {
  readonly state: unknown;
  readonly receipts: Iterable<string>;
}

/**
 * What happened, and the receipt for the message that it came of, where that was sent reliably.
 * @experimental
 */
export interface KeptEvent {
  readonly event: unknown;
  readonly receipt?: string | undefined;
}

/**
 * What a write of a state is given.
 * @experimental
 */
export interface KeepOptions extends SaveOptions {
  /** Those of the message that has led to it, which its reminders get too. */
  readonly headers?: Headers | undefined;
}

/**
 * Keeps the state of one entity where it outlives the actor. A receipt is kept in the same write as what came of its message.
 * Calls need not wait for each other: they take effect in their order.
 * @experimental
 */
export interface StateKeeper {
  /** The state that was kept last; `initial` where nothing was. */
  restore(initial: () => unknown): KeptState;
  /** Keeps the state as it is at the call, together with every event that was recorded before. */
  save(state: KeptState, options?: KeepOptions): Promise<void>;
  /**
   * Keeps an event.
   * @param state - the state that it happens to, as it is when this is read
   * @param happen - lets it happen, given the event as it will come back. It is called once the event is kept, and before the
   * next write. When it throws, the event is taken back, and the call rejects with that
   */
  record(
    event: KeptEvent,
    state: KeptState,
    happen: (event: unknown) => void,
    options?: KeepOptions,
  ): Promise<void>;
  /**
   * Drops everything, and keeps nothing from then on.
   * @param receipts - of the messages that have led to the state: they may come again, and must not begin another one
   */
  delete?(receipts: Iterable<string>): Promise<void>;
  /** Takes an event back, for a keeper whose `record` does not call `happen`. @param receipts - those of the state without it */
  retract?(event: KeptEvent, receipts: Iterable<string>): Promise<void>;
}
