// Time is simulated: a minute passes at once.

import { ClusterManager } from '@actor/cluster';
import { isRefusal, reliable, silentLogger } from '@actor/core';
import { Simulation } from '@actor/core/testkit';
import { raft } from '@actor/raft';
import { memory, memoryFabric } from '@actor/transport-memory';
import { expect, test } from 'vitest';
import { Auction } from '../src/auction.ts';
import { openHouse } from '../src/house.ts';

const minuteMs = 60_000;

/** Only an entity keeps its state, so the test has a cluster of one node. */
async function oneNode() {
  const simulation = new Simulation({ seed: 1 });
  const cluster = new ClusterManager({
    clusterName: 'test',
    nodeName: 'one',
    runtime: simulation.runtime('one'),
    transport: memory({ fabric: memoryFabric() }),
    consensus: raft(),
    logger: silentLogger,
  });
  await simulation.settle(cluster.start());
  return { simulation, ...openHouse(cluster) };
}

test(
  'an auction refuses bids that are too low or too late, and leaves the catalogue when it ends',
  { tags: 'long' },
  async () => {
    const { simulation, auctions, catalogue } = await oneNode();
    const lot = reliable(auctions.get('lamp'));
    const bid = (amount: number) => simulation.settle(lot.tell.bid({ bidder: 'ada', amount }));
    await simulation.settle(lot.tell.open({ lowest: 10, forMs: minuteMs }));
    await bid(10);
    const tooLow = await bid(10).catch((error: unknown) => error);
    expect(isRefusal(tooLow, Auction, 'tooLow') && tooLow.details.atLeast).toBe(11);
    expect(await simulation.settle(catalogue.ask.open())).toMatchObject([{ id: 'lamp' }]);

    await simulation.advance(minuteMs);
    expect(isRefusal(await bid(12).catch((error: unknown) => error), Auction, 'closed')).toBe(true);
    expect(await simulation.settle(catalogue.ask.open())).toEqual([]);
  },
);

test('a watcher gets each bid, and the end', async () => {
  const { simulation, auctions } = await oneNode();
  const lot = reliable(auctions.get('lamp'));
  await simulation.settle(lot.tell.open({ lowest: 10, forMs: minuteMs }));
  const seen: number[] = [];
  const watched = (async () => {
    for await (const { amount } of auctions.get('lamp').stream.watch({ from: 0 })) seen.push(amount);
  })();
  for (const amount of [10, 15]) await simulation.settle(lot.tell.bid({ bidder: 'ada', amount }));
  await simulation.settle(watched, { withinMs: 2 * minuteMs });
  expect(seen).toEqual([10, 15]);
});
