// The points at which the rules of a non-strict run observe the workflow function. A strict run has no hooks.

import type { HistoryEntry } from '../status.ts';
import type { Step } from './replay.ts';

/**
 * A function that forwards the outcome of a promise: either the promise's own
 * `resolve`, or a callback passed to its `then`.
 */
export type SettleCallback = (value: unknown) => unknown;

/** A callback that is notified of each subscriber of a promise. `outlet` is undefined for an `await`. */
export type PromiseSubscriberObserver = (outlet: SettleCallback | undefined, isRace: boolean) => void;

export interface RunHooks {
  /** Calls the workflow function. */
  callFunction(body: () => unknown): Promise<unknown>;
  /** Returns the value of `run.version`. */
  readVersion(): number;
  /** Called when the function requests a step. Returns the observer of the step's promise, if any. */
  onRequest(step: Step, resolve: SettleCallback): PromiseSubscriberObserver | undefined;
  /** Calls `settle`, which passes the outcome of the step to the function. */
  deliver(step: Step, entry: HistoryEntry, settle: () => void): void;
}
