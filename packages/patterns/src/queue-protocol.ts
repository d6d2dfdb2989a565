// The messages of the entity behind `oneAtATime` and `debounce`.

import {
  ActorError,
  ask,
  type AskSpec,
  type Protocol,
  protocol,
  type RunEnded,
  tell,
  type TellSpec,
  type Undelivered,
  view,
  type ViewSpec,
} from '@actor/core';
import { type HolderMessages, holderMessages } from './holder-checks.ts';
import type { Owner } from './owner.ts';
import type { StoredValue, Versioned } from './stored-value.ts';

/** The state of one key's queue. */
export interface RunQueueStatus {
  /** The number of inputs that wait behind the current run. */
  readonly waiting: number;
  /** The id of the current run, if there is one. */
  readonly runId?: string | undefined;
  /** The reason why that run could not start. It can quote the input, or an error of your code. */
  readonly startError?: string | undefined;
  /** The reason why the queue can't tell whether that run has ended. */
  readonly unreachable?: string | undefined;
}

/** An input that waits for its run. */
export interface WaitingInput<I> {
  /** The id that its run will have. */
  readonly runId: string;
  readonly input: I;
  /** The `subject` option of its `add`. */
  readonly subject?: string | undefined;
  /** The time at which the queue stored it, in milliseconds since 1970, if that is known. */
  readonly addedMs?: number | undefined;
}

/** An input with its run. The id is `KEY/RANDOM-NUMBER`, because a deleted entity starts to count again. */
export type Job = StoredValue & Omit<WaitingInput<unknown>, 'input'>;

/**
 * The caller names the input's version, which can differ from the entity's during a deploy. Only a workflow's call has a
 * `subject`, which is empty if it states none.
 */
type Addition = StoredValue & { readonly subject?: string };
export type JobPage = { readonly jobs: readonly Job[]; readonly hasMore: boolean };
export type JobRange = { readonly after: string | undefined; readonly limit: number };
/**
 * `older` asks the sender to check its stamp against the entity's clock, and to send the input again. Only a queue of the
 * previous release refuses with `full`.
 */
type AddRefusals = { full: void; older: { nowMs: number } };
type Erasure = { readonly owner: Owner; readonly after: string | undefined };
export type FailedInput = {
  readonly runId: string;
  readonly subject: string | undefined;
  readonly error: string;
};
export type Resolution = { readonly runId: string; readonly discards: boolean };
export type InputCount = { readonly count: number; readonly next: string | undefined };

export type QueueMessages = HolderMessages & {
  add: AskSpec<Addition, string, AddRefusals>;
  submit: TellSpec<unknown>;
  /** Returns the waiting inputs that follow the one with the run id `after`. */
  list: AskSpec<JobRange, JobPage>;
  cancel: AskSpec<string, void>;
  clear: AskSpec<void, void>;
  /** Erases an owner's inputs from one page, and replies with the cursor of the next. */
  erase: AskSpec<Erasure, string | undefined>;
  /** Counts an owner's inputs in one page. */
  count: AskSpec<Erasure, InputCount>;
  /** Replies with the input that can't start, if there is one. */
  failed: AskSpec<void, FailedInput | undefined>;
  /** An operator retries or discards that input. The reply is false if it has started or is gone. */
  resolveFailed: AskSpec<Resolution, boolean>;
  deleteCleared: TellSpec<void>;
  /** The payload counts the firings of the reminder since the queue last advanced. */
  wake: TellSpec<number | undefined>;
  ended: TellSpec<RunEnded>;
  notStarted: TellSpec<Undelivered<unknown>>;
  status: ViewSpec<void, RunQueueStatus, object, false>;
};

/** The header with the `Stamp` of an `add`. It can't be in the payload, which a repeat with the same key must not change. */
export const stampHeader = 'queue-stamp';
/** The header with the `subject` option of an `add`, or an empty string. It always overrides an inherited one. */
export const subjectHeader = 'queue-subject';
/** The header that keeps a queue of the previous release from storing its refusal `full` as the reply to a key. */
export const repeatableHeader = 'queue-repeatable';

export function queueProtocol(
  name: string,
  { version, migrate }: Versioned<unknown>,
): Protocol<QueueMessages> {
  return protocol<QueueMessages>(name, {
    ...holderMessages,
    add: ask<Addition, string, AddRefusals>(),
    submit: tell({ version, migrate }),
    list: ask<JobRange, JobPage>(),
    cancel: ask<string>(),
    clear: ask(),
    erase: ask<Erasure, string | undefined>(),
    count: ask<Erasure, InputCount>(),
    failed: ask<void, FailedInput | undefined>(),
    resolveFailed: ask<Resolution, boolean>(),
    deleteCleared: tell(),
    wake: tell<number | undefined>(),
    ended: tell<RunEnded>(),
    notStarted: tell<Undelivered<unknown>>(),
    status: view<void, RunQueueStatus>(),
  });
}

/** Returns a refusal as an entity passes on another's. It doesn't store that reply, so the key stays usable. */
export function unstoredRefusal(
  Queue: Protocol<QueueMessages>,
  actor: string,
  name: keyof AddRefusals,
  details = {},
): ActorError {
  return new ActorError('ACTOR_REFUSED', `${actor} refused "add": ${name}.`, {
    details,
    refusal: { protocol: Queue.name, name, actor },
  });
}
