// What a user gets: every package packed, installed with npm in an empty folder, type-checked and run there. The
// workspace's own resolution hides mistakes in `files`, `exports` and dependencies; this does not.
// @module-tag long
import { mkdtempSync, readFileSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { npmInstall, pack, run, tool } from './packing.ts';
import { exists, json, packages, read, root, written, type Manifest } from './workspace.ts';

// It installs packages from a registry.
vi.setConfig({ testTimeout: 240_000, hookTimeout: 240_000 });

/** Installs tarballs as a user does, in a folder that has no more than a manifest. */
function install(folder: string, ...tarballs: readonly string[]): void {
  writeFileSync(join(folder, 'package.json'), '{ "name": "a-user", "private": true, "type": "module" }');
  npmInstall(folder, ...tarballs);
}

/** One process, two nodes, one ask: enough to see that the packages find each other and that bytes travel. */
const program = `
import { actor, ask, protocol } from '@actor/core';
import { ClusterManager } from '@actor/cluster';
import { staticDiscovery } from '@actor/discovery-static';
import { tcp } from '@actor/transport-tcp';

const Greeter = protocol('greeter', { greet: ask<string, string>() });
const greeter = actor(Greeter, { state: () => ({}), on: { greet: (_ctx, name) => \`Hello, \${name}\` } });
const secret = 'a secret that only this test uses';
const a = new ClusterManager({ clusterName: 'packed', nodeName: 'a', host: '127.0.0.1', port: 0, transport: tcp({ secret }), discovery: staticDiscovery([]) });
await a.start();
a.registerActor(greeter, { name: 'greeter' });
const b = new ClusterManager({ clusterName: 'packed', nodeName: 'b', host: '127.0.0.1', port: 0, transport: tcp({ secret }), discovery: staticDiscovery([String(a.address)]) });
await b.start();
const greeting: string = await b.ref(Greeter, \`\${String(a.address)}/greeter\`).ask.greet('b');
console.log(greeting);
await b.stop();
await a.stop();
`;
/** A user without ECMAScript modules gets the same classes. */
const required = `
const { ActorSystem } = require('@actor/core');
const { ClusterManager } = require('@actor/cluster');
console.log(typeof ActorSystem, typeof ClusterManager);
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
    '%s ships each source with what was made of it, and nothing else',
    (short, path) => {
      const modules = written(`${path}/src`).map((file) =>
        file.slice(`${path}/src/`.length).replace(/\.ts$/, ''),
      );
      const list = (sub: string): readonly string[] =>
        readdirSync(join(unpacked(short), sub), { recursive: true, withFileTypes: true })
          .filter((entry) => entry.isFile())
          .map((entry) => join(entry.parentPath, entry.name).slice(join(unpacked(short), sub).length + 1))
          .toSorted();
      expect(list('src')).toEqual(modules.map((name) => `${name}.ts`).toSorted());
      expect(list('dist'), 'the compiler never deletes: run "pnpm clean" and build again').toEqual(
        modules
          .flatMap((name) => ['.d.ts', '.d.ts.map', '.js', '.js.map'].map((end) => name + end))
          .toSorted(),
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
    '%s has a manifest without the workspace in it',
    (short) => {
      const text = readFileSync(join(unpacked(short), 'package.json'), 'utf8');
      expect(text).not.toContain('workspace:');
      expect(text).not.toContain('@actor/source');
      expect(JSON.stringify((JSON.parse(text) as Manifest).exports)).not.toContain('/src/');
    },
  );

  test('type-check in a strict program that checks declarations too', () => {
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

  test('run in one file, bundled as the docs say', () => {
    const [, banner = ''] = /--banner:js="(.+)"/.exec(read('docs/reference/operations.md')) ?? [];
    const alone = join(folder, 'bundle/main.mjs');
    const options = ['--bundle', '--platform=node', '--format=esm', `--outfile=${alone}`];
    const esbuild = join(folder, 'node_modules/.bin/esbuild');
    run(folder, esbuild, 'program.ts', ...options, '--log-level=warning', `--banner:js=${banner}`);
    // Where it can't find what was left out.
    renameSync(join(folder, 'node_modules'), join(folder, 'elsewhere'));
    try {
      expect(run(folder, process.execPath, alone)).toMatch(/^Hello, b$/m);
    } finally {
      renameSync(join(folder, 'elsewhere'), join(folder, 'node_modules'));
    }
  });

  test('run', () => {
    // Its nodes log to the same stream.
    expect(run(folder, process.execPath, 'out/program.js')).toMatch(/^Hello, b$/m);
  });

  test('bring the command line', () => {
    expect(run(folder, 'npx', '--no-install', '@actor/ops', '--help')).toContain('npx @actor/ops status');
  });

  test('can be required', () => {
    writeFileSync(join(folder, 'required.cjs'), required);
    expect(run(folder, process.execPath, 'required.cjs')).toBe('function function\n');
  });
});

describe('all packages as one, from the git URL or `npm pack` in the root', () => {
  /** `@actor/core/testkit` → `@actor/all/core/testkit`, for all that the packages export. */
  const doors = packages.flatMap(({ manifest, short }) =>
    Object.keys(manifest.exports ?? {})
      .filter((key) => key !== './package.json')
      .map((key) => `@actor/all/${short}${key.slice(1)}`),
  );
  let folder = '';

  beforeAll(() => {
    folder = mkdtempSync(join(tmpdir(), 'actor-all-'));
    run(root, 'npm', 'pack', '--pack-destination', folder);
    const { peerDependencies = {} } = json<Manifest>('package.json');
    install(folder, ...readdirSync(folder), ...Object.keys(peerDependencies));
  });
  afterAll(() => rmSync(folder, { recursive: true, force: true }));

  test('need what the packages need', () => {
    const { dependencies, peerDependencies } = json<Manifest>('package.json');
    const needed = packages
      .flatMap(({ manifest }) => Object.entries({ ...manifest.dependencies, ...manifest.peerDependencies }))
      .filter(([name]) => !name.startsWith('@actor/'));
    expect({ ...dependencies, ...peerDependencies }).toEqual(Object.fromEntries(needed));
  });

  test('export what the packages export', () => {
    const imports = doors.map((door) => `import '${door}';\n`).join('');
    writeFileSync(join(folder, 'doors.js'), `${imports}console.log('all');`);
    expect(run(folder, process.execPath, 'doors.js')).toBe('all\n');
  });

  test('bring the command line', () => {
    expect(run(folder, 'npx', '--no-install', '@actor/all', '--help')).toContain('npx @actor/all status');
  });

  test('run', () => {
    const source = program
      .replaceAll("'@actor/", "'@actor/all/")
      .replaceAll(/<string, string>|: string/g, '');
    writeFileSync(join(folder, 'program.js'), source);
    expect(run(folder, process.execPath, 'program.js')).toMatch(/^Hello, b$/m);
  });
});
