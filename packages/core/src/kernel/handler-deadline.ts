// The deadline of one asynchronous handler. The actor awaits `result` instead of the handler's own promise, so a
// handler that never settles takes the same path as one that has thrown.

import type { ActorError } from '../errors.ts';
import { handlerTimeoutError } from '../contract/caller-errors.ts';
import type { Runtime, Timer } from '../runtime/runtime.ts';
import { timeoutClockOf } from '../runtime/time-skipping.ts';

export interface HandlerDeadlineOptions {
  readonly runtime: Runtime;
  readonly timeoutMs: number;
  /** Called when the deadline passes, with the error that `result` has rejected with. */
  readonly onPassed: (error: ActorError) => void;
}

export class HandlerDeadline {
  /** Settles like the handler, or rejects at the deadline. */
  readonly result: Promise<unknown>;
  hasPassed = false;
  #timer: Timer | undefined;

  constructor(handler: PromiseLike<unknown>, { runtime, timeoutMs, onPassed }: HandlerDeadlineOptions) {
    this.result = new Promise((resolve, reject) => {
      this.#timer = timeoutClockOf(runtime).after(timeoutMs, () => {
        const error = handlerTimeoutError(timeoutMs);
        this.hasPassed = true;
        // The rejection comes first, so that the actor sees it before the aborted handler continues.
        reject(error);
        onPassed(error);
      });
      const settled = Promise.resolve(handler);
      // The write that follows a handler can't be taken back, so the deadline doesn't cover it.
      const cancel = (): void => this.cancel();
      settled.then(cancel, cancel);
      settled.then(resolve, reject);
    });
  }

  cancel(): void {
    this.#timer?.cancel();
  }
}
