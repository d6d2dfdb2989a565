// Finds the test files that several releases share, so that `pnpm released` runs each of them once.
import { posix } from 'node:path';

const relativeImport = /(?:\bfrom|\bimport\(?)\s*'(\.[^']+)'/g;

/**
 * Returns the paths of the test files that are the same in both releases, as is every file that they import.
 * @param {Record<string, string>} programs - the sources of one release, by path
 * @param {Record<string, string>} others - those of the other release
 */
export function repeatedTests(programs, others) {
  const isRepeated = (test) => {
    const paths = new Set([test]);
    for (const path of paths) {
      if (programs[path] === undefined || programs[path] !== others[path]) return false;
      for (const [, name] of programs[path].matchAll(relativeImport))
        paths.add(posix.join(posix.dirname(path), name));
    }
    return true;
  };
  return Object.keys(programs).filter((path) => path.endsWith('.test.ts') && isRepeated(path));
}
