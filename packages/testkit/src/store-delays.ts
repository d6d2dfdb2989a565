// Makes the testkit's stores as slow as a database. A request and its reply each take time on the process's clock, so a
// crash can lose either one. The delays are kept by process, because a test creates `fakePostgres()` by itself.

import { ActorError, type Runtime, type StateStore } from '@actor/core';
import type { SimulatedRuntime } from '@actor/core/testkit';
import type { Variation } from './variation.ts';

const wrappersByProcess = new WeakMap<Runtime, (store: StateStore) => StateStore>();
const variationsByStore = new WeakMap<StateStore, Variation>();
const parts = new Set<unknown>(['index', 'queue', 'items']);
const requests = new Set<unknown>([
  ...['load', 'read', 'save', 'saveWithin', 'append', 'delete'],
  ...['keys', 'find', 'count', 'putRow', 'putTimes', 'due', 'heads', 'update', 'get', 'range', 'clear'],
]);

/** Returns the store as the process sees it. */
export const withStoreDelays = (runtime: Runtime | undefined, store: StateStore): StateStore =>
  (runtime && wrappersByProcess.get(runtime)?.(store)) ?? store;

export function setStoreDelays(runtime: SimulatedRuntime, variation: Variation): void {
  const travel = (): Promise<void> =>
    new Promise((resolve) => runtime.input(variation.storeDelayMs(), resolve));
  const get = (target: object, name: string | symbol): unknown => {
    const member: unknown = Reflect.get(target, name);
    if (parts.has(name)) return wrap(member as object);
    if (typeof member !== 'function') return member;
    if (!requests.has(name)) return member.bind(target);
    return (...args: unknown[]) => {
      // The caller may reuse its bytes as soon as this call returns.
      const copies = args.map((one) => (ArrayBuffer.isView(one) ? new Uint8Array(one as Uint8Array) : one));
      const result = travel().then((): unknown => member.apply(target, copies));
      // The fake database commits a transaction's statements when this write resolves. No crash may separate the two.
      return name === 'saveWithin' ? result : result.then(travel, travel).then(() => result);
    };
  };
  const wrappers = new Map<object, object>();
  function wrap<T extends object>(target: T): T {
    if (!wrappers.has(target)) wrappers.set(target, new Proxy(target, { get }));
    return wrappers.get(target) as T;
  }
  wrappersByProcess.set(runtime, (store) => {
    if ((variationsByStore.get(store) ?? variation) !== variation)
      throw new ActorError(
        'ACTOR_CONFIG_INVALID',
        'This fakePostgres() has the data of another seed. Create it in the option beforeEach.',
      );
    variationsByStore.set(store, variation);
    return wrap(store);
  });
}
