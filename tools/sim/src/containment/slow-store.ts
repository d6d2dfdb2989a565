// Wraps a store so that the calls of entities take longer, and share a few connections.
import type { Runtime, StateStore } from '@actor/core';
import { pause } from '@actor/core/plugin';

interface Slowness {
  readonly runtime: Runtime;
  readonly connections: number;
  readonly latencyMs: () => number;
}

export function slowStore(store: StateStore, { runtime, connections, latencyMs }: Slowness): StateStore {
  const waiting: (() => void)[] = [];
  let busy = 0;
  const slow =
    <A extends unknown[], R>(call: (...given: A) => Promise<R>) =>
    async (...given: A): Promise<R> => {
      if (busy < connections) busy += 1;
      else await new Promise<void>((resolve) => waiting.push(resolve));
      await pause(runtime, latencyMs());
      const next = waiting.shift();
      if (next === undefined) busy -= 1;
      else next();
      return call(...given);
    };
  const { items } = store;
  return {
    ...store,
    save: slow(store.save.bind(store)),
    ...(items !== undefined && { items: { ...items, get: slow(items.get.bind(items)) } }),
  };
}
