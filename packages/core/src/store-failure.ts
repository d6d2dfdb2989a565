// Detects whether a call failed because of a state store. The store's own error is hard to recognize: it may
// be deep in the chain of causes, may have any code or none, and may come from another node. Each error that
// wraps it therefore records the kind of store failure in `details.store`.

import { isActorError } from './errors.ts';
import { isError } from './thrown.ts';

/**
 * How a store failed: `full` if it has no space for the write, or `unavailable` if it failed or didn't
 * respond.
 */
export type StoreFailure = 'full' | 'unavailable';

interface StoreDetails {
  readonly store?: StoreFailure | undefined;
  /** True if one value has exceeded a size limit. Unlike a full store, that doesn't pass with time. */
  readonly isValueTooLarge?: true | undefined;
  /** True if the store is expected to recover by itself. This makes the error retryable, whatever its code. */
  readonly isStoreOutage?: true | undefined;
}

const causesMax = 8;
/**
 * The errors that a store threw because it was unavailable. They are tracked in a set instead of getting a
 * property, because a handler must receive the store's error unchanged.
 */
const outageErrors = new WeakSet<object>();

/**
 * Returns `'full'` or `'unavailable'` if a store caused the error, on this node or on another one, and otherwise undefined.
 *
 * @example
 * const error = await cart.ask.add('book').catch((thrown: unknown) => thrown);
 * if (storeFailureOf(error) === 'full') console.log('Try again later.');
 */
export function storeFailureOf(error: unknown): StoreFailure | undefined {
  return findInCauses(error, classifyErrorIgnoringCauses);
}

/** Records that a store threw the error because it is unavailable, for errors whose code does not say so. */
export function markStoreOutage(error: unknown): void {
  if (typeof error === 'object' && error !== null) outageErrors.add(error);
}

/** Returns the fields to add to the `details` of an error that wraps `cause`. */
export function storeDetails(cause: unknown): StoreDetails {
  const store = storeFailureOf(cause);
  if (store === undefined) return {};
  if (store === 'unavailable' && findInCauses(cause, (error) => isOutage(error) || undefined))
    return { store, isStoreOutage: true };
  const isValueTooLarge = findInCauses(
    cause,
    (error) => (isActorError(error) && error.details['isValueTooLarge'] === true) || undefined,
  );
  return isValueTooLarge ? { store, isValueTooLarge } : { store };
}

const isOutage = (error: object): boolean =>
  classifyErrorIgnoringCauses(error) === 'unavailable' &&
  (isActorError(error) ? error.retryable : isError(error));

/** Returns the first result of `read` that is not undefined, for the error and then for each of its causes. */
export function findInCauses<T>(error: unknown, read: (error: object) => T | undefined): T | undefined {
  let current = error;
  try {
    for (let depth = 0; depth < causesMax && typeof current === 'object' && current !== null; depth += 1) {
      const found = read(current);
      if (found !== undefined) return found;
      current = (current as Error).cause;
    }
  } catch {
    // User code can throw an object whose getters throw.
  }
  return undefined;
}

function classifyErrorIgnoringCauses(error: object): StoreFailure | undefined {
  if (outageErrors.has(error)) return 'unavailable';
  // ACTOR_REFUSED is skipped because the application defines its `details`, where a `store` field could mean
  // anything.
  if (!isActorError(error) || error.code === 'ACTOR_REFUSED') return undefined;
  if (error.details['isApplicationError'] === true) return undefined;
  if (error.code === 'ACTOR_STORAGE_FULL') return 'full';
  if (error.code === 'ACTOR_STORAGE_UNAVAILABLE' || error.code === 'ACTOR_STORAGE_IO') return 'unavailable';
  const { store } = error.details;
  return store === 'full' || store === 'unavailable' ? store : undefined;
}

/** Returns true if a store has no room at all, as opposed to rejecting one value that is too large. */
export function isStoreFull(error: unknown): boolean {
  return storeFailureOf(error) === 'full' && storeDetails(error).isValueTooLarge !== true;
}
