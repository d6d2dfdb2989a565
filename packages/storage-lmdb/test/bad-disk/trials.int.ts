// Defines the seeded tests that zero sectors and flip bits in each kind of LMDB file.

import { spawnSync } from 'node:child_process';
import { mkdtemp, rm, symlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { build } from 'rolldown';
import { expect, onTestFinished, test } from 'vitest';

import { fileKinds } from './file-kinds.int.ts';

const timeout = 600_000;

/** Returns one line for each seed. After a crash, a new process continues with the next seed. */
async function runTrials(root: string, name: string, seedCount: number): Promise<string[]> {
  const file = `${root}/trial.mjs`;
  await symlink(join(import.meta.dirname, '../../node_modules'), `${root}/node_modules`);
  await build({
    input: join(import.meta.dirname, 'trial-process.int.ts'),
    platform: 'node',
    external: ['lmdb'],
    transform: { target: 'node20' },
    output: { file, codeSplitting: false },
  });
  const lines: string[] = [];
  while (lines.length < seedCount) {
    const args = [file, root, name, `${lines.length}`, `${seedCount}`];
    const { stdout, stderr, signal } = spawnSync(process.execPath, args, {
      cwd: root,
      encoding: 'utf8',
      timeout,
    });
    if (stdout === '') throw new Error(`The intact file can't be copied: ${stderr}`);
    lines.push(...`${stdout}${signal ?? ''}`.split('\n').slice(1));
  }
  return lines;
}

export function testRandomDamage(seedCount: number): void {
  test.for(Object.entries(fileKinds))(
    'after a zeroed sector or a flipped bit, %s is complete or fails',
    { timeout },
    async ([name, kind]) => {
      const root = await mkdtemp(join(tmpdir(), 'actor-lmdb-'));
      onTestFinished(() => rm(root, { recursive: true }));
      await kind.fill(`${root}/intact`);
      const lines = await runTrials(root, name, seedCount);
      expect(
        lines.filter((line) => !/: (complete|ACTOR_STORAGE_\w+|SIG(ABRT|BUS|SEGV))$/.test(line)),
      ).toEqual([]);
      expect(lines).toContainEqual(expect.stringContaining('ACTOR_STORAGE_CORRUPT'));
    },
  );
}
