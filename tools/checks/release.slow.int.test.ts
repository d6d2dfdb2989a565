// Runs the release scripts on a copy of the manifests. `node tools/release/release-rehearsal.mjs` covers building and publishing.
import { spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { bumpVersions } from '../release/bump-versions.mjs';
import { packages, root, type Manifest } from '../workspace.ts';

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
      text.replaceAll(/workspace:(>=|\^)\d[^"]*/g, 'workspace:>=0.1.0 <1.0.0'),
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

test('a minor release of core releases only the generator with it', () => {
  expect(release({ core: 'minor' })).toEqual({ core: '0.2.0', create: '0.2.0' });
  expect(coreRangeOf('raft')).toBe('workspace:>=0.1.0 <1.0.0');
});

test('a minor release requires the current core, and a patch release keeps its range', () => {
  // The gateway installs the client, so it needs the same core as the client.
  expect(release({ core: 'minor', client: 'minor', ops: 'patch' })).toEqual({
    client: '0.2.0',
    core: '0.2.0',
    create: '0.2.0',
    gateway: '0.2.0',
    ops: '0.1.1',
  });
  expect(['client', 'gateway', 'ops'].map(coreRangeOf)).toEqual([
    'workspace:>=0.2.0 <1.0.0',
    'workspace:>=0.2.0 <1.0.0',
    'workspace:>=0.1.0 <1.0.0',
  ]);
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
