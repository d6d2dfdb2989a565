// Finds out which async functions are waiting for a promise. JavaScript has no API for that, so this file
// reads V8's async stack traces, which list the chain of functions that await each other.
//
// V8 follows the chain through `Promise.all`, and through a `Promise.race` that has not settled. It stops at
// a promise that has settled, and at a promise that is awaited in more than one place.

import { captureCallSites } from '../replay/race-detection.ts';
import type { SettleCallback } from '../replay/run-promise.ts';

export interface Awaiters {
  /**
   * The number of async functions and promise combinators, such as `Promise.all`, in the chain that awaits
   * the promise.
   */
  readonly count: number;
  /**
   * True if the workflow function is waiting for the promise, directly or through other async functions.
   * False if only a background branch is waiting for it.
   */
  readonly reachesWorkflow: boolean;
}

const stackFramesMax = 200;

/**
 * Calls the workflow function and awaits it. If an async stack trace ends with this function's frame, the
 * workflow function is awaiting the traced code.
 */
export async function awaitWorkflowFunction(body: () => unknown): Promise<unknown> {
  return await new Promise((resolve) => resolve(body()));
}

// The name is set explicitly, because a minifier gives many functions the same short name.
Object.defineProperty(awaitWorkflowFunction, 'name', { value: 'the workflow function' });

/** Returns the chain of async functions that await the currently running code. */
export function currentAwaiters(): Awaiters {
  const sites = captureCallSites(stackFramesMax).filter((site) => site.isAsync());
  return {
    count: sites.length,
    reachesWorkflow: sites.at(-1)?.getFunctionName() === awaitWorkflowFunction.name,
  };
}

/**
 * Finds the async functions that are waiting for a promise, and passes them to `report` in the next
 * microtask.
 * @param outlet - The promise's `resolve` function, or a callback that forwards its outcome. It is only used
 * to locate the promise in an async stack trace, and is never called.
 */
export function findAwaiters(outlet: SettleCallback, report: (awaiters: Awaiters) => void): void {
  void Promise.resolve()
    .then(() => {
      report(currentAwaiters());
      return new Promise(() => {});
    })
    .then(outlet);
}
