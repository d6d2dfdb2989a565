// Tests the caller of an entity whose state is loaded just after its node has begun to stop its actors.

import { ask, durable, memoryStateStore, protocol } from '@actor/core';
import { expect, test, vi } from 'vitest';
import { World } from '../world.ts';

test('a call to an entity that can no longer start on a stopping node is retryable', async () => {
  const world = new World();
  const { simulation } = world;
  const cluster = await world.start('a', { joinAddresses: [] });
  const store = memoryStateStore()();
  const counter = durable(protocol('counter', { add: ask() }), { state: () => ({}), on: { add() {} } });
  const counters = cluster.entities(counter, { store: () => store, stateLoss: 'accepted', shards: 1 });
  await simulation.settle(counters.get('warm').ask.add());
  const load = store.load.bind(store);
  let stopped: Promise<void> | undefined;
  vi.spyOn(store, 'load').mockImplementation((key, ...rest) => {
    if (key === 'counter/late') stopped = cluster.system.stop();
    return load(key, ...rest);
  });
  const call = simulation.settle(counters.get('late').ask.add());
  await expect(call).rejects.toMatchObject({ retryable: true, outcome: 'none' });
  expect(stopped).toBeDefined();
});
