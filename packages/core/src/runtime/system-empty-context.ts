// Runs code outside every AsyncLocalStorage context. Otherwise a web request would leak its context to every
// actor that it activates, and stay in memory as long as any timer that it set. A handler that calls
// `enterWith` would also leak its context to the next handler.

import { AsyncLocalStorage, AsyncResource } from 'node:async_hooks';

const emptyResource = new AsyncResource('ACTOR');
// A new `AsyncResource` captures the current `AsyncLocalStorage` values, for example those of a web request
// during which this module is first imported. Node.js stores them under these symbols, so they are cleared
// here.
for (const key of Object.getOwnPropertySymbols(emptyResource)) {
  if (key.description === 'kResourceStore' || key.description === 'context_frame')
    Reflect.set(emptyResource, key, undefined);
}

/**
 * True before Node.js 24, where `enterWith` writes its value to the current async resource. Each call then
 * needs its own resource, so that values don't leak between calls. An object that inherits from
 * `emptyResource` serves as one, and is several times cheaper than a new `AsyncResource`.
 */
const isContextStoredOnResource = 'kResourceStore' in new AsyncLocalStorage();

/** Returns a function that calls its argument in the async context that is current now. */
export function captureContext(): <R>(body: () => R) => R {
  const resource = new AsyncResource('ACTOR');
  return (body) => resource.runInAsyncScope(body);
}

/**
 * Calls `body` in a new, empty async context. A context that `body` enters with `enterWith` stays with the work that `body` starts: neither
 * the caller nor a later call sees it.
 */
export function runInEmptyContext<R>(body: () => R): R;
export function runInEmptyContext<A, R>(body: (first: A) => R, first: A): R;
export function runInEmptyContext<A, B, R>(body: (first: A, second: B) => R, first: A, second: B): R;
export function runInEmptyContext<R>(
  body: (first?: unknown, second?: unknown) => R,
  first?: unknown,
  second?: unknown,
): R {
  const scope = isContextStoredOnResource ? (Object.create(emptyResource) as AsyncResource) : emptyResource;
  return scope.runInAsyncScope(body, undefined, first, second);
}
