// Checks the export map of @actor/all without packing it. `all.nightly.int.test.ts` installs the package.
import { expect, test } from 'vitest';
import { run } from '../release/packing.ts';
import { entryPoints, exists, root } from '../workspace.ts';

test('@actor/all maps every entry point to the bundle of an existing source file', () => {
  const names = entryPoints.map((name) => name.replace('@actor/', '@actor/all/'));
  const program = `for (const name of ${JSON.stringify(names)}) console.log(import.meta.resolve(name));`;
  const urls = run(root, process.execPath, '--input-type=module', '--eval', program).trim().split('\n');
  const sources = urls.map((url) => url.replace(/^.*\/dist\/esm\/(.+)\.js$/, 'packages/$1.ts'));
  expect(sources).toHaveLength(names.length);
  expect(sources.filter((path) => !exists(path))).toEqual([]);
});
