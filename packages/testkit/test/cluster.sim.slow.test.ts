// Simulates five nodes that tell, ask, stream from and watch each other for thirty virtual seconds, with all
// kinds of faults.
import { describe, expect, test } from 'vitest';
import { simulate } from '../src/index.ts';
import { seeds } from './seeds.ts';

describe('five nodes under random faults', () => {
  test.each(seeds({ first: 1, count: 16, always: 1 }))(
    'the messaging, death watch and healing guarantees hold with seed %i',
    { timeout: 60_000 },
    async (seed) => {
      const replayCommand = `pnpm sim cluster --seeds 1 --first-seed ${seed} --nodes 5`;
      const { stats } = await simulate({ seed, nodes: 5, replayCommand });
      expect(stats.virtualMs).toBeGreaterThanOrEqual(30_000);
    },
  );
});
