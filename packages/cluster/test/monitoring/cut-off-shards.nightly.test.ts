import { expect, test } from 'vitest';
import { startCounters } from '../replicated-store/counters.ts';
import { World } from '../world.ts';

test('a node that is cut off counts no shards, and counts its share again when it returns', async () => {
  const world = new World();
  const owned = () => [...'abc'].map((name) => world.node(name).inspect().shards[0]?.owned);
  await startCounters(world, 'abc');
  await world.simulation.advance(3_000);
  expect(owned()).toEqual([2, 2, 2]);
  world.network.isolate('c');
  await world.simulation.advance(15_000);
  expect(owned()).toEqual([3, 3, 0]);
  world.network.heal();
  await world.simulation.advance(15_000);
  expect(owned()).toEqual([2, 2, 2]);
  await world.stop();
});
