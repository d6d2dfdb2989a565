import { replicatedState } from '@actor/cluster';
import { ask, protocol } from '@actor/core';
import { pause } from '@actor/core/plugin';
import { expect, test } from 'vitest';

import { startCluster } from '../../postgres/test/default-cluster.ts';
import { workflow, workflows } from '../src/index.ts';

test('a run continues after its heartbeat lease has expired briefly, and repeats no step', async () => {
  const { simulation, follower } = await startCluster();
  const { cluster, runtime, holdsLease } = follower;
  const seen: string[] = [];
  const order = workflow(protocol('order', { run: ask<void, void>() }), async (run) => {
    seen.push('started');
    await run.step('charge', async () => {
      seen.push('charged');
      await pause(runtime, 100);
      // Virtual time stands still within a step, so the wall clock expires the lease.
      runtime.jump(3_000);
    });
    await run.step('ship', () => void seen.push(holdsLease() ? 'shipped' : 'shipped without a lease'));
  });
  const orders = workflows(cluster, order, { shards: 1, store: replicatedState() });
  await simulation.settle(orders.get('a').run());
  expect(seen).toEqual(['started', 'charged', 'shipped']);
});
