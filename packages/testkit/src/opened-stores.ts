// Connects the testkit's stores to the processes that open them. A test creates `fakePostgres()` by itself, so this is
// how `testCluster` finds that store, even inside a wrapper, and how it adds delays and crashes to it.

import { ActorError, type Runtime, type StateStore } from '@actor/core';
import { storeObservers } from '@actor/core/internal';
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

/** Where a store that is not the testkit's holds its data. */
export type OtherStore = 'memory' | 'durable';

/**
 * Calls `listener` for each store of the process that is not the testkit's, before that store starts. The listener may
 * throw to reject the store, and replaces any earlier one.
 */
export function onOtherStore(runtime: Runtime, listener: (store: OtherStore) => void): void {
  let openedCount = 0;
  storeObservers.set(runtime, (store, backends) => {
    const hasOpenedOwn = storesOpenedBy(runtime).length > openedCount;
    openedCount = storesOpenedBy(runtime).length;
    // A factory may wrap a store of the testkit, which reports no backend.
    if (hasOpenedOwn && backends.length === 0) return;
    const others = backends.length > 0 ? backends : [store];
    const isInMemory = others.every(({ scope, durable }) => scope === 'node' && durable === false);
    listener(isInMemory ? 'memory' : 'durable');
  });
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
