// The entry point of a contender's process in the benchmark of a viewer's cost. Each write of a `durable()` entity adds
// to a counter next to a list. With the contender `watched`, a view of that counter is computed for every write.
import { ask, durable, live, protocol, view } from '@actor/core';
import { serveBenchmark } from '../contender-process.ts';
import { withDataDir } from '../on-disk.ts';
import { startStoreNode } from './store-node.ts';
import type { Sample } from '../workload.ts';
import { itemCounts } from './section.ts';

const List = protocol('list', { add: ask<void, number>(), count: view<void, number>() });

const listOf = (length: number) =>
  durable(List, {
    state: () => ({
      count: 0,
      items: Array.from({ length }, (_, id) => ({ id, text: `item ${id}`.padEnd(90, '.'), isDone: false })),
    }),
    views: { count: ({ state }) => state.count },
    on: { add: (ctx) => (ctx.state.count += 1) },
  });

serveBenchmark(({ contender, workload }) =>
  withDataDir(async (dir) => {
    const { cluster, store, stop } = await startStoreNode('memory', dir);
    const definition = listOf(itemCounts[workload as keyof typeof itemCounts]);
    const list = cluster.entities(definition, { store, stateLoss: 'accepted' }).get('one');
    const watch = contender === 'watched' ? live(list).count() : undefined;
    const unsubscribe = watch?.subscribe(() => {});
    return {
      async round(roundMs): Promise<Sample> {
        const before = { ms: performance.now(), cpu: process.cpuUsage() };
        let writes = 0;
        for (; performance.now() - before.ms < roundMs; writes += 1) {
          const count = await list.ask.add();
          // The read ends the pause between updates, which would hide the cost of most writes.
          if (watch !== undefined && (await watch.get()) !== count)
            throw new Error('The view is out of date.');
        }
        const { user, system } = process.cpuUsage(before.cpu);
        return { cpuUs: (user + system) / writes };
      },
      stop: () => (unsubscribe?.(), stop()),
    };
  }),
);
