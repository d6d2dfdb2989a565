// Finds the tests that can behave differently at night: those that take seeds from `seeds.ts` or fast-check.
import { listFiles, read } from '../workspace.ts';
import { filesReachedFrom, specifiersIn } from './imports.mjs';

type Sources = Readonly<Record<string, string>>;

/** Returns the sources of all tests and their helpers, by path. */
export const testSources = (): Sources =>
  Object.fromEntries(
    listFiles()
      .filter((path) => /\.(ts|mjs)$/.test(path) && !/^packages\/[^/]+\/src\//.test(path))
      .map((path) => [path, read(path)]),
  );

/** Returns the test files that import no source of seeds, neither directly nor through a helper. */
export function unseededTests(sources: Sources): string[] {
  const hasSeeds = (path: string): boolean =>
    path === 'packages/testkit/test/seeds.ts' || specifiersIn(sources[path] ?? '').includes('fast-check');
  return Object.keys(sources).filter(
    (path) => path.endsWith('.test.ts') && !filesReachedFrom(path, sources).some(hasSeeds),
  );
}
