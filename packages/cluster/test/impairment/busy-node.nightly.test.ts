// Tests that load balancing doesn't keep a node empty after its fault has ended.

import { expect, onTestFinished, test } from 'vitest';
import { BusyWorld } from '../simulations/busy-world.ts';

test('a node that was busy before it gave up gets its share back within a minute', async () => {
  const world = new BusyWorld();
  onTestFinished(() => world.stop());
  await world.join({ a: 1, b: 1, c: 1 });
  const name = world.node('a').leader() === 'b' ? 'c' : 'b';
  const ownedCount = (): number => world.shardCounts()['abc'.indexOf(name)] ?? 0;
  const stopLoad = world.keepBusy('job', (await world.idsOwnedBy(name)).slice(0, 1), 0.9, 50);
  await world.advanceIntervals(4);
  stopLoad();

  const delay = (delayMinMs: number): void => {
    for (const side of ['to', 'from'])
      world.network.setDelay({ delayMinMs, delayMeanMs: 1 }, { [side]: name });
  };
  delay(400);
  await world.simulation.runUntil(() => world.node(name).inspect().ownership?.isWithdrawn === true);
  await world.simulation.advance(2_000);
  expect(ownedCount()).toBe(0);
  delay(0);
  await world.simulation.runUntil(() => ownedCount() >= 10, { withinMs: 60_000 });
});
