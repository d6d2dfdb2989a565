// This test uses the system runtime, because a simulation can't tell microtasks from turns of the event loop.

import { ClusterManager } from '@actor/cluster';
import { memoryStateStore, silentLogger, type StateStoreFactory, systemRuntime } from '@actor/core';
import { memory, memoryFabric } from '@actor/transport-memory';
import { expect, onTestFinished, test, vi } from 'vitest';
import { workflow, workflows } from '../src/index.ts';
import { ids, Job } from './world.ts';

test('the jobs of a batch that finish in one turn of the event loop share one write', async () => {
  // The clock stands still, so that the batch doesn't yield to the event loop on a slow machine.
  const runtime = { ...systemRuntime(), monotonicMs: () => 0 };
  const transport = memory({ fabric: memoryFabric() });
  const cluster = new ClusterManager({
    clusterName: 'shop',
    nodeName: 'a',
    transport,
    runtime,
    logger: silentLogger,
  });
  onTestFinished(() => cluster.stop());
  await cluster.start();
  const writtenKeys: (() => string[])[] = [];
  const store: StateStoreFactory = (context) => {
    const made = memoryStateStore()(context);
    for (const spy of [vi.spyOn(made, 'save'), vi.spyOn(made, 'append')])
      writtenKeys.push(() => spy.mock.calls.map(([key]) => key));
    return made;
  };
  const job = workflow(Job, (run, input) => run.step('work', () => input));
  const runs = workflows(cluster, job, { store, stateLoss: 'accepted' });
  await runs.startAll(ids(100), { key: 'news' });
  await vi.waitUntil(() => runs.count({ where: { state: 'done' } }), { timeout: 30_000 });
  const writes = writtenKeys.flatMap((keys) => keys()).filter((key) => key === 'job/news/batch-0');
  expect(writes).toHaveLength(2);
});
