// Finds the tests that can behave differently at night: those that take seeds from `seeds.ts` or fast-check.
import { posix } from 'node:path';

const seedSources = ['fast-check', 'packages/testkit/test/seeds.ts'];
const importPattern = /(?:\bfrom|\bimport\(?)\s*'([^']+)'/g;

/**
 * Returns the test files that import no source of seeds, neither directly nor through a helper.
 *
 * @param files - the paths of all tests and their helpers
 */
export function unseededTests(files: readonly string[], read: (path: string) => string): string[] {
  const importsOf = (path: string): string[] =>
    [...read(path).matchAll(importPattern)].map(([, name = '']) =>
      name.startsWith('.') ? posix.join(path, '..', name) : name,
    );
  const imports = new Map(files.map((path) => [path, importsOf(path)]));
  function isSeeded(test: string): boolean {
    const reached = new Set([test]);
    for (const path of reached) for (const target of imports.get(path) ?? []) reached.add(target);
    return seedSources.some((source) => reached.has(source));
  }
  return files.filter((path) => path.endsWith('.test.ts') && !isSeeded(path));
}
