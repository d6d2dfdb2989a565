// The points at which the rules of a non-strict run observe the workflow function. A strict run has no hooks.

import type { HistoryEntry } from '../contract/status.ts';
import type { Step } from './replay.ts';
import type { PromiseSubscriberObserver, SettleCallback } from './run-promise.ts';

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
