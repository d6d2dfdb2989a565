// The configuration of `pnpm test:nightly`: benchmarks, load and soak tests, other PostgreSQL setups, and the
// seeds that `npm test` skips. They take too long for the time limit of `.ci/run`.
import { availableParallelism } from 'node:os';
import { defineConfig } from 'vitest/config';
import { built, mostlyWaiting, simulationFlags } from './vitest.built.ts';
import { integration, nightlyFiles } from './vitest.shared.ts';

export default defineConfig({
  test: {
    maxWorkers: availableParallelism(),
    projects: [
      integration('nightly', { include: nightlyFiles, exclude: [] }),
      // Test the oldest supported PostgreSQL version and the newest.
      ...[13, 18].map((version) =>
        built(`postgres-${version}:int`, {
          include: ['packages/postgres/test/{consensus,entity-store,schema,restore}.int.test.ts'],
          env: { POSTGRES_VERSION: String(version) },
          ...mostlyWaiting,
        }),
      ),
      built('postgres-behind-pgbouncer:int', {
        include: ['packages/postgres/test/*.int.test.ts'],
        exclude: ['**/*.long.int.test.ts'],
        env: { BEHIND: 'pgbouncer' },
        ...mostlyWaiting,
      }),
      built('combinations:int', {
        include: ['examples/chat/test/chat.int.test.ts', 'tools/released/test/nodes.int.test.ts'],
        env: { SEEDS: 'rest' },
        ...mostlyWaiting,
      }),
      built('seeds', {
        include: [
          'packages/testkit/test/{cluster,consensus,services,sizes}.sim.test.ts',
          'packages/postgres/test/{cluster,lease}.sim.test.ts',
          'packages/{cluster/test/membership,gossip/test}/partitions.test.ts',
        ],
        env: { SEEDS: 'rest' },
        execArgv: simulationFlags,
      }),
    ],
  },
});
