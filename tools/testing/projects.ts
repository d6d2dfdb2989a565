// The Vitest projects that run the sources, and the settings that all projects share.
import { fileURLToPath } from 'node:url';
import { defineProject } from 'vitest/config';
import { listFiles } from '../workspace.ts';

export type Project = ReturnType<typeof defineProject>;

/** Workspace packages resolve to their TypeScript source, so no unit test needs a build. */
const conditions = ['@actor/source', 'node', 'development|production'];
const fromSource = { resolve: { conditions }, ssr: { resolve: { conditions } } };

/**
 * Settings shared by all projects. The timeouts are long, so that a busy machine doesn't fail a test.
 * Isolation is off, because no module has mutable state and test files can share their imports.
 */
export const sharedTestOptions = {
  testTimeout: 60_000,
  hookTimeout: 60_000,
  expect: { poll: { timeout: 20_000 } },
  isolate: false,
  setupFiles: [fileURLToPath(new URL('setup.mjs', import.meta.url))],
  tags: [{ name: 'long', description: 'Runs in `pnpm test:long` instead of `npm test`.' }],
};

/** A project's `exclude` replaces Vitest's default. Without these patterns, the search for test files follows every link between packages. */
export const excluding = (patterns: readonly string[] = []): string[] => [
  '**/node_modules/**',
  '**/dist/**',
  ...patterns,
];

interface ProjectOverrides {
  readonly include: string[];
  readonly exclude?: string[];
  readonly env?: Record<string, string>;
}

const unit = (name: string, overrides: ProjectOverrides): Project =>
  defineProject({
    ...fromSource,
    test: {
      name,
      ...sharedTestOptions,
      ...overrides,
      exclude: excluding(overrides.exclude ?? ['**/*.int.test.ts']),
    },
  });

/** The `packages/cluster` tests that run a second time with gossip membership. */
export const withGossip = {
  include: [
    'packages/cluster/test/{simulations/cluster-*,node/ends,node/incarnations,node/lifecycle}.test.ts',
  ],
  env: { MEMBERSHIP: 'gossip' },
};

/** The `*.long.int.test.ts` files that `pnpm test:nightly` runs instead of `pnpm test:long`. */
export const nightlyFiles = [
  'examples/chat/test/recovery.long.int.test.ts',
  'examples/production/test/copied.long.int.test.ts',
  'examples/production/test/deploys.long.int.test.ts',
  'examples/replicated-kv/test/faults.long.int.test.ts',
  'packages/cluster/test/processes/entity-faults.long.int.test.ts',
  'packages/cluster/test/processes/process-faults.long.int.test.ts',
  'packages/cluster/test/replicated-store/disk-conformance.long.int.test.ts',
  'packages/create/test/move.long.int.test.ts',
  'packages/create/test/operations.long.int.test.ts',
  'packages/create/test/variants.long.int.test.ts',
  'packages/discovery-consul/test/restart.long.int.test.ts',
  'packages/gateway/test/haproxy.long.int.test.ts',
  'packages/ops/test/dev.long.int.test.ts',
  'packages/ops/test/transfer/seeds.long.int.test.ts',
  'packages/ops/test/transfer/stores.long.int.test.ts',
  'packages/postgres/test/reminders.long.int.test.ts',
  'packages/workflow/test/backup-restore.long.int.test.ts',
  'tools/bench/test/bench.long.int.test.ts',
  'tools/bench/test/servers.long.int.test.ts',
  'tools/bench/test/trials.long.int.test.ts',
  'tools/checks/all.long.int.test.ts',
  'tools/nemesis/test/nightly.long.int.test.ts',
  'tools/readme/test/ai-chat.long.int.test.ts',
  'tools/readme/test/existing-app.long.int.test.ts',
  'tools/readme/test/generated-app.long.int.test.ts',
  'tools/released/test/outbox-postgres.long.int.test.ts',
  'tools/released/test/outbox.long.int.test.ts',
  'tools/released/test/stores.long.int.test.ts',
  'tools/released/test/tombstones.long.int.test.ts',
  'tools/released/test/upgrade.long.int.test.ts',
  'tools/sim/test/disk.long.int.test.ts',
  'tools/sim/test/ledger.long.int.test.ts',
  'tools/sim/test/postgres.long.int.test.ts',
  'tools/sim/test/seeds.long.int.test.ts',
  'tools/sim/test/sim.long.int.test.ts',
];

/**
 * The packages whose tests start worker threads. Node.js loads worker code without Vitest, so these tests use
 * the built packages.
 */
const threaded = new Set(['core', 'released']);

export const integration = (name: string, overrides: ProjectOverrides): Project =>
  defineProject({
    ...(!threaded.has(name) && fromSource),
    test: {
      name: `${name}:int`,
      ...sharedTestOptions,
      ...overrides,
      exclude: excluding(overrides.exclude ?? ['**/*.long.int.test.ts']),
    },
  });

/** Returns a project for the unit tests of each package, example and tool, and one for its integration tests. */
export function projectsByFolder(): Project[] {
  const projects = new Map([['cluster-gossip', unit('cluster-gossip', withGossip)]]);
  for (const path of listFiles()) {
    const [, folder, group, short] =
      /^((packages|examples|tools)\/([^/]+))\/(?!template\/).*\.test\.ts$/.exec(path) ?? [];
    if (short === undefined || path.startsWith('tools/released/releases/')) continue;
    const name = group === 'examples' ? `example-${short}` : short;
    const tests = short === 'checks' ? folder : `${folder}/test/**`;
    if (path.endsWith('.int.test.ts'))
      projects.set(`${name}:int`, integration(name, { include: [`${tests}/*.int.test.ts`] }));
    else projects.set(name, unit(name, { include: [`${tests}/*.test.ts`] }));
  }
  return [...projects.values()];
}
