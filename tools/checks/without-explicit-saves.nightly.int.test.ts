// Checks that plain actors and `durable()` entities run none of the code of explicit saves.
import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { root } from '../workspace.ts';

/** The tests of `entity()` that share a file with those of `durable()`. */
const testsOfEntity = 'a (hung handler|singleton) of entity';

function run(...filters: string[]) {
  const args = [
    'node_modules/vitest/vitest.mjs',
    'run',
    '--mode',
    'without-explicit-saves',
    '--maxWorkers',
    '1',
  ];
  const options = { cwd: root, encoding: 'utf8', timeout: 900_000 } as const;
  const { status, stdout, stderr } = spawnSync(process.execPath, [...args, ...filters], options);
  return { status, output: stdout + stderr };
}

test('with explicit saves switched off, the tests of durable() and of plain actors pass', () => {
  const { status, output } = run('-t', `^(?!.*${testsOfEntity})`);
  expect(status, output).toBe(0);
}, 900_000);

test('with explicit saves switched off, their own tests fail', () => {
  const { status, output } = run('durable/deadlines', '-t', testsOfEntity, '--bail', '1');
  expect(output).toContain('Explicit saves are switched off.');
  expect(status).toBe(1);
});
