import { fileURLToPath } from 'node:url';
import { gzipSync } from 'node:zlib';
import { rolldown } from 'rolldown';
import { expect, test } from 'vitest';

const source = (path: string): string => fileURLToPath(new URL(`../../${path}`, import.meta.url));
/** Maps core's entry points to the sources that its package.json gives to browser bundlers. */
const alias = {
  '@actor/core/internal': source('core/src/internal/browser.ts'),
  '@actor/core/plugin': source('core/src/plugin/browser.ts'),
  '@actor/core': source('core/src/contract/index.ts'),
};

/** Returns the minified bundle of everything that the client's entry points export. */
async function bundle(...entryPoints: readonly string[]): Promise<string> {
  const entry = entryPoints.map((path) => `export * from ${JSON.stringify(source(`client/src/${path}`))};`);
  const build = await rolldown({
    input: 'entry',
    platform: 'browser',
    resolve: { alias },
    plugins: [
      {
        name: 'entry',
        resolveId: (id) => (id === 'entry' ? id : null),
        load: (id) => (id === 'entry' ? entry.join('\n') : null),
      },
    ],
  });
  const [{ code }] = (await build.generate({ format: 'esm', minify: true })).output;
  expect(code).not.toMatch(/\bimport\b|\brequire\b|node:/);
  return code;
}

test('the client bundle, including its part of core, is under 10 KiB gzipped and imports nothing from Node.js', async () => {
  expect(gzipSync(await bundle('index.ts')).length).toBeLessThan(10 * 1_024);
});

test('@actor/client/live adds at most 1.5 KiB gzipped to the client bundle', async () => {
  const [without, withLive] = [await bundle('index.ts'), await bundle('index.ts', 'live/index.ts')];
  expect(gzipSync(withLive).length - gzipSync(without).length).toBeLessThanOrEqual(1.5 * 1_024);
});
