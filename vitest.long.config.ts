// What `pnpm test:long` runs: the tests tagged `long`, crash tests, a short soak, and the tests of other PostgreSQL set-ups.
import { availableParallelism } from 'node:os';
import { defineConfig } from 'vitest/config';
import { built, mostlyWaiting, testsTagged } from './vitest.built.ts';
import { integration, nightlyFiles } from './vitest.shared.ts';

export default defineConfig({
  test: {
    maxWorkers: availableParallelism(),
    projects: [
      integration('long', {
        include: ['{packages,examples,tools}/*/test/**/*.long.int.test.ts'],
        // Those of `tools/released` run by `pnpm --filter tool-released test:int`.
        exclude: ['tools/released/**', ...nightlyFiles],
        ...mostlyWaiting,
      }),
      // The oldest that is supported, and the newest.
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
      ...testsTagged('long'),
    ],
  },
});
