// Kills a child process while it writes to a real disk, and checks that every acknowledged write survives.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';

import { systemRuntime } from '@actor/core';
import { systemFiles } from '@actor/core/plugin';
import { afterEach, beforeEach, expect, test } from 'vitest';

import { lmdbStateStore, lmdbStorage, type LmdbStorage } from '../src/index.ts';

const logWriter = `
  import { systemRuntime } from '@actor/core';
import { systemFiles } from '@actor/core/plugin';
  import { lmdbStorage } from '@actor/storage-lmdb';
  const context = { runtime: systemRuntime(), files: systemFiles(), clusterName: 'test' };
  const log = lmdbStorage({ dir: process.env.DIR })(context);
  await log.start();
  for (let index = log.state(1).last.index + 1; ; index += 1) {
    const entry = { index, term: 1, kind: 0, data: Buffer.from(String(index).repeat(20)) };
    await log.append([{ group: 1, entries: [entry] }]);
    process.stdout.write(index + '\\n');
  }
`;

const stateWriter = `
  import { systemRuntime } from '@actor/core';
import { systemFiles } from '@actor/core/plugin';
  import { lmdbStateStore } from '@actor/storage-lmdb';
  const context = { runtime: systemRuntime(), files: systemFiles(), clusterName: 'test' };
  const store = lmdbStateStore({ dir: process.env.DIR })(context);
  await store.start();
  const { fence } = await store.load('counter', 1);
  for (let version = fence.version + 1; ; version += 1) {
    await store.save('counter', Buffer.from(String(version)), { epoch: 1, version });
    process.stdout.write(version + '\\n');
  }
`;

let root: string;
beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), 'actor-lmdb-'));
});
afterEach(() => rm(root, { recursive: true }));

const make = (): LmdbStorage =>
  lmdbStorage({ dir: root })({ runtime: systemRuntime(), files: systemFiles(), clusterName: 'test' });

/** Kills the writer after `writes` writes, and returns the last number that it acknowledged. */
async function killWhileItWrites(writer: string, writes: number): Promise<number> {
  const child = spawn(process.execPath, ['--input-type=module', '-e', writer], {
    cwd: new URL('..', import.meta.url),
    env: { ...process.env, DIR: root },
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const exit = once(child, 'exit');
  let acknowledged = 0;
  let count = 0;
  for await (const line of createInterface({ input: child.stdout })) {
    acknowledged = Number(line);
    count += 1;
    if (count !== writes) continue;
    await expect(make().start()).rejects.toMatchObject({ code: 'ACTOR_STORAGE_LOCKED' });
    child.kill('SIGKILL');
  }
  await exit;
  return acknowledged;
}

test('a log directory is locked by one process, and all acknowledged appends survive when that process is killed', async () => {
  for (let life = 1; life <= 5; life += 1) {
    const acknowledged = await killWhileItWrites(logWriter, 50 * life);
    expect(acknowledged).toBeGreaterThanOrEqual(50 * life);
    const log = make();
    await log.start();
    expect(log.damage()).toEqual([]);
    const { last } = log.state(1);
    expect(last.index).toBeGreaterThanOrEqual(acknowledged);
    const entries = await log.read(1, 1, last.index, 10_000_000);
    expect(entries.map(({ data }) => Buffer.from(data).toString())).toEqual(
      Array.from({ length: last.index }, (_, at) => String(at + 1).repeat(20)),
    );
    await log.stop();
  }
});

test('after its process is killed, a state reflects the last acknowledged write or the one after it', async () => {
  for (let life = 1; life <= 3; life += 1) {
    const acknowledged = await killWhileItWrites(stateWriter, 50 * life);
    const store = lmdbStateStore({ dir: root })({
      runtime: systemRuntime(),
      files: systemFiles(),
      clusterName: 'test',
    });
    await store.start();
    const { fence, value } = await store.load('counter', 1);
    expect([acknowledged, acknowledged + 1]).toContain(fence.version);
    expect(Buffer.from(value ?? []).toString()).toBe(String(fence.version));
    await store.stop();
  }
});
