import { type Fault, type FaultSchedule, RandomStream } from '@actor/core/testkit';
import { gossip } from '@actor/gossip';
import { mixedWorkload } from '@actor/testkit/plugin';
import { describe, expect, test } from 'vitest';

import { seeds } from '../../testkit/test/seeds.ts';
import { run } from './simulated-cluster.ts';

/** A workload without a store, because a store backed by the log would lose states along with the log. */
const withoutStore = { workload: mixedWorkload({}) };

/** Returns stalls around the length of a lease of 8 s, partly during a rolling restart. */
function stalls(seed: number): FaultSchedule {
  const random = new RandomStream(seed);
  const names = [1, 2, 3, 4, 5].map((number) => `node-${number}`);
  const faults: Fault[] = [];
  for (let atMs = 7_000; atMs < 32_000; atMs += 2_000 + random.below(5_000)) {
    const [node = '', ...others] = random.shuffle(names);
    const forMs = 4_000 + random.below(7_000);
    faults.push({ kind: 'pause', atMs, forMs, node, suspended: random.chance(0.3) });
    if (random.chance(0.5)) faults.push({ kind: 'partition', atMs, forMs, groups: [[node], others] });
    else faults.push({ kind: 'leave', atMs, forMs: 1_000, node: random.pick(others) });
  }
  return { faults };
}

describe('five nodes with consensus through a database', () => {
  test.each(seeds({ first: 401, count: 8 }))(
    'all cluster invariants hold when the database loses recent writes, with seed %i',
    async (seed) => {
      const workload = mixedWorkload({ reconfigure: seed % 2 === 1 });
      const { violations, epochs, hasLost } = await run(seed, { workload }, { restarts: true, losses: true });
      expect(violations).toEqual([]);
      expect(Math.max(...epochs) > 1_000_000).toBe(hasLost);
    },
  );

  test.each(seeds({ first: 601, count: 8 }))(
    'all cluster invariants hold when nodes lose the database, with seed %i',
    async (seed) => {
      const { violations, epochs } = await run(
        seed,
        { ...withoutStore, durationMs: 45_000 },
        { restarts: seed % 2 === 0, losses: seed % 4 === 1, disconnects: ['node-1', 'node-2', 'node-3'] },
        8_000,
      );
      expect(violations).toEqual([]);
      expect(epochs.length).toBeGreaterThan(0);
    },
  );

  test.each(seeds({ first: 701, count: 8 }))(
    'all cluster invariants hold when nodes stall, with gossip membership or during a deploy, with seed %i',
    { timeout: 240_000 },
    async (seed) => {
      const isMixed = seed % 3 === 0;
      const config = seed % 4 < 2 ? {} : { gossip: gossip() };
      const { violations, epochs } = await run(
        seed,
        { durationMs: 80_000, faults: stalls(seed), config, isMixed, renewals: isMixed },
        { restarts: seed % 2 === 0, disconnects: ['node-1', 'node-2', 'node-3'] },
        8_000,
      );
      expect(violations).toEqual([]);
      expect(epochs.length).toBeGreaterThan(0);
    },
  );

  // With the short lease, these faults can impair a node, which then stays withdrawn for longer than the run lasts.
  test.each(seeds({ first: 801, count: 8 }))(
    'all cluster invariants hold with fastFailover on all nodes or during a deploy, with seed %i',
    { timeout: 240_000 },
    async (seed) => {
      const isMixed = seed % 4 === 0;
      const { violations, epochs } = await run(
        seed,
        {
          ...withoutStore,
          durationMs: 45_000,
          fastShare: seed % 2 === 0 ? 0.7 : 1,
          isMixed,
          renewals: isMixed,
        },
        { restarts: seed % 3 === 0, losses: seed % 5 === 0, disconnects: ['node-1', 'node-2', 'node-3'] },
        8_000,
      );
      expect(violations).toEqual([]);
      expect(epochs.length).toBeGreaterThan(0);
    },
  );

  test.each(seeds({ first: 501, count: 1 }))(
    'the simulation reports a lease violation if the write pause after database data loss is disabled, with seed %i',
    async (seed) => {
      const { violations } = await run(seed, withoutStore, { losses: true, skipsPause: true });
      expect(violations.map(({ text }) => text).join()).toMatch(/before its lease expired/);
    },
  );
});
