// Runs background work outside the caller's async context. A node that is started during one request must not leak that request's context
// into all later work.

import type { Runtime } from '@actor/core';

/** Calls `body` outside all of the caller's `AsyncLocalStorage` contexts, and returns its result. */
export function outsideAsyncContext<T>(
  runtime: Pick<Runtime, 'microtask'>,
  body: () => Promise<T>,
): Promise<T> {
  return new Promise((resolve, reject) => runtime.microtask(() => void body().then(resolve, reject)));
}
