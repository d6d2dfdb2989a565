// Runs the release scripts on a copy of the manifests. `node tools/release/release-rehearsal.mjs` covers building and publishing.
import { spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { bumpVersions, coupled } from '../release/bump-versions.mjs';
import { packages, read, root, sources, type Manifest } from '../workspace.ts';

let copy = '';
const manifestOf = (short: string): Manifest =>
  JSON.parse(readFileSync(join(copy, 'packages', short, 'package.json'), 'utf8')) as Manifest;
const coreRangeOf = (short: string): string | undefined =>
  manifestOf(short).peerDependencies?.['@actor/core'];

/** Gives every package in the copy the state that it has after a release of 0.1.0, without a repository. */
beforeEach(() => {
  copy = mkdtempSync(join(tmpdir(), 'actor-versions-'));
  for (const path of ['package.json', 'pnpm-workspace.yaml', '.changeset/config.json', 'tools/changelog.mjs'])
    cpSync(join(root, path), join(copy, path));
  for (const { path, manifest } of packages) {
    const text = JSON.stringify({ ...manifest, version: '0.1.0', repository: undefined });
    cpSync(join(root, path, 'package.json'), join(copy, path, 'package.json'));
    writeFileSync(
      join(copy, path, 'package.json'),
      text.replaceAll(/workspace:(>=|\^|~)\d[^"]*/g, 'workspace:>=0.1.0 <1.0.0'),
    );
  }
});
afterEach(() => rmSync(copy, { recursive: true, force: true }));

/** Applies one changeset, and returns the versions that changed. */
function release(bumps: Readonly<Record<string, string>>): Readonly<Record<string, string>> {
  const header = Object.entries(bumps).map(([short, bump]) => `'@actor/${short}': ${bump}\n`);
  writeFileSync(join(copy, '.changeset/change.md'), `---\n${header.join('')}---\n\nA change.\n`);
  bumpVersions(copy);
  const versions = packages.map(({ short }) => [short, manifestOf(short).version] as const);
  return Object.fromEntries(versions.filter(([, version]) => version !== '0.1.0'));
}

test('exactly the coupled packages import the internals of core', () => {
  const users = sources.filter((path) => read(path).includes('@actor/core/internal'));
  expect(new Set(users.map((path) => `@actor/${path.split('/')[1]}`))).toEqual(new Set(coupled));
});

test('a minor release of one coupled package releases all of them, and no plugin', () => {
  for (const version of ['0.2.0', '0.3.0']) {
    const names = [...coupled.map((name) => name.slice('@actor/'.length)), 'create'];
    expect(release({ workflow: 'minor' })).toEqual(Object.fromEntries(names.map((name) => [name, version])));
    expect(['gateway', 'raft'].map(coreRangeOf)).toEqual([
      `workspace:~${version}`,
      'workspace:>=0.1.0 <1.0.0',
    ]);
  }
});

test('a patch, and a minor release of a plugin, are released alone', () => {
  expect(release({ core: 'patch', 'discovery-etcd': 'minor' })).toEqual({
    core: '0.1.1',
    'discovery-etcd': '0.2.0',
  });
  expect(coreRangeOf('discovery-etcd')).toBe('workspace:>=0.1.1 <1.0.0');
});

test('a coupled package accepts the minor releases of a plugin, and a major one releases all coupled packages', () => {
  release({ core: 'minor' });
  expect(release({ raft: 'minor' })).toMatchObject({ raft: '0.2.0', testkit: '0.2.0' });
  expect(release({ raft: 'major' })).toMatchObject({ core: '0.3.0', gateway: '0.3.0', testkit: '1.0.0' });
  expect(manifestOf('testkit').peerDependencies).toMatchObject({
    '@actor/core': 'workspace:~0.3.0',
    '@actor/raft': 'workspace:^1.0.0',
  });
});

test('a major release of core releases its dependents with a range that ends at the next major version', () => {
  expect(release({ core: 'major' })).toMatchObject({ core: '1.0.0', raft: '1.0.0', create: '0.2.0' });
  expect(coreRangeOf('raft')).toBe('workspace:^1.0.0');
});

test('publishing is refused until the manifests name the repository of the workflow', () => {
  const script = (repository: string, ...args: readonly string[]) =>
    spawnSync(process.execPath, [join(root, 'tools/release/repository.mjs'), ...args], {
      cwd: copy,
      encoding: 'utf8',
      env: { GITHUB_SERVER_URL: 'https://example.invalid', GITHUB_REPOSITORY: repository },
    });
  const refusal = (text: string): object => ({ status: 1, stderr: expect.stringContaining(text) });
  expect(script('Acme/actor')).toMatchObject(refusal('@actor/core has no "repository.url"'));
  expect(script('Acme/actor', 'Acme/actor')).toMatchObject(refusal('Expected a repository URL'));
  expect(script('Acme/actor', 'https://example.invalid/Acme/actor.git').status).toBe(0);
  expect(script('Acme/actor').status).toBe(0);
  expect(script('acme/actor')).toMatchObject(
    refusal('this workflow runs in https://example.invalid/acme/actor'),
  );
});
