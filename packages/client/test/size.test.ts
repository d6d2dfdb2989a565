import { fileURLToPath } from 'node:url';
import { gzipSync } from 'node:zlib';
import { rolldown } from 'rolldown';
import { expect, test } from 'vitest';

const source = (path: string): string => fileURLToPath(new URL(`../../${path}`, import.meta.url));
/** The sources of what core's manifest gives to bundlers for browsers. */
const alias = {
  '@actor/core/plugin': source('core/src/plugin/browser.ts'),
  '@actor/core': source('core/src/contract/index.ts'),
};

test('the client and what it needs of core take 7 KiB compressed, and nothing of Node.js', async () => {
  const bundle = await rolldown({
    input: source('client/src/index.ts'),
    platform: 'browser',
    resolve: { alias },
  });
  const [{ code }] = (await bundle.generate({ format: 'esm', minify: true })).output;
  expect(code).not.toMatch(/\bimport\b|\brequire\b|node:/);
  expect(gzipSync(code).length).toBeLessThan(7 * 1_024);
});
