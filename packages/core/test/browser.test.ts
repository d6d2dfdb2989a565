import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { runInNewContext } from 'node:vm';
import { gzipSync } from 'node:zlib';
import { rolldown } from 'rolldown';
import { expect, test } from 'vitest';

const inPackage = (path: string): string => fileURLToPath(new URL(`../${path}`, import.meta.url));
const { exports } = JSON.parse(readFileSync(inPackage('package.json'), 'utf8')) as Manifest;

interface Manifest {
  readonly exports: Readonly<Record<string, { readonly browser?: string } | undefined>>;
}

/** Returns the source file that package.json maps an import to for browser bundlers. */
function browserEntryOf(id: string): string | undefined {
  const built = exports[id.replace('@actor/core', '.')]?.browser;
  return built && inPackage(built.replace('/dist/', '/src/').replace('.js', '.ts'));
}

/** Bundles and minifies a script for browsers, resolving the package by its name. */
async function bundleForBrowser(source: string): Promise<string> {
  const entry = inPackage('test/page.js');
  const bundle = await rolldown({
    input: entry,
    platform: 'browser',
    plugins: [
      {
        name: 'page',
        resolveId: (id) => (id === entry ? id : browserEntryOf(id)),
        load: (id) => (id === entry ? source : undefined),
      },
    ],
  });
  const { output } = await bundle.generate({ format: 'esm', minify: true });
  expect(output).toHaveLength(1);
  return output[0].code;
}

test('the browser bundle of @actor/core needs no Node.js modules and is under 5 KB gzipped', async () => {
  const code = await bundleForBrowser(`
    import * as core from '@actor/core';
    globalThis.page = core;
  `);
  expect(code).not.toMatch(/\bimport\b|\brequire\b|node:/);
  expect(gzipSync(code).length).toBeLessThan(5_000);
});

test('isRefusal distinguishes refusals in the browser bundle', async () => {
  const code = await bundleForBrowser(`
    import { ask, isRefusal, protocol, refusals, refuse } from '@actor/core';
    const Auction = protocol('auction', { bid: ask(undefined, undefined, refusals()) });
    const error = refuse(Auction, 'tooLow', { atLeast: 11 });
    globalThis.results = [isRefusal(error, Auction, 'tooLow'), isRefusal(error, Auction, 'closed')];
  `);
  await import(`data:text/javascript,${encodeURIComponent(code)}`);
  expect(Reflect.get(globalThis, 'results')).toEqual([true, false]);
});

test('browser code can complete an ask over a custom connection without any Node.js API', async () => {
  const code = await bundleForBrowser(`
    import { TaggedJson } from '@actor/core/plugin';
    import { Asking, Envelope, Method } from '@actor/core/internal';
    const json = new TaggedJson();
    let frame;
    const message = (to, { payload }, { id }) => void (frame = json.encode([id, payload]));
    const asking = new Asking({ hasRoom: true, message }, {});
    const sink = { kind: 'ask', resolve: ({ at, bytes }) => results.push(at.toISOString(), bytes.length, bytes.at(-1)) };
    const payload = { at: new Date(0), bytes: new Uint8Array(200_000).fill(255) };
    asking.send({ address: 'echo' }, new Envelope(new Method('echo', 'ask'), payload, undefined, sink));
    const [id, answer] = json.decode(frame);
    asking.answer(id, true, () => answer);
  `);
  const results: unknown[] = [];
  runInNewContext(code, { results, TextEncoder, TextDecoder, atob, btoa });
  expect(results).toEqual(['1970-01-01T00:00:00.000Z', 200_000, 255]);
});
