// A store in memory with latency and a limited number of connections. Like a database, it can't withdraw a call.

import { memoryStateStore, type Runtime, type StateStoreFactory } from '@actor/core';
import { pause } from '@actor/core/plugin';

export function slowStore(
  runtime: Runtime,
  latencyMs: () => number,
  connections = Infinity,
  createStore: StateStoreFactory = memoryStateStore(),
): StateStoreFactory {
  const waiting: (() => void)[] = [];
  let busyCount = 0;
  const slowDown = (holder: object, method: string): void => {
    const call = (Reflect.get(holder, method) as (...given: unknown[]) => unknown).bind(holder);
    Reflect.set(holder, method, async (...given: unknown[]) => {
      if (busyCount >= connections) await new Promise<void>((resolve) => waiting.push(resolve));
      else busyCount += 1;
      await pause(runtime, latencyMs());
      const next = waiting.shift();
      if (next === undefined) busyCount -= 1;
      else next();
      return call(...given);
    });
  };
  return (context) => {
    const store = createStore(context);
    for (const method of ['load', 'save', 'append']) slowDown(store, method);
    for (const method of ['get', 'range']) if (store.items !== undefined) slowDown(store.items, method);
    return store;
  };
}
