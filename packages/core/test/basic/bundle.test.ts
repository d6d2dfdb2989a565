import { readdirSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { rolldown } from 'rolldown';
import { expect, test } from 'vitest';

const source = (path: string): string => fileURLToPath(new URL(`../../src/${path}`, import.meta.url));

// The published package merges modules into chunks, so a bundler can drop only statements without side effects.
test('an application that does not use the basic adapters bundles none of their code', async () => {
  const modules = [
    ...readdirSync(source('basic')).map((name) => `basic/${name}`),
    'exchange/session.ts',
    'membership/byte-reader.ts',
    'membership/byte-writer.ts',
    'plugin/lane-queues.ts',
  ].map(source);
  const entry = modules.map((path) => `import ${JSON.stringify(path)};`).join('\n');
  const build = await rolldown({
    input: 'entry',
    platform: 'node',
    logLevel: 'silent',
    plugins: [
      {
        name: 'entry',
        resolveId: (id) => (id === 'entry' ? id : null),
        load: (id) => (id === 'entry' ? entry : null),
        transform: (code, id) => (modules.includes(id) ? { code, moduleSideEffects: true } : null),
      },
    ],
  });
  const [{ code }] = (await build.generate({ format: 'esm', minify: true })).output;
  expect(code.replace('export{};', '').trim()).toBe('');
});
