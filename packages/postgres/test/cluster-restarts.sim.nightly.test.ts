import { mixedWorkload } from '@actor/testkit/plugin';
import { simulate } from '@actor/testkit';
import { describe, expect, test } from 'vitest';

import { seeds } from '../../testkit/test/seeds.ts';
import { run, shortLeaseMs } from './simulated-cluster.ts';
import { SimulatedDatabase } from './simulated-database.ts';

describe('five nodes with consensus through a database', () => {
  test.each(seeds({ first: 301, count: 8 }))(
    'all cluster invariants hold under random faults and database restarts, with seed %i',
    async (seed) => {
      const { violations, epochs } = await run(seed, { reconfigure: seed % 2 === 1 }, { restarts: true });
      expect(violations).toEqual([]);
      expect(epochs.length).toBeGreaterThan(0);
    },
  );
});

test('all cluster invariants hold while shards are rebalanced by load', async () => {
  const database = new SimulatedDatabase();
  let moves = 0;
  await simulate({
    seed: 1,
    faults: [],
    workload: mixedWorkload({ hotEntities: true, clients: 1, everyMs: 500 }),
    config: {
      consensus: database.consensus,
      leaseMs: shortLeaseMs,
      rebalanceMinLoad: 0.005,
      rebalanceIntervalMs: 300,
    },
    outside: (simulation) => database.begin(simulation, {}),
    check: ({ processes }) => {
      for (const { cluster } of processes.values()) moves += cluster.inspect().ownership?.moves?.load ?? 0;
    },
  });
  expect(moves).toBeGreaterThan(0);
});
