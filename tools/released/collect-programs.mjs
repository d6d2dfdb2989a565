// Reads the programs of the working tree, in the form in which a release stores them.
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join, normalize } from 'node:path';
import { fileURLToPath } from 'node:url';
import { importPattern, relativeImportsOf } from '../testing/imports.mjs';

const root = fileURLToPath(new URL('../..', import.meta.url));
const read = (path) => readFileSync(join(root, path), 'utf8');
const trackedFiles = (...patterns) =>
  execFileSync('git', ['ls-files', ...patterns.map((pattern) => `:(glob)${pattern}`)], {
    cwd: root,
    encoding: 'utf8',
  })
    .split('\n')
    .filter((path) => path !== '' && existsSync(join(root, path)));

/** Matches the path of a public entry point, such as `packages/core/src/testkit/index.ts` for `@actor/core/testkit`. */
const matchEntryPoint = (path) => /^packages\/([\w-]+)\/src\/(?:(\w+)\/)?index\.ts$/.exec(path);

/** Returns, by path, the tests, examples and documentation code blocks that import only the public API, as user code does. */
export function collectPrograms() {
  const paths = trackedFiles(
    'packages/*/test/**/*.ts',
    'packages/testkit/test/rotation.mjs',
    'examples/*/src/**/*.ts',
    'examples/*/test/**/*.ts',
  );
  const sources = new Map(paths.map((path) => [path, read(path)]));
  // A file that imports an excluded file is excluded too, so repeat until no more files are removed.
  for (let size = 0; size !== sources.size;) {
    size = sources.size;
    for (const [path, text] of [...sources])
      if (!relativeImportsOf(path, text).every((target) => sources.has(target) || matchEntryPoint(target)))
        sources.delete(path);
  }
  const rewritten = [...sources].map(([path, text]) => {
    const program = text.replaceAll(importPattern, (whole, keyword, name) => {
      const [, packageName, subpath] = matchEntryPoint(normalize(join(dirname(path), name))) ?? [];
      return packageName === undefined
        ? whole
        : `${keyword}'@actor/${packageName}${subpath ? `/${subpath}` : ''}'`;
    });
    return [path, program];
  });
  for (const page of trackedFiles('README.md', 'docs/**/*.md', 'packages/*/README.md')) {
    const blocks = [...read(page).matchAll(/^```ts(?: check)?\n(?!\/\/ examples\/)([\s\S]*?)^```$/gm)];
    for (const [index, [, code]] of blocks.entries()) {
      const block = /^\/\/ ([\w-]+)\.ts\b/.exec(code)?.[1] ?? `block-${index + 1}`;
      rewritten.push([`pages/${page.slice(0, -3)}/${block}.ts`, `${code}export {};\n`]);
    }
  }
  return Object.fromEntries(rewritten.sort(([a], [b]) => (a < b ? -1 : 1)));
}
