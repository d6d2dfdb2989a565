// A load test whose calls and garbage collections keep two cores busy. On Node.js 24, the young generation may
// grow to almost the 200 MB that the old one gets here, and V8 then runs full collections without a pause.
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';

const cli = fileURLToPath(new URL('../dist/cli.js', import.meta.url));

test('keyed calls to more entities than the heap can hold fail no call', () => {
  const args = [cli, 'entities', '--count', '60000', '--heap-mb', '200'];
  const { stderr, stdout, status } = spawnSync(process.execPath, args, { encoding: 'utf8' });
  expect(status, stdout + stderr).toBe(0);
  expect(stdout).toContain('Failed calls: 0. Lost leases: 0.');
}, 900_000);
