// The two kinds of Vitest project: one runs the packages' sources, and the other their build.
import { availableParallelism } from 'node:os';
import { fileURLToPath } from 'node:url';
import { defineProject, type Plugin, type TestUserConfig } from 'vitest/config';

export type Project = ReturnType<typeof defineProject>;

export type ProjectOptions = Pick<
  TestUserConfig,
  'include' | 'exclude' | 'env' | 'execArgv' | 'maxWorkers' | 'sequence' | 'testTimeout' | 'hookTimeout'
>;

const withDefaults = (name: string, options: ProjectOptions) => ({
  name,
  // Only a hung test should time out, even on a busy machine.
  testTimeout: 180_000,
  hookTimeout: 180_000,
  expect: { poll: { timeout: 20_000 } },
  // No module has mutable state, so test files can share their imports.
  isolate: false,
  setupFiles: [fileURLToPath(new URL('setup.mjs', import.meta.url))],
  ...options,
  // Without these patterns, the search for test files follows every link between packages.
  exclude: ['**/node_modules/**', '**/dist/**', ...(options.exclude ?? [])],
});

const conditions = ['@actor/source', 'node', 'development|production'];

/** Returns a project in which the packages resolve to their TypeScript source, so it needs no build. */
export const fromSource = (name: string, options: ProjectOptions): Project =>
  defineProject({
    resolve: { conditions },
    ssr: { resolve: { conditions } },
    test: withDefaults(name, options),
  });

/** Redirects imports of `packages/NAME/src/FILE.ts` to `packages/NAME/dist/FILE.js`. */
const sourceToBuild: Plugin = {
  name: 'source-to-build',
  enforce: 'pre',
  async resolveId(id, importer, options) {
    const found = await this.resolve(id, importer, options);
    return (
      found && { ...found, id: found.id.replace(/(\/packages\/[^/]+)\/src\/(.+)\.ts$/, '$1/dist/$2.js') }
    );
  },
};

/**
 * Node.js 20 parses all root certificates at startup if `NODE_EXTRA_CA_CERTS` is set, and tests start hundreds of
 * processes. Only `npmInstall` needs the certificates.
 */
const withoutExtraCertificates = {
  NODE_EXTRA_CA_CERTS: '',
  REGISTRY_CA_CERTS: process.env['NODE_EXTRA_CA_CERTS'] ?? '',
};

/**
 * Returns a project that imports the built packages. Node.js loads those directly, which takes a third less CPU
 * time than running the sources through Vitest's module runner.
 */
export const built = (name: string, options: ProjectOptions): Project =>
  defineProject({
    plugins: [sourceToBuild],
    test: {
      ...withDefaults(name, options),
      server: { deps: { external: [/\/packages\/[^/]+\/dist\//] } },
      env: { ...withoutExtraCertificates, ...options.env },
    },
  });

/** V8 flags for simulations, which run a lot of code briefly, so inlining costs more time than it saves. */
export const simulated: ProjectOptions = {
  execArgv: ['--no-turbo-inlining', '--min-semi-space-size=32', '--max-semi-space-size=32'],
};

/**
 * Settings for tests that mostly wait for timers and other processes. They run last, with more workers than a
 * small machine has cores.
 */
export const mostlyWaiting: ProjectOptions = {
  maxWorkers: Math.max(4, availableParallelism()),
  sequence: { groupOrder: 1 },
};
