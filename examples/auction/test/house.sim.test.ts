// Three nodes that crash and lose each other. A seed that fails once fails again.

import { reliable } from '@actor/core';
import { fileStorage, raft } from '@actor/raft';
import { simulate } from '@actor/testkit';
import { expect, test } from 'vitest';
import { Auction } from '../src/auction.ts';
import { openHouse } from '../src/house.ts';

test(
  'a bid that was taken is never lost, and the auction ends, whatever happens to its nodes',
  { tags: 'long' },
  async () => {
    const taken = new Set<number>();
    await simulate({
      seed: 1,
      faults: ['crash', 'partition'],
      config: { consensus: raft({ storage: fileStorage({ dir: 'data' }) }) },
      // The program of each node, which begins again after a crash. Every node makes bids of its own.
      workload({ nodeId, nodeIds, cluster, every, started, runtime }) {
        const lot = reliable(openHouse(cluster).auctions.get('lamp'));
        void started.then(() => lot.tell.open({ lowest: 1, forMs: 20_000 }, { key: 'open' })).catch(() => {});
        every(200, async () => {
          const amount = Math.floor(runtime.wallMs()) * nodeIds.length + nodeIds.indexOf(nodeId);
          const isTaken = await lot.tell.bid({ bidder: nodeId, amount }).then(
            () => true,
            () => false,
          );
          if (isTaken) taken.add(amount);
        });
      },
      async check({ cluster }) {
        const lot = cluster.entities(Auction).get('lamp');
        const kept = new Set<number>();
        for await (const { amount } of lot.stream.watch({ from: 0 })) kept.add(amount);
        expect(taken.size).toBeGreaterThan(0);
        expect([...taken].filter((amount) => !kept.has(amount))).toEqual([]);
      },
    });
  },
);
