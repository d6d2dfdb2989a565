// Packs every package, installs it with npm in an empty folder, and type-checks and runs an application
// there. This finds mistakes in `files`, `exports` and dependencies that workspace resolution hides.
import { mkdtempSync, readFileSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { pack, run, tool } from '../release/packing.ts';
import { exists, packages, read, root, listFiles, type Manifest } from '../workspace.ts';
import { consolePage, install, program, threadOfPool } from './installed-app.ts';

// The timeouts are long because the setup installs packages from a registry.
vi.setConfig({ testTimeout: 900_000, hookTimeout: 900_000 });

/** A CommonJS application that requires the same classes. */
const required = `
const { ActorSystem } = require('@actor/core');
const { ClusterManager } = require('@actor/cluster');
import('@actor/core').then((imported) => console.log(imported.ActorSystem === ActorSystem, typeof ClusterManager));
`;

/** Prints the export names whose values differ between core's entry points, and the number of loaded files. */
const loading = `
import { Session } from 'node:inspector';
import '@actor/cluster';
const session = new Session();
let files = 0;
session.connect();
session.on('Debugger.scriptParsed', ({ params }) => (files += Number(params.url.includes('/@actor/'))));
session.post('Debugger.enable');
session.disconnect();
const main = import.meta.resolve('@actor/core');
const duplicates = [];
for (const [node, browser] of [['index.js', 'contract/index.js'], ['plugin/index.js', 'plugin/browser.js'], ['internal/index.js', 'internal/browser.js']]) {
  const [all, some] = [await import(new URL(node, main)), await import(new URL(browser, main))];
  duplicates.push(...Object.keys(some).filter((name) => some[name] !== all[name]));
}
console.log(JSON.stringify({ files, duplicates }));
`;

describe('the packed packages', () => {
  let folder = '';
  const unpacked = (short: string): string => join(folder, 'node_modules/@actor', short);

  beforeAll(() => {
    folder = mkdtempSync(join(tmpdir(), 'actor-packed-'));
    install(folder, ...pack(join(folder, 'tarballs')), 'esbuild@0.28.2');
  });
  afterAll(() => rmSync(folder, { recursive: true, force: true }));

  test.each(packages.map(({ short, path }) => [short, path]))(
    '%s contains its sources and their build output, and nothing else',
    (short, path) => {
      const modules = listFiles(`${path}/src`).map((file) =>
        file.slice(`${path}/src/`.length).replace(/\.ts$/, ''),
      );
      const list = (sub: string): readonly string[] =>
        readdirSync(join(unpacked(short), sub), { recursive: true, withFileTypes: true })
          .filter((entry) => entry.isFile())
          .map((entry) => join(entry.parentPath, entry.name).slice(join(unpacked(short), sub).length + 1))
          .toSorted();
      expect(list('src')).toEqual(modules.map((name) => `${name}.ts`).toSorted());
      const extensions = ['.d.ts', '.d.ts.map', ...(short === 'create' ? ['.js', '.js.map'] : [])];
      const built = list('dist').filter((file) => !/^(cjs|esm|manual)\//.test(file));
      expect(built, 'stale build output: run "pnpm clean" and build again').toEqual(
        modules.flatMap((name) => extensions.map((end) => name + end)).toSorted(),
      );
      expect(readdirSync(unpacked(short)).toSorted()).toEqual([
        'LICENSE',
        'README.md',
        'dist',
        ...(exists(`${path}/monitoring`) ? ['monitoring'] : []),
        'package.json',
        'src',
        ...(exists(`${path}/template`) ? ['template'] : []),
      ]);
    },
  );

  test.each(packages.map(({ short }) => [short]))(
    'the published manifest of %s has no workspace references',
    (short) => {
      const text = readFileSync(join(unpacked(short), 'package.json'), 'utf8');
      expect(text).not.toContain('workspace:');
      expect(text).not.toContain('@actor/source');
      expect(JSON.stringify((JSON.parse(text) as Manifest).exports)).not.toContain('/src/');
    },
  );

  test('the packed packages type-check in a strict application without skipLibCheck', () => {
    writeFileSync(join(folder, 'program.ts'), program);
    writeFileSync(
      join(folder, 'tsconfig.json'),
      JSON.stringify({
        compilerOptions: {
          strict: true,
          exactOptionalPropertyTypes: true,
          skipLibCheck: false,
          target: 'es2023',
          lib: ['es2023', 'esnext.disposable'],
          module: 'nodenext',
          outDir: 'out',
          types: ['node'],
          typeRoots: [join(root, 'node_modules/@types')],
        },
        files: ['program.ts'],
      }),
    );
    expect(run(folder, tool('tsc'), '-p', '.')).toBe('');
  });

  test('the packed packages run as a single bundle built as the docs describe', () => {
    const [, banner = ''] = /--banner:js="(.+)"/.exec(read('docs/operations/platforms.md')) ?? [];
    const bundle = join(folder, 'bundle/main.mjs');
    const options = ['--bundle', '--platform=node', '--format=esm', `--outfile=${bundle}`];
    const esbuild = join(folder, 'node_modules/.bin/esbuild');
    run(folder, esbuild, 'program.ts', ...options, '--log-level=warning', `--banner:js=${banner}`);
    // Hide node_modules, so that the bundle fails if a dependency is missing from it.
    renameSync(join(folder, 'node_modules'), join(folder, 'elsewhere'));
    try {
      expect(run(folder, process.execPath, bundle)).toMatch(/^Hello, b$/m);
    } finally {
      renameSync(join(folder, 'elsewhere'), join(folder, 'node_modules'));
    }
  });

  test('a two-node application runs on the packed packages', () => {
    // The nodes also log to stdout, so match a single line.
    expect(run(folder, process.execPath, 'out/program.js')).toMatch(/^Hello, b$/m);
  });

  test('core and cluster load from few files, and entry points share their classes', () => {
    writeFileSync(join(folder, 'loading.js'), loading);
    expect(JSON.parse(run(folder, process.execPath, 'loading.js'))).toEqual({
      files: expect.toSatisfy((files: number) => files > 1 && files < 30),
      duplicates: [],
    });
  });

  test('a pool runs in worker threads on the packed packages', () => {
    expect(threadOfPool(folder, '@actor/core')).toBeGreaterThan(0);
  });

  test('the source maps of the packed packages point to their TypeScript sources', () => {
    const source = `try { require('@actor/core').protocol(''); } catch (error) { console.log(error.stack); }`;
    const stack = run(folder, process.execPath, '--enable-source-maps', '-e', source);
    expect(stack).toContain('node_modules/@actor/core/src/contract/protocol.ts:');
  });

  test.each([
    ["export { ask, protocol } from '@actor/core';", 1_500],
    ["export * from '@actor/client';", 10 * 1_024],
    ["export { runProtocol } from '@actor/workflow';", 8 * 1_024],
  ])(
    'a browser bundle of "%s" needs no Node.js modules and is under %i bytes gzipped',
    (source, bytesMax) => {
      writeFileSync(join(folder, 'page.js'), source);
      const esbuild = join(folder, 'node_modules/.bin/esbuild');
      const code = run(folder, esbuild, 'page.js', '--bundle', '--minify', '--format=esm');
      expect(gzipSync(code).length).toBeLessThan(bytesMax);
    },
  );

  test('the packed packages include the CLI', () => {
    expect(run(folder, 'npx', '--no-install', '@actor/ops', '--help')).toContain('Usage: npx @actor/ops ');
  });

  test('the packed packages serve the console without a bundler', () => {
    expect(consolePage(folder, '@actor/')).toMatch(/<script type="module">.*createElement/);
  });

  test('the packed packages are the same for require() and import', () => {
    writeFileSync(join(folder, 'required.cjs'), required);
    expect(run(folder, process.execPath, 'required.cjs')).toBe('true function\n');
  });
});
