// What the function of a workflow gets, and what its steps get. After a crash the function runs again from its start, so everything that
// depends on the world goes into a step: calls, clocks, chance.

import type { AskSpec, Messages, PayloadOf, Protocol } from '@actor/core';

/** `run` has the input and the result. The other messages are what a run can wait for. */
export type WorkflowMessages = Messages & { readonly run: AskSpec<unknown, unknown> };

export type InputOf<M extends WorkflowMessages> = PayloadOf<M['run']>;
export type ResultOf<M extends WorkflowMessages> = M['run'] extends AskSpec<unknown, infer R> ? R : never;
export type MessageName<M> = Exclude<keyof M & string, 'run'>;

/** A message as a run gets it. One that was asked has `reply`; the first reply counts. */
export type Received<M extends Messages, N extends keyof M> = N extends unknown
  ? { readonly name: N; readonly payload: PayloadOf<M[N]> } & (M[N] extends AskSpec<unknown, infer R>
      ? { readonly reply: (answer: R) => void }
      : unknown)
  : never;

export interface StepContext {
  /** The idempotency key: the same for each attempt of this step, and for no other step of any run. At most 64 ASCII characters. */
  readonly key: string;
  /** Counts from 1. A try that a crash has interrupted doesn't count. */
  readonly attempt: number;
  /** Aborts when the step times out, the run is cancelled or has ended, or its node gives it up. */
  readonly signal: AbortSignal;
}

/** `key` is the key of the step that is undone. Use it only to look up what the step did. */
export interface UndoContext extends StepContext {
  /** The idempotency key for the undo's own effect, such as a refund. Under `key`, the refund would count as a repeat of the charge. */
  readonly undoKey: string;
}

export interface RetryOptions {
  /**
   * How often a step is tried again after its first try. It may be `Infinity`.
   * @defaultValue 5
   */
  readonly max?: number | undefined;
  /**
   * The pause after the first try, in milliseconds. It doubles each time, and chance shortens each pause by up to a quarter.
   * @defaultValue 1000
   */
  readonly minMs?: number | undefined;
  /**
   * The longest pause, in milliseconds. It is never less than `minMs`.
   * @defaultValue 60_000
   */
  readonly maxMs?: number | undefined;
  /**
   * Whether another try can help.
   * @defaultValue for all errors but the refusal of an actor
   */
  readonly when?: ((error: unknown) => boolean) | undefined;
  /**
   * Returns the delay before the next attempt in milliseconds, such as from a `Retry-After` header. `maxMs` doesn't limit it.
   * Return `undefined` to use the backoff.
   */
  readonly delayMs?: ((error: unknown, attempt: number) => number | undefined) | undefined;
}

/** Holds in the whole cluster, for all steps of all workflows that name it. */
export interface Limit {
  /** Up to 200 bytes. For a limit per customer, put the customer into it. */
  readonly name: string;
  /** How many steps may run at the same time. */
  readonly atOnce?: number | undefined;
  /** How many steps may begin in any second; 0.1 is one in ten seconds. */
  readonly perSecond?: number | undefined;
}

export interface StepOptions<T> {
  /** Also holds for `undo`. */
  readonly retry?: RetryOptions | undefined;
  /**
   * A try that takes longer has failed, and its signal aborts. In milliseconds; `Infinity` for no end.
   * @defaultValue 600_000
   */
  readonly timeoutMs?: number | undefined;
  /**
   * Runs when the run is cancelled. It gets `undefined` for a step that has failed or not finished, and so may or may not have had its effect.
   * @example
   * undo: async (result, { key, undoKey }) => {
   *   const charge = result ?? (await payments.find(key));
   *   if (charge !== undefined) await payments.refund(charge, undoKey);
   * }
   */
  readonly undo?: ((result: T | undefined, context: UndoContext) => unknown) | undefined;
  readonly limit?: Limit | undefined;
  /**
   * Of the steps that wait for a place, those with a higher number go first. From -1000 to 1000.
   * @defaultValue 0
   */
  readonly priority?: number | undefined;
}

export interface ChildOptions<R> {
  /**
   * The id of the child, for others to send to it.
   * @defaultValue the id of this run, a slash and the key of the step
   */
  readonly id?: string | undefined;
  /** Runs when this run is cancelled after the child is done. A child that is not done is cancelled, and undoes its own steps. */
  readonly undo?: ((result: R, context: UndoContext) => unknown) | undefined;
}

/** Names have 1 to 200 characters. A name may be used again, as in a loop. */
export interface Run<M extends WorkflowMessages = WorkflowMessages> {
  readonly id: string;
  /** The `version` of the code that has passed this line first in this round. */
  readonly version: number;
  /** How full the history of this round is, from 0 to 1. Call `run.again` before it reaches 1. It is the same in each replay. */
  readonly usage: number;
  /**
   * Sets the `progress` that `status()` returns. It adds nothing to the history, and a step may call it too.
   * @throws WORKFLOW_TOO_LARGE for more than 10,000 bytes; ACTOR_NOT_SERIALIZABLE
   */
  progress(value: unknown): void;
  /** When the last thing has happened that the function has got, in milliseconds since 1970. It is the same in each replay. */
  now(): number;
  /**
   * Runs `body`, and keeps its result: from then on it never runs again. The function gets a copy of the result.
   * @throws what the last try has thrown, as it comes back from the history: with `name`, `message`, `code` and plain fields.
   */
  step<T>(
    name: string,
    body: (context: StepContext) => T,
    options?: StepOptions<Awaited<T>>,
  ): Promise<Awaited<T>>;
  /** Waits for so many milliseconds, or until a date. */
  sleep(name: string, time: number | Date): Promise<void>;
  /** Takes the oldest message of that name, or of one of the names. Messages that came early are kept. */
  until<const N extends MessageName<M>>(name: N | readonly N[]): Promise<Received<M, N>>;
  /** Returns `undefined` if no message has arrived within `timeoutMs`, or by the date. A deadline in the past only checks for waiting messages. */
  until<const N extends MessageName<M>>(
    name: N | readonly N[],
    deadline: { readonly timeoutMs: number } | Date,
  ): Promise<Received<M, N> | undefined>;
  /**
   * Starts a run of another workflow, or of this one, and waits for its result. It waits on while the child is stuck.
   * @throws WORKFLOW_CANCELLED when the child is cancelled. Unless that is caught, this run is cancelled too.
   */
  child<C extends WorkflowMessages>(
    name: string,
    protocol: Protocol<C>,
    input: InputOf<C>,
    options?: ChildOptions<ResultOf<C>>,
  ): Promise<ResultOf<C>>;
  /** `return run.again(input)` begins a new round without history. Messages that wait are carried over; steps before it can't be undone. */
  again(input: InputOf<M>): Promise<never>;
  /** `throw run.cancel(why)` undoes the steps, the newest first, and ends the run. */
  cancel(why: string): Error;
}
