// Compares the tests that Vitest collects on the seven nights with those of NIGHT=all. That finds two nested lists which
// both rotate, and so leave out combinations. Collecting takes long, so each night checks its share of the files.
import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { tonightsShare } from '../../packages/testkit/test/rotation.mjs';
import { filesReachedFrom } from '../testing/imports.mjs';
import { testSources } from '../testing/seeded-tests.ts';
import { root } from '../workspace.ts';

interface CollectedTest {
  readonly name: string;
  readonly file: string;
  readonly projectName: string;
}

const sources = testSources();
/** Matches the source of a file that takes a share, directly or through a helper function. */
const takesShare = /\b(tonightsShare|isFullSizeOn|runsTonight)\b/;
const isRotating = (test: string): boolean =>
  filesReachedFrom(test, sources).some(
    // All tests of releases import `programs.mjs`, but only some use its `runsTonight`.
    (path) => !/\/(programs|rotation)\.mjs$/.test(path) && takesShare.test(sources[path] ?? ''),
  );
const rotatingTests = Object.keys(sources).filter(
  (path) => path.endsWith('.test.ts') && !path.startsWith('tools/checks/') && isRotating(path),
);

async function collect(mode: string, NIGHT: string, files: readonly string[]): Promise<CollectedTest[]> {
  // Some files create folders when they load, and no hook runs that would remove them.
  const TMPDIR = mkdtempSync(join(tmpdir(), 'week-'));
  onTestFinished(() => rmSync(TMPDIR, { recursive: true }));
  const report = join(TMPDIR, 'tests.json');
  const args = ['node_modules/vitest/vitest.mjs', 'list', ...files, '--mode', mode, `--json=${report}`];
  await promisify(execFile)(process.execPath, args, { cwd: root, env: { ...process.env, NIGHT, TMPDIR } });
  return JSON.parse(readFileSync(report, 'utf8')) as CollectedTest[];
}

const idOf = ({ projectName, file, name }: CollectedTest): string =>
  `${projectName} ${relative(root, file)}: ${name}`;
const filesOf = (tests: readonly CollectedTest[]): Set<string> => new Set(tests.map(({ file }) => file));

test.for([
  ['nightly', rotatingTests.filter((path) => path.includes('.nightly.'))],
  ['seeds', rotatingTests.filter((path) => !/\.(nightly|int)\./.test(path))],
] as const)(
  'in the mode %s, each night runs tests of every file, and a week runs every test',
  { timeout: 1_800_000 },
  async ([mode, rotating]) => {
    const files = tonightsShare(rotating);
    const all = await collect(mode, 'all', files);
    expect(all).not.toEqual([]);
    const missing = new Set(all.map(idOf));
    for (const night of '0123456') {
      const tests = await collect(mode, night, files);
      expect(filesOf(tests), `NIGHT=${night}`).toEqual(filesOf(all));
      for (const one of tests) missing.delete(idOf(one));
    }
    expect([...missing]).toEqual([]);
  },
);
