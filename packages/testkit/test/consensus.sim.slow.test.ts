// The same simulation as cluster.sim.slow.test.ts, with Raft consensus and on-disk logs.
import { fileStorage, raft } from '@actor/raft';
import { describe, expect, test } from 'vitest';
import { simulate } from '../src/index.ts';
import { seeds } from './seeds.ts';

const config = { consensus: raft({ storage: fileStorage({ dir: 'data', segmentBytes: 65_536 }) }) };

describe('five nodes with Raft under random faults', () => {
  test.each(seeds({ first: 201, count: 8, always: 1 }))(
    'entities have one owner and their replies are linearizable with seed %i',
    async (seed) => {
      const replayCommand = `pnpm sim cluster --seeds 1 --first-seed ${seed} --mode raft`;
      const { history } = await simulate({ seed, nodes: 5, config, replayCommand });
      expect(history.some((seen) => seen.kind === 'acted' && seen.epoch !== undefined)).toBe(true);
    },
  );
});
