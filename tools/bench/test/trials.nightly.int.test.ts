// A small version of `pnpm bench trials`: one fault per store, with real processes.
import { execFile, spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { test } from 'vitest';

const path = (relative: string): string => fileURLToPath(new URL(relative, import.meta.url));
const finder = spawnSync(process.execPath, [path('../../servers/postgres.mjs')], { encoding: 'utf8' });

// The trials run concurrently, because they mostly wait for the reminders of interrupted runs.
test.concurrent.for([
  ['kill', 'raft'],
  ['deploy', 'lmdb'],
  ['restart', 'postgres'],
] as const)(
  'ten-step workflow runs complete correctly after a %s on %s',
  { timeout: 300_000 },
  async ([trial, store], { expect, skip }) => {
    skip(store === 'postgres' && finder.stdout.includes('"why"'));
    const command = [path('../dist/trials/main.js'), trial, store, '--runs', '30', '--seed', '1'];
    const { stdout } = await promisify(execFile)(process.execPath, command).catch(
      (error: { stdout: string }) => error,
    );
    expect(stdout).toContain('30 runs are correct');
  },
);
