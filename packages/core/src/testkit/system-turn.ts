// Drives a simulation from the real event loop, which no other part of the testkit uses. Each simulated event
// runs after an immediate of its own. Node drains all microtasks between two immediates, so simulated code can
// use `await`.
//
// The fake timers of Jest, Vitest and Node replace `setImmediate` or `queueMicrotask`, possibly before this
// module is loaded. They leave `scheduler.yield()` and promises alone, so this file uses only those. A message
// port would work too, but costs several times as much per event.

import { scheduler } from 'node:timers/promises';

import { runInEmptyContext } from '../runtime/system-empty-context.ts';

const settled = Promise.resolve();
const queueReaction = (body: () => void): void => void settled.then(body);
const queueImmediate = (body: () => void): void => void scheduler.yield().then(body);

/** Queues `body` as a microtask, outside any async context. */
export function queueMicrotaskWithoutContext(body: () => void): void {
  runInEmptyContext(queueReaction, body);
}

/**
 * The number of immediates that are queued at once. Batching them is faster than running a full event loop
 * iteration for each simulated event.
 */
const immediatesPerBatch = 64;

/**
 * Calls `step` repeatedly until it returns false, each time after an immediate of its own and outside any async
 * context. Rejects if `step` throws.
 */
export function stepOnImmediatesUntilDone(step: () => boolean): Promise<void> {
  return new Promise((resolve, reject) => {
    let isDone = false;
    const turn = (): void => {
      if (isDone) return;
      try {
        isDone = !step();
        if (isDone) resolve();
      } catch (error) {
        isDone = true;
        reject(error);
      }
    };
    const round = (): void => {
      if (isDone) return;
      for (let count = 0; count < immediatesPerBatch; count += 1) queueImmediate(turn);
      queueImmediate(round);
    };
    runInEmptyContext(queueImmediate, round);
  });
}
