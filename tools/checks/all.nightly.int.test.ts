// Packs the root of the repository, as `npm install git+URL` does, and runs an application on the result.
import { mkdtempSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { run } from '../release/packing.ts';
import { entryPoints, json, root, type Manifest } from '../workspace.ts';
import { consolePage, install, program, threadOfPool } from './installed-app.ts';

// The timeouts are long because the setup installs packages from a registry.
vi.setConfig({ testTimeout: 900_000, hookTimeout: 900_000 });

const page = readFileSync(join(root, 'docs/reference/packages.md'), 'utf8');

describe('@actor/all, installed from the git URL or from `npm pack` in the root', () => {
  let folder = '';

  beforeAll(() => {
    folder = mkdtempSync(join(tmpdir(), 'actor-all-'));
    run(root, 'npm', 'pack', '--pack-destination', folder);
    const { peerDependencies = {} } = json<Manifest>('package.json');
    install(folder, ...readdirSync(folder), ...Object.keys(peerDependencies));
  });
  afterAll(() => rmSync(folder, { recursive: true, force: true }));

  test('@actor/all exports every entry point of the individual packages', () => {
    const imports = entryPoints
      .map((name) => `import '${name.replace('@actor/', '@actor/all/')}';\n`)
      .join('');
    writeFileSync(join(folder, 'entry-points.js'), `${imports}console.log('all');`);
    expect(run(folder, process.execPath, 'entry-points.js')).toBe('all\n');
  });

  test('the manual lists exactly the entry points that need an optional package', () => {
    const names = entryPoints.map((name) => name.replace('@actor/', '@actor/all/'));
    const printFailures = `for (const name of ${JSON.stringify(names)}) await import(name).catch(() => console.log(name));`;
    writeFileSync(join(folder, 'failures.js'), printFailures);
    const needs = Object.keys(json<Manifest>('package.json').peerDependencies ?? {}).flatMap((peer) => {
      const path = join(folder, 'node_modules', peer);
      renameSync(path, `${path}-hidden`);
      const failures = run(folder, process.execPath, 'failures.js').match(/.+/g) ?? [];
      renameSync(`${path}-hidden`, path);
      return failures.map((name) => `${name} ${peer}`);
    });
    const rows = [...page.matchAll(/^\| `(@actor\/all\/.+?)` +\| `(.+?)`/gm)];
    expect(rows.map(([, name, peer]) => `${name} ${peer}`).toSorted()).toEqual(needs.toSorted());
  });

  test('@actor/all has the alert rules and the dashboard where the manual says', () => {
    const path = /`(node_modules\/@actor\/all\/[^`]+)`/.exec(page)?.[1] ?? '';
    expect(readdirSync(join(folder, path))).toEqual(['alerts.yaml', 'dashboard.json']);
  });

  test('@actor/all includes the CLI', () => {
    expect(run(folder, 'npx', '--no-install', '@actor/all', '--help')).toContain('Usage: npx @actor/all ');
    expect(run(folder, 'npx', '--no-install', 'actor', '--help')).toMatch(
      /^Usage: npx --no-install actor .*\n {2}status .*\n {2}cluster <file> /s,
    );
  });

  test('@actor/all serves the console without a bundler', () => {
    expect(consolePage(folder, '@actor/all/')).toMatch(/<script type="module">.*createElement/);
  });

  test('a pool runs in worker threads on @actor/all', () => {
    expect(threadOfPool(folder, '@actor/all/core')).toBeGreaterThan(0);
  });

  test('a two-node application runs on @actor/all', () => {
    const source = program
      .replaceAll("'@actor/", "'@actor/all/")
      .replaceAll(/<string, string>|: string/g, '');
    writeFileSync(join(folder, 'program.js'), source);
    expect(run(folder, process.execPath, 'program.js')).toMatch(/^Hello, b$/m);
  });
});
