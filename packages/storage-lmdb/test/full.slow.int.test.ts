// Tests that a full disk leaves the file unchanged, and that the store recovers once there is space.
import { spawnSync } from 'node:child_process';
import { mkdtemp, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { isActorError, systemRuntime } from '@actor/core';
import { type FileSystem, systemFiles } from '@actor/core/plugin';
import type { IndexRow } from '@actor/core/plugin';
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest';

import { lmdbStateStore, lmdbStorage } from '../src/index.ts';

let root: string;
beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), 'actor-full-'));
});
afterEach(() => rm(root, { recursive: true }));

/** Returns the real file system, modified to fail with ENOSPC halfway through a write or on sync. */
function fullDisk(): { readonly files: FileSystem; without: 'nothing' | 'write' | 'sync' } {
  const files = systemFiles();
  const noSpace = (): Error => Object.assign(new Error('ENOSPC'), { code: 'ENOSPC' });
  const disk = {
    without: 'nothing' as 'nothing' | 'write' | 'sync',
    files: {
      ...files,
      open: async (...how: Parameters<FileSystem['open']>) => {
        const file = await files.open(...how);
        return {
          read: file.read.bind(file),
          truncate: file.truncate.bind(file),
          size: file.size.bind(file),
          close: file.close.bind(file),
          write: async (bytes: Uint8Array, position: number) => {
            if (disk.without !== 'write') return file.write(bytes, position);
            await file.write(bytes.subarray(0, bytes.length / 2), position);
            throw noSpace();
          },
          datasync: () => (disk.without === 'sync' ? Promise.reject(noSpace()) : file.datasync()),
        };
      },
    },
  };
  return disk;
}

test.each(['write', 'sync'] as const)(
  'running out of disk space during a %s only rejects appends until space is available',
  async (call) => {
    const disk = fullDisk();
    const context = { runtime: systemRuntime(), files: disk.files, clusterName: 'test' };
    const log = lmdbStorage({ dir: root })(context);
    await log.start();
    const append = (): Promise<string> => {
      const index = log.state(1).last.index + 1;
      const entry = { index, term: 1, kind: 0, data: new Uint8Array(500_000).fill(index) };
      return log.append([{ group: 1, entries: [entry] }]).then(
        () => 'taken',
        (error: unknown) => (isActorError(error) ? error.code : String(error)),
      );
    };
    disk.without = call;
    const sizeOfFile = async (): Promise<number> => (await stat(join(root, 'logs.mdb'))).size;
    const sizeBytes = await sizeOfFile();
    while ((await append()) === 'taken');
    const { index } = log.state(1).last;
    expect([await append(), await append()]).toEqual(['ACTOR_STORAGE_FULL', 'ACTOR_STORAGE_FULL']);
    expect(await sizeOfFile()).toBe(sizeBytes);
    disk.without = 'nothing';
    expect([await append(), await append()]).toEqual(['taken', 'taken']);
    await log.stop();
    const next = lmdbStorage({ dir: root })(context);
    await next.start();
    expect(next.damage()).toEqual([]);
    expect(next.state(1).last.index).toBe(index + 2);
    await next.stop();
  },
);

test('small writes that touch many index pages stay within the preallocated space of a full disk', async () => {
  const disk = fullDisk();
  const store = lmdbStateStore({ dir: root })({
    runtime: systemRuntime(),
    files: disk.files,
    clusterName: 'test',
  });
  await store.start();
  onTestFinished(() => store.stop());
  const keys = Array.from({ length: 1_000 }, (_, at) => `k/${at}`);
  await Promise.all(keys.map((key) => store.load(key, 1)));
  const placesOf = (key: string) =>
    Object.fromEntries(
      ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h'].map((list) => [list, Buffer.from(key.padEnd(700))]),
    );
  const save = (key: string, version: number, row?: IndexRow) =>
    store.save(key, Buffer.of(1), { epoch: 1, version }, { row });
  for (let at = 0; at < keys.length; at += 20)
    await Promise.all(
      keys.slice(at, at + 20).map((key) => save(key, 1, { fields: {}, places: placesOf(key) })),
    );
  const sizeOfFile = async (): Promise<number> => (await stat(join(root, 'states.mdb'))).size;
  const sizeBytes = await sizeOfFile();
  disk.without = 'write';
  await Promise.all(keys.filter((_, at) => at % 2 === 0).map((key) => save(key, 2)));
  expect(await sizeOfFile()).toBe(sizeBytes);
});

/** Starts a store, and fills its disk once the file has `initialCount` states. Then it adds states until one is rejected. */
async function fullStore(valueBytes: number, initialCount: number) {
  const disk = fullDisk();
  const store = lmdbStateStore({ dir: root })({
    runtime: systemRuntime(),
    files: disk.files,
    clusterName: 'test',
  });
  await store.start();
  onTestFinished(() => store.stop());
  const add = async (key: string): Promise<void> => {
    await store.load(key, 1);
    await store.save(key, new Uint8Array(valueBytes), { epoch: 1, version: 1 });
  };
  const keys = Array.from({ length: initialCount }, (_, at) => `k/${at}`);
  await Promise.all(keys.map(add));
  disk.without = 'write';
  const sizeOfFile = async (): Promise<number> => (await stat(join(root, 'states.mdb'))).size;
  const sizeBytes = await sizeOfFile();
  let count = initialCount;
  /** Returns the keys that it has added. */
  const fill = async (): Promise<string[]> => {
    const added: string[] = [];
    for (let isFull = false; !isFull;) {
      const next = Array.from({ length: 50 }, () => `k/${count++}`);
      const results = await Promise.allSettled(next.map(add));
      added.push(...next.filter((_, at) => results[at]?.status === 'fulfilled'));
      for (const result of results)
        if (result.status === 'rejected') expect(result.reason).toMatchObject({ code: 'ACTOR_STORAGE_FULL' });
      isFull = results.every(({ status }) => status === 'rejected');
    }
    return added;
  };
  keys.push(...(await fill()));
  const remove = (key: string): Promise<void> => store.delete(key, { epoch: 1, version: 2 });
  // On a real disk, a commit that outgrows the file would fail the store.
  const expectNoGrowth = async (): Promise<void> => expect(await sizeOfFile()).toBe(sizeBytes);
  return { store, keys, add, fill, remove, expectNoGrowth };
}

test('on a full disk, many deletions at once succeed between rejected writes', async () => {
  const { keys, add, remove, expectNoGrowth } = await fullStore(10_000, 300);
  await Promise.all(keys.slice(0, 100).flatMap((key, at) => [remove(key), add(`new/${at}`).catch(() => {})]));
  await expectNoGrowth();
});

test.each([50_000, 1_000_000])(
  'on a full disk, an emptied store has room for states of %i bytes again',
  async (bytes) => {
    const { keys, fill, remove, expectNoGrowth } = await fullStore(
      bytes,
      Math.ceil(10_000_000 / (bytes + 5_000)),
    );
    for (let [round, stored] = [0, keys]; round < 2; round += 1) {
      await Promise.all(stored.map(remove));
      stored = await fill();
      expect(stored.length).toBeGreaterThan(0.6 * keys.length);
    }
    await expectNoGrowth();
  },
);

test('on a full disk, the pages that a snapshot still reads are not counted as free', async () => {
  const { store, keys, fill, remove, expectNoGrowth } = await fullStore(30_000, 150);
  const snapshot = await store.snapshot();
  const results = await Promise.allSettled(keys.map(remove));
  const left = keys.filter((_, at) => results[at]?.status === 'rejected');
  expect(left).not.toEqual([]);
  expect(await fill()).toEqual([]);
  await snapshot.release();
  await Promise.all(left.map(remove));
  expect((await fill()).length).toBeGreaterThan(100);
  await expectNoGrowth();
});

const canMount = spawnSync('unshare', ['-rm', 'true']).status === 0;

test.runIf(canMount)(
  'a start on a real file system without space fails, and does not crash the process',
  () => {
    const program = `
    import { rmSync, statfsSync, writeFileSync } from 'node:fs';
    import { systemRuntime } from '@actor/core';
    import { systemFiles } from '@actor/core/plugin';
    import { lmdbStateStore } from '@actor/storage-lmdb';
    const root = process.argv[1];
    for (let freeBytes = 0; freeBytes < 50_000; freeBytes += 4_096) {
      writeFileSync(root + '/filler', Buffer.alloc(statfsSync(root).bavail * statfsSync(root).bsize - freeBytes));
      const store = lmdbStateStore({ dir: root + '/store' })({ runtime: systemRuntime(), files: systemFiles(), clusterName: 'test' });
      console.log(await store.start().catch(({ code }) => code));
      for (const name of ['/filler', '/store']) rmSync(root + name, { recursive: true, force: true });
    }`;
    const script = 'mount -t tmpfs -o size=1m tmpfs "$2" && exec "$0" --input-type=module -e "$1" "$2"';
    const { signal, stdout, stderr } = spawnSync(
      'unshare',
      ['-rm', 'sh', '-c', script, process.execPath, program, root],
      {
        cwd: import.meta.dirname,
        encoding: 'utf8',
      },
    );
    expect({ signal, stdout }, stderr).toEqual({ signal: null, stdout: 'ACTOR_STORAGE_FULL\n'.repeat(13) });
  },
);

/** Limits the file size that this process may write, which simulates a full disk. */
const allow = (bytes: number | 'unlimited'): boolean =>
  spawnSync('prlimit', ['--pid', String(process.pid), `--fsize=${bytes}:`]).status === 0;

test.runIf(allow('unlimited'))(
  'running out of space during a commit fails the store permanently but does not crash the process',
  async () => {
    const context = { runtime: systemRuntime(), files: systemFiles(), clusterName: 'test' };
    const log = lmdbStorage({ dir: root })(context);
    await log.start();
    const append = (): Promise<string> => {
      const index = log.state(1).last.index + 1;
      const entry = { index, term: 1, kind: 0, data: new Uint8Array(100_000).fill(index) };
      return log.append([{ group: 1, entries: [entry] }]).then(
        () => 'taken',
        (error: unknown) => (isActorError(error) ? error.code : String(error)),
      );
    };
    expect(await append()).toBe('taken');
    try {
      // The space is preallocated, but writes to it fail.
      allow(16_384);
      expect([await append(), await append(), await append()]).toEqual([
        ...['ACTOR_STORAGE_IO', 'ACTOR_STORAGE_IO', 'ACTOR_STORAGE_IO'],
      ]);
    } finally {
      allow('unlimited');
    }
    await log.stop();
    const next = lmdbStorage({ dir: root })(context);
    await next.start();
    expect(next.damage()).toEqual([]);
    expect(next.state(1).last.index).toBe(1);
    await next.stop();
  },
);
