// Reads the user manual and the examples of a checkout, for the fixture `sources.json.br`.
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join, posix } from 'node:path';

const manualPage = /^(README|packages\/[^/]+\/README|docs\/(?!internals\/).+)\.md$/;
/** Matches a relative path in quotes, as in an import or the URL of a program to start. */
const relativePath = /'(\.\.?\/[^']+\.(?:ts|mjs))'/g;

/**
 * Returns files by their paths: the manual's pages that have code, the examples, and the helpers of their tests.
 * @param {string} root - the folder of the checkout
 */
export function collectSources(root) {
  const read = (path) => readFileSync(join(root, path), 'utf8');
  const tracked = execFileSync('git', ['ls-files'], { cwd: root, encoding: 'utf8' }).split('\n');
  const paths = new Set(tracked.filter((path) => path.startsWith('examples/')));
  for (const path of paths)
    for (const [, name] of read(path).matchAll(relativePath)) {
      const target = posix.join(path, '..', name);
      if (tracked.includes(target)) paths.add(target);
    }
  const pages = tracked.filter((path) => manualPage.test(path) && read(path).includes('```ts'));
  const all = [...paths, ...pages, 'tsconfig.base.json'];
  return Object.fromEntries(all.toSorted().map((path) => [path, read(path)]));
}
