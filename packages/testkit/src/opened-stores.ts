// Records which of the testkit's stores each process has opened. A test creates `fakePostgres()` by itself, so this is
// how `testCluster` finds that store, even inside a wrapper.

import type { Runtime, StateStore } from '@actor/core';

const storesByProcess = new WeakMap<Runtime, readonly StateStore[]>();

/** Returns one entry for each time that the process has opened a store. */
export const storesOpenedBy = (runtime: Runtime): readonly StateStore[] => storesByProcess.get(runtime) ?? [];

/** @param runtime - Undefined if a test calls the store's factory without a node. */
export function recordOpenedStore(runtime: Runtime | undefined, store: StateStore): void {
  if (runtime !== undefined) storesByProcess.set(runtime, [...storesOpenedBy(runtime), store]);
}
