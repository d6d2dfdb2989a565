// Connects the testkit's stores to the processes that open them. A test creates `fakePostgres()` by itself, so this is
// how `testCluster` finds that store, even inside a wrapper, and how it adds delays and crashes to it.

import { ActorError, type Runtime, type StateStore } from '@actor/core';
import { interceptRequests, type StoreInterceptor } from './store-requests.ts';

const storesByProcess = new WeakMap<Runtime, readonly StateStore[]>();
const connectorsByProcess = new WeakMap<Runtime, (store: StateStore) => StateStore>();
const runsByStore = new WeakMap<StateStore, object>();

/** Returns one entry for each time that the process has opened a store. */
export const storesOpenedBy = (runtime: Runtime): readonly StateStore[] => storesByProcess.get(runtime) ?? [];

/**
 * Returns the store as the process sees it.
 * @param runtime - Undefined if a test calls the store's factory without a node.
 */
export function openStore(runtime: Runtime | undefined, store: StateStore): StateStore {
  if (runtime === undefined) return store;
  storesByProcess.set(runtime, [...storesOpenedBy(runtime), store]);
  return connectorsByProcess.get(runtime)?.(store) ?? store;
}

/**
 * Intercepts the requests to every store that the process opens. The first interceptor is the closest to the store.
 * @param run - Identifies one run of a test that is repeated. A store may belong to only one such run.
 */
export function interceptStores(
  runtime: Runtime,
  run: object,
  interceptors: readonly StoreInterceptor[],
): void {
  connectorsByProcess.set(runtime, (store) => {
    if ((runsByStore.get(store) ?? run) !== run)
      throw new ActorError(
        'ACTOR_CONFIG_INVALID',
        'This fakePostgres() has the data of another seed or repetition. Create it in the option beforeEach.',
      );
    runsByStore.set(store, run);
    return interceptors.reduce(interceptRequests, store);
  });
}
