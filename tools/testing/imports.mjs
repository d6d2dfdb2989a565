// Follows the imports of source files by their text, without compiling them.
import { posix } from 'node:path';

/** Matches an import. The first group is the text before the quoted specifier, and the second is the specifier. */
const importPattern = /((?:\bfrom|\bimport\(?)\s*)'([^']+)'/g;

/**
 * Returns the paths of the files that a source imports by a relative path.
 * @param {string} path
 * @param {string} source
 */
const relativeImportsOf = (path, source) =>
  specifiersIn(source)
    .filter((name) => name.startsWith('.'))
    .map((name) => posix.join(path, '..', name));

/** @param {string} source */
export const specifiersIn = (source) => [...source.matchAll(importPattern)].map(([, , name = '']) => name);

/**
 * Returns the path of a file, and those of all files that it imports, directly or through other files.
 * @param {string} path
 * @param {Readonly<Record<string, string>>} sources - by path. The imports of any other file aren't followed.
 */
export function filesReachedFrom(path, sources) {
  const reached = new Set([path]);
  for (const one of reached)
    for (const target of relativeImportsOf(one, sources[one] ?? '')) reached.add(target);
  return [...reached];
}
