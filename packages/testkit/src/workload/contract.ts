// The protocols of the actors in the mixed workload.

import {
  type ActorRef,
  ask,
  type AskSpec,
  type Protocol,
  protocol,
  stream,
  type StreamSpec,
  tell,
  type TellSpec,
} from '@actor/core';
import type { ActorLife } from '../history.ts';
import type { EdgeCaseValue } from './edge-case-values.ts';

/** The base type of all payloads. The unique `id` identifies the message in the history. */
interface BasePayload {
  readonly id: number;
  /** Filler that makes the message larger. */
  readonly padding?: string;
  readonly luggage?: EdgeCaseValue;
}

interface DelayedReplyPayload extends BasePayload {
  /** How long the handler takes before it replies. */
  readonly forMs: number;
}

export interface CountStreamPayload extends BasePayload {
  readonly from: number;
  readonly to: number;
  readonly everyMs: number;
}

/** The actor instance that is currently at a path. */
export interface ActorInstance {
  readonly ref: ActorRef;
  readonly life: ActorLife;
}

/** The messages that both workers and registers accept. */
type CommonMessages = {
  readonly note: TellSpec<BasePayload>;
  /** A reliable tell that must be applied only once, however often it is sent. */
  readonly add: TellSpec<BasePayload>;
  readonly count: StreamSpec<CountStreamPayload, number>;
};

export interface Target<M extends CommonMessages = CommonMessages> {
  readonly ref: ActorRef<Protocol<M>>;
  /** The target's name in the history, such as `node-1/worker-0`. */
  readonly name: string;
}

// The messages of a worker. This is a type alias because an interface lacks the implicit index signature that
// a record of messages needs.
export type WorkerMessages = CommonMessages & {
  readonly question: AskSpec<DelayedReplyPayload, number>;
  readonly who: AskSpec<BasePayload, ActorInstance>;
  /** Makes the handler throw. */
  readonly fail: TellSpec<BasePayload>;
  /** Stops the actor. */
  readonly end: TellSpec<BasePayload>;
};

export const Worker: Protocol<WorkerMessages> = protocol('testkit-worker', {
  note: tell<BasePayload>(),
  question: ask<DelayedReplyPayload, number>(),
  count: stream<CountStreamPayload, number>(),
  who: ask<BasePayload, ActorInstance>(),
  add: tell<BasePayload>(),
  fail: tell<BasePayload>(),
  end: tell<BasePayload>(),
});

interface RelayPayload extends BasePayload {
  /** The number of further relay actors that the ask is forwarded through. */
  readonly hops: number;
  readonly timeoutMs: number;
}

export type RelayMessages = {
  readonly pass: AskSpec<RelayPayload, number>;
};

/** The protocol for chains of nested asks, which cross several nodes and sometimes return to their origin. */
export const Relay: Protocol<RelayMessages> = protocol('testkit-relay', {
  pass: ask<RelayPayload, number>(),
});

interface PutPayload extends BasePayload {
  readonly value: number;
  /** How long the handler takes. */
  readonly forMs: number;
}

interface RemindPayload extends BasePayload {
  readonly afterMs: number;
}

/** The value of a register, as returned by its asks. */
export interface RegisterValue {
  readonly value: number | null;
  /**
   * Identifies the state that the value belongs to: the entity's id if the state is persisted, and otherwise
   * the actor instance.
   */
  readonly state: string;
}

export type RegisterMessages = CommonMessages & {
  /** Sets a reminder that sends `add` once. */
  readonly remind: AskSpec<RemindPayload, void>;
  /** Returns the ids of the reminders that are not yet due, or became due only recently. */
  readonly reminders: AskSpec<void, readonly number[]>;
  readonly put: AskSpec<PutPayload, RegisterValue>;
  readonly get: AskSpec<BasePayload, RegisterValue>;
  /** Deletes the register's state, so that it starts empty again. */
  readonly erase: AskSpec<BasePayload, RegisterValue>;
  /** Simulates CPU work for the given time. */
  readonly compute: TellSpec<{ readonly ms: number }>;
};

/** The protocol of the workload's entity, a register that holds one number. */
export const Register: Protocol<RegisterMessages> = protocol('testkit-register', {
  note: tell<BasePayload>(),
  add: tell<BasePayload>(),
  remind: ask<RemindPayload, void>(),
  reminders: ask<void, readonly number[]>(),
  put: ask<PutPayload, RegisterValue>(),
  get: ask<BasePayload, RegisterValue>(),
  erase: ask<BasePayload, RegisterValue>(),
  compute: tell<{ readonly ms: number }>(),
  count: stream<CountStreamPayload, number>(),
});
