// Finds the test files that several releases share, so that `pnpm released` runs each of them once.
import { filesReachedFrom } from '../testing/imports.mjs';

/**
 * Returns the paths of the test files that are the same in both releases, as is every file that they import.
 * @param {Record<string, string>} programs - the sources of one release, by path
 * @param {Record<string, string>} others - those of the other release
 */
export function repeatedTests(programs, others) {
  const isSame = (path) => programs[path] !== undefined && programs[path] === others[path];
  return Object.keys(programs).filter(
    (path) => path.endsWith('.test.ts') && filesReachedFrom(path, programs).every(isSame),
  );
}

/**
 * Adds each test file under the names that it had in an earlier suite, so that a moved file still counts as repeated.
 * @param {Record<string, string>} programs
 */
export function withEarlierNames(programs) {
  const renamed = Object.entries(programs).flatMap(([path, source]) =>
    ['', '.slow'].map((suite) => [path.replace(/\.(slow|nightly)(?=\.test\.ts$)/, suite), source]),
  );
  return { ...Object.fromEntries(renamed), ...programs };
}
