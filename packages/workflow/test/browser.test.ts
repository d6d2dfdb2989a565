import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { runInNewContext } from 'node:vm';
import { rolldown } from 'rolldown';
import { expect, test } from 'vitest';

interface Manifest {
  readonly exports: Readonly<Record<string, { readonly browser?: string; readonly default: string }>>;
}

/** Returns the source of the file that a package's manifest gives to a bundler for browsers. */
function resolveForBrowser(id: string): string | undefined {
  const [, name, subpath] = /^@actor\/([^/]+)(.*)$/.exec(id) ?? [];
  if (name === undefined) return undefined;
  const manifest = new URL(`../../${name}/package.json`, import.meta.url);
  const target = (JSON.parse(readFileSync(manifest, 'utf8')) as Manifest).exports[`.${subpath}`];
  const built = target?.browser ?? target?.default ?? '';
  return fileURLToPath(new URL(built.replace('/dist/', '/src/').replace(/\.js$/, '.ts'), manifest));
}

const page = `
  import { ask, protocol, tell } from '@actor/core';
  import { FinalError, runProtocol, workflow } from '@actor/workflow';
  const Expense = protocol('expense', { run: ask(), approve: tell() });
  const expense = workflow(Expense, () => Promise.reject(new FinalError('declined')));
  results.push(expense.protocol.name, ...runProtocol(Expense).methods.keys());
`;

test('a page can import a file that defines a workflow and its runProtocol, without any Node.js module', async () => {
  const bundle = await rolldown({
    input: 'page',
    platform: 'browser',
    plugins: [
      {
        name: 'page',
        resolveId: (id) => (id === 'page' ? id : resolveForBrowser(id)),
        load: (id) => (id === 'page' ? page : undefined),
      },
    ],
  });
  const [{ code, imports }] = (await bundle.generate({ format: 'esm', minify: true })).output;
  expect(imports).toEqual([]);
  const results: string[] = [];
  runInNewContext(code, { results, TextEncoder });
  expect(results).toEqual(['expense', 'start', 'status', 'cancel', 'retry', 'run', 'approve']);
});
