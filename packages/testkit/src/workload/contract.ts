// What the actors of the mixed workload say to each other.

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
import type { Luggage } from './luggage.ts';

/** Every message has a number of its own, by which the history knows it. */
interface Numbered {
  readonly id: number;
  /** Makes the message larger. */
  readonly padding?: string;
  readonly luggage?: Luggage;
}

interface Question extends Numbered {
  /** How long the answer takes. */
  readonly forMs: number;
}

export interface Count extends Numbered {
  readonly from: number;
  readonly to: number;
  readonly everyMs: number;
}

/** Who lives at a path now. */
export interface Occupant {
  readonly ref: ActorRef;
  readonly life: ActorLife;
}

// A type and not an interface: only types have the index that a record of messages needs.
export type WorkerMessages = {
  readonly note: TellSpec<Numbered>;
  readonly question: AskSpec<Question, number>;
  readonly count: StreamSpec<Count, number>;
  readonly who: AskSpec<Numbered, Occupant>;
  /** To be done once, however often it is sent. */
  readonly add: TellSpec<Numbered>;
  /** Throws. */
  readonly fail: TellSpec<Numbered>;
  /** Stops. */
  readonly end: TellSpec<Numbered>;
};

export const Worker: Protocol<WorkerMessages> = protocol('testkit-worker', {
  note: tell<Numbered>(),
  question: ask<Question, number>(),
  count: stream<Count, number>(),
  who: ask<Numbered, Occupant>(),
  add: tell<Numbered>(),
  fail: tell<Numbered>(),
  end: tell<Numbered>(),
});

interface Passed extends Numbered {
  /** How many further relays it goes through. */
  readonly hops: number;
  readonly timeoutMs: number;
}

export type RelayMessages = {
  readonly pass: AskSpec<Passed, number>;
};

/** Asks that lead to asks, over several nodes and sometimes back to where they came from. */
export const Relay: Protocol<RelayMessages> = protocol('testkit-relay', { pass: ask<Passed, number>() });

interface Put extends Numbered {
  readonly value: number;
  /** How long it takes. */
  readonly forMs: number;
  /** Its state is saved as a whole while the new value is being recorded. */
  readonly savesBeside: boolean;
}

interface Reminding extends Numbered {
  readonly afterMs: number;
}

/** What a register holds. */
export interface Held {
  readonly value: number | null;
  /** See {@link Observation}, `answered`. */
  readonly state: string;
}

export type RegisterMessages = {
  readonly note: TellSpec<Numbered>;
  /** To be done once, however often it is sent. */
  readonly add: TellSpec<Numbered>;
  /** To be done once by a reminder, which tells of itself by `add`. */
  readonly remind: AskSpec<Reminding, void>;
  /** The numbers of the reminders that are not due yet, or just now. */
  readonly reminders: AskSpec<void, readonly number[]>;
  readonly put: AskSpec<Put, Held>;
  readonly get: AskSpec<Numbered, Held>;
  /** What is kept of it goes, and it begins anew. */
  readonly erase: AskSpec<Numbered, Held>;
  /** Takes the processor for so long. */
  readonly compute: TellSpec<{ readonly ms: number }>;
  readonly count: StreamSpec<Count, number>;
};

/** The entity of the workload. */
export const Register: Protocol<RegisterMessages> = protocol('testkit-register', {
  note: tell<Numbered>(),
  add: tell<Numbered>(),
  remind: ask<Reminding, void>(),
  reminders: ask<void, readonly number[]>(),
  put: ask<Put, Held>(),
  get: ask<Numbered, Held>(),
  erase: ask<Numbered, Held>(),
  compute: tell<{ readonly ms: number }>(),
  count: stream<Count, number>(),
});
