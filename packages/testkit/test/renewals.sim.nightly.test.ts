// Simulates rolling deploys under the mixed workload. Random faults rarely replace a node, because it must
// leave and return while all others are ready.
import { type Logger, silentLogger } from '@actor/core';
import type { Fault } from '@actor/core/testkit';
import { fileStorage, raft } from '@actor/raft';
import { expect, test } from 'vitest';
import { simulate } from '../src/index.ts';
import { seeds } from './seeds.ts';

const consensus = raft({ storage: fileStorage({ dir: 'data', segmentBytes: 65_536 }) });
const nodes = ['node-1', 'node-2', 'node-3'];
const faults = [...nodes, ...nodes].map((node, turn): Fault => ({
  kind: 'leave',
  atMs: 4_000 + turn * 3_000,
  forMs: 1_000,
  node,
}));
/** A seed in which at least one node gets a copied disk. Other seeds may have none. */
const seedWithCopies = 6;

test.each(seeds({ first: seedWithCopies, count: 6 }))(
  'all guarantees hold when nodes return with empty or copied disks, with seed %i',
  async (seed) => {
    const warnings: unknown[] = [];
    const warn = (...said: readonly unknown[]): void => void warnings.push(said.at(-1));
    const logger: Logger = { ...silentLogger, warn, child: () => logger };
    await simulate({
      seed,
      durationMs: 40_000,
      faults: { faults },
      renewals: true,
      config: { consensus, logger },
      replayCommand: `SEED=${seed} pnpm test:nightly files renewals`,
    });
    if (seed === seedWithCopies)
      expect(warnings).toContainEqual(expect.stringContaining('the disk belonged to another node'));
  },
);
