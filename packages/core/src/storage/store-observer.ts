// Tells `@actor/testkit` which stores a node creates. A process in production has no observer.

import type { Runtime } from '../runtime/runtime.ts';
import type { StateStore } from './state-store.ts';

/**
 * Called when a store's factory has returned, before the store starts. It may throw to reject the store.
 * @param backends - the stores that the factory has reported through `onCreated`
 */
export type StoreObserver = (store: StateStore, backends: readonly StateStore[]) => void;

/** The observer of each process. */
export const storeObservers: WeakMap<Runtime, StoreObserver> = new WeakMap();
