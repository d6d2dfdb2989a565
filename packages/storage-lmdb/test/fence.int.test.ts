// Tests that a load fences previous owners without a commit. Each commit syncs the file.
import { cp, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { systemRuntime } from '@actor/core';
import { systemFiles } from '@actor/core/plugin';
import { storageFull, type WriteChanges } from '@actor/core/plugin';
import { afterEach, beforeEach, expect, type MockInstance, test, vi } from 'vitest';

import { lmdbStateStore, type LmdbStateStore } from '../src/index.ts';
import { LmdbFile } from '../src/lmdb-file.ts';

const context = { runtime: systemRuntime(), files: systemFiles(), clusterName: 'test' };
const lost = { code: 'ACTOR_LEASE_LOST' };
const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

let root: string;
let store: LmdbStateStore;
let commit: MockInstance<LmdbFile['commit']>;

async function open(name: string): Promise<LmdbStateStore> {
  const opened = lmdbStateStore({ dir: join(root, name) })(context);
  await opened.start();
  return opened;
}

beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), 'actor-lmdb-'));
  store = await open('live');
  await store.load('cart/7', 1);
  await store.save('cart/7', bytes('a book'), { epoch: 1, version: 1 });
  commit = vi.spyOn(LmdbFile.prototype, 'commit');
});
afterEach(async () => {
  vi.restoreAllMocks();
  await store.stop();
  await rm(root, { recursive: true });
});

async function loadOthers(count: number): Promise<void> {
  for (let at = 0; at < count; at += 1) await store.load(`other/${at}`, 5);
}

test.each([
  ['a stored entity in the same epoch', 'cart/7', 1],
  ['a stored entity in a later epoch', 'cart/7', 2],
  ['a new entity', 'cart/8', 2],
])('loading and saving %s takes one commit', async (_, key, epoch) => {
  const { fence } = await store.load(key, epoch);
  expect(commit).toHaveBeenCalledTimes(0);
  await store.save(key, bytes('a pen'), { epoch, version: fence.version + 1 });
  await store.stop();
  expect(commit).toHaveBeenCalledTimes(1);
});

test('a load that made no commit rejects every kind of write from the previous owner', async () => {
  const name = bytes('item');
  const message = { id: 'm', receiver: 'mail/1', sender: 'cart/7', sentMs: 0, content: bytes('late') };
  const changes: WriteChanges = { send: [message], consume: [], items: [{ name, value: bytes('late') }] };
  const late = { epoch: 1, version: 2 };
  const loaded = await store.load('cart/7', 2);
  expect(commit).toHaveBeenCalledTimes(0);
  await expect(store.save('cart/7', bytes('late'), late, { changes })).rejects.toMatchObject(lost);
  await expect(store.append('cart/7', bytes('late'), late)).rejects.toMatchObject(lost);
  await expect(store.delete('cart/7', late)).rejects.toMatchObject(lost);
  await expect(store.index.putTimes('cart/7', { revision: 1 }, 1)).rejects.toMatchObject(lost);
  await expect(store.load('cart/7', 1)).rejects.toMatchObject({ ...lost, details: { epoch: 2 } });
  expect(await store.read('cart/7')).toEqual(loaded);
  expect([await store.queue.count('mail/1'), await store.items.get([name])]).toEqual([0, [undefined]]);
});

test("a load returns the previous owner's write if that was already being committed", async () => {
  let load: ReturnType<LmdbStateStore['load']> | undefined;
  commit.mockImplementationOnce(function (this: LmdbFile, change) {
    load = store.load('cart/7', 2);
    return this.commit(change);
  });
  await store.save('cart/7', bytes('a pen'), { epoch: 1, version: 2 });
  expect((await load)?.fence).toEqual({ epoch: 1, version: 2 });
});

test('entities that are only read share a commit, and stay fenced after it', async () => {
  await store.load('cart/7', 2);
  await loadOthers(250);
  expect(commit).toHaveBeenCalledTimes(2);
  await expect(store.delete('cart/7', { epoch: 1, version: 2 })).rejects.toMatchObject(lost);
  await store.delete('cart/7', { epoch: 2, version: 2 });
});

test('an entity stays fenced if the disk is too full to store its owner', async () => {
  await store.load('cart/7', 2);
  const reserve = vi
    .spyOn(LmdbFile.prototype, 'reserve')
    .mockRejectedValue(storageFull('the test has filled the disk'));
  await expect(loadOthers(100)).rejects.toMatchObject({ code: 'ACTOR_STORAGE_FULL' });
  reserve.mockRestore();
  await expect(store.delete('cart/7', { epoch: 1, version: 2 })).rejects.toMatchObject(lost);
});

test('a write stores its owner, so that earlier epochs are rejected after a crash', async () => {
  await store.load('cart/7', 2);
  await store.save('cart/7', bytes('a pen'), { epoch: 2, version: 2 });
  await cp(join(root, 'live', 'states.mdb'), join(root, 'crashed', 'states.mdb'));
  await using restarted = await open('crashed');
  await expect(restarted.load('cart/7', 1)).rejects.toMatchObject({ ...lost, details: { epoch: 2 } });
});

test('stopping the store stores the owners that have not written', async () => {
  await store.load('cart/7', 2);
  await store.stop();
  store = await open('live');
  await expect(store.delete('cart/7', { epoch: 1, version: 2 })).rejects.toMatchObject(lost);
});
