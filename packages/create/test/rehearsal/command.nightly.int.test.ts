// Runs the rehearsal script of generated projects, as the manual says.

import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { GeneratedApps } from '../generated-apps.int.ts';
import { linkWorkspace } from '../installs.int.ts';
import { writeExport } from './exports.int.ts';

const apps = new GeneratedApps({ plain: [], postgres: ['postgres', 'workflow'] }, linkWorkspace);

const rehearse = (name: string, ...args: readonly string[]) =>
  spawnSync('npx', ['--offline', 'tsx', 'src/rehearse.ts', ...args], {
    cwd: apps.folderOf(name),
    encoding: 'utf8',
  });
const exportProducts = (value: object): string =>
  writeExport(
    Array.from({ length: 30 }, (_, at) => ({
      record: 'entity',
      type: 'product',
      id: `p${at}`,
      state: { value },
    })),
  );

test.each(['plain', 'postgres'])('the project "%s" compiles, and passes on its own data', (name) => {
  expect(apps.runScript(name, 'build')).toBe('');
  expect(rehearse(name, exportProducts({ cents: 5, soldCount: 1 }))).toMatchObject({
    status: 0,
    stdout: expect.stringContaining('Tried 30 entities'),
    stderr: expect.stringContaining('Reading'),
  });
});

test('a problem gives the exit code 1, and a pipe gets every id', () => {
  expect(rehearse('plain', exportProducts({ cents: 5 }))).toMatchObject({
    status: 1,
    stdout: expect.stringMatching(/"soldCount".*p29\n/s),
  });
});

test.each([
  [[], 'one export file'],
  [['shop.jsonl', '--dry-run'], 'one export file'],
  [['shop.jsonl'], 'ENOENT'],
])('the arguments %j are refused', (args, why) => {
  expect(rehearse('plain', ...args)).toMatchObject({
    status: 2,
    stdout: '',
    stderr: expect.stringContaining(why),
  });
});
