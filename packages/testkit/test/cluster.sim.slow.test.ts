// Simulates nodes that tell, ask, stream from and watch each other for thirty virtual seconds, with all kinds of
// faults.
import { describe, expect, test } from 'vitest';
import { simulate } from '../src/index.ts';
import { seeds } from './seeds.ts';

describe('clusters of two to seven nodes under random faults', () => {
  test.each(seeds({ first: 101, count: 16, always: 1 }))(
    'the messaging, death watch and healing guarantees hold with seed %i',
    async (seed) => {
      const nodes = 2 + (seed % 6);
      const replayCommand = `pnpm sim cluster --seeds 1 --first-seed ${seed} --nodes ${nodes}`;
      const { stats } = await simulate({ seed, nodes, replayCommand });
      expect(stats.virtualMs).toBeGreaterThanOrEqual(30_000);
    },
  );
});
