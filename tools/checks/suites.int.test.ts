// Checks that no test file is left out of the suites, or run twice by accident.
import { execFile } from 'node:child_process';
import { relative, sep } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { listFiles, read, root } from '../workspace.ts';

/** The projects that repeat tests on purpose, with other plugins, servers or seeds. */
const variantProjects = /^(unit-gossip|postgres-|combinations|seeds)/;

async function filesOf(suite: string): Promise<string[]> {
  const args = ['node_modules/vitest/vitest.mjs', 'list', '--filesOnly', '--mode', suite, '--json'];
  const { stdout } = await promisify(execFile)(process.execPath, args, { cwd: root });
  return (JSON.parse(stdout) as { file: string; projectName: string }[])
    .filter(({ projectName }) => !variantProjects.test(projectName))
    .map(({ file }) => relative(root, file).split(sep).join('/'));
}

test(
  'each test file is in one suite, or is split between quick and long by its tags',
  { tags: 'long' },
  async () => {
    const [quick = [], long = [], nightly = []] = await Promise.all(
      ['quick', 'long', 'nightly'].map(filesOf),
    );
    const isSplit = (path: string): boolean => quick.includes(path) && read(path).includes("'long'");
    const expected = listFiles().filter(
      (path) => /\.test\.[cm]?[jt]sx?$/.test(path) && !/\/(template|releases)\//.test(path),
    );
    expect([...quick, ...long.filter((path) => !isSplit(path)), ...nightly].toSorted()).toEqual(
      expected.toSorted(),
    );
  },
);
