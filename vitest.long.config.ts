// What `pnpm test:long` runs: benchmarks, soaks, the tests tagged `long`, and the seeds that `npm test` leaves out.
import { availableParallelism } from 'node:os';
import { defineConfig } from 'vitest/config';
import { built, simulationFlags, testsTagged } from './vitest.built.ts';
import { integration } from './vitest.shared.ts';

export default defineConfig({
  test: {
    maxWorkers: availableParallelism(),
    projects: [
      integration('long', {
        include: ['{packages,examples,tools}/*/test/**/*.long.int.test.ts'],
        // Those run by `pnpm --filter tool-released test:int`.
        exclude: ['tools/released/**'],
      }),
      // The oldest that is supported, and the newest.
      ...[13, 18].map((version) =>
        built(`postgres-${version}:int`, {
          include: ['packages/postgres/test/{consensus,entity-store,schema,restore}.int.test.ts'],
          env: { POSTGRES_VERSION: String(version) },
        }),
      ),
      built('postgres-behind-pgbouncer:int', {
        include: ['packages/postgres/test/*.int.test.ts'],
        exclude: ['**/*.long.int.test.ts'],
        env: { BEHIND: 'pgbouncer' },
      }),
      built('seeds', {
        include: [
          'packages/testkit/test/{cluster,consensus,services,sizes}.sim.test.ts',
          'packages/postgres/test/cluster.sim.test.ts',
        ],
        env: { SEEDS: 'rest' },
        execArgv: simulationFlags,
      }),
      ...testsTagged('long'),
    ],
  },
});
