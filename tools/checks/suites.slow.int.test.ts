// Checks that every test runs, and that a release waits for all of them.
import { execFile, spawnSync } from 'node:child_process';
import { relative, sep } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { listFiles, read, root } from '../workspace.ts';

async function filesOf(suite: string): Promise<string[]> {
  const args = ['node_modules/vitest/vitest.mjs', 'list', '--filesOnly', '--mode', suite, '--json'];
  const { stdout } = await promisify(execFile)(process.execPath, args, { cwd: root });
  return (JSON.parse(stdout) as { file: string; projectName: string }[])
    .filter(({ projectName }) => projectName !== 'unit-gossip')
    .map(({ file }) => relative(root, file).split(sep).join('/'));
}

test.each(['quick', 'slow', 'nightly'])('the %s suite runs exactly the files named for it', async (suite) => {
  const expected = listFiles()
    .filter((path) => /\.test\.[cm]?[jt]sx?$/.test(path) && !/\/(template|releases)\//.test(path))
    .filter((path) => (/\.(slow|nightly)\./.exec(path)?.[1] ?? 'quick') === suite);
  expect((await filesOf(suite)).toSorted()).toEqual(expected.toSorted());
});

test('a release waits for every part of the nightly suite', () => {
  const args = ['tools/testing/nightly.mjs', 'unknown'];
  const { status, stderr } = spawnSync(process.execPath, args, { cwd: root, encoding: 'utf8' });
  const [, parts] = /part: \[(.*)\]/.exec(read('.github/workflows/nightly.yml')) ?? [];
  expect(status).toBe(1);
  expect(stderr).toContain(`: ${String(parts)}.`);
  expect(read('.github/workflows/release.yml')).toContain(
    'uses: ./.github/workflows/nightly.yml\n  release:\n    needs: nightly\n',
  );
});
