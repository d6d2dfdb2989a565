// Runs the tests of a release, which import the built packages by name, as users do.
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { defineConfig, type Plugin } from 'vitest/config';
import { type Patches, patchSource, releasedPath } from './wording/patch-source.ts';
import patches from './wording/patches.json' with { type: 'json' };

/** The tests that read sources or fixtures of their release, which users don't have. */
const testsThatReadSources =
  '**/{browser,bundle,cluster-manager-reference,page-script,recipes,released,size}{,.slow}.test.ts';

const patchesByFile: Readonly<Record<string, Patches>> = patches;
const ignoreWording: Plugin = {
  name: 'ignore-wording',
  enforce: 'pre',
  transform(source, file) {
    const path = releasedPath(file);
    return path === undefined ? undefined : { code: patchSource(source, patchesByFile[path]), map: null };
  },
};

export default defineConfig({
  plugins: [ignoreWording],
  test: {
    exclude: ['**/*.{int,nightly}.test.ts', '**/node_modules/**', testsThatReadSources],
    reporters: ['default', join(import.meta.dirname, '../reporting/slowest.mjs')],
    // Vitest's default leaves one core idle.
    maxWorkers: availableParallelism(),
    // Simulations run a lot of code briefly, so inlining costs more time than it saves.
    execArgv: ['--no-turbo-inlining', '--min-semi-space-size=32', '--max-semi-space-size=32'],
    // Some releases tag their tests, and Vitest rejects an undeclared tag.
    tags: [{ name: 'long' }],
    testTimeout: 180_000,
    hookTimeout: 180_000,
    expect: { poll: { timeout: 20_000 } },
    // Node loads the built packages directly and only once per worker, which saves seconds for each file.
    isolate: false,
    server: { deps: { external: [/\/packages\/[^/]+\/dist\//] } },
  },
});
