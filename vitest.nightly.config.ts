// What `pnpm test:nightly` runs: the benchmarks, a load test, and the seeds that `npm test` leaves out. They keep both cores of a small machine busy
// for minutes, which the time limit of `.ci/run` has no room for.
import { availableParallelism } from 'node:os';
import { defineConfig } from 'vitest/config';
import { built, simulationFlags } from './vitest.built.ts';
import { integration, nightlyFiles } from './vitest.shared.ts';

export default defineConfig({
  test: {
    maxWorkers: availableParallelism(),
    projects: [
      integration('nightly', { include: nightlyFiles, exclude: [] }),
      built('seeds', {
        include: [
          'packages/testkit/test/{cluster,consensus,services,sizes}.sim.test.ts',
          'packages/postgres/test/cluster.sim.test.ts',
        ],
        env: { SEEDS: 'rest' },
        execArgv: simulationFlags,
      }),
    ],
  },
});
