// Tests that the current LMDB state store opens the files of earlier releases, and takes turns with the latest release on one file.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type StateStore, systemRuntime } from '@actor/core';
import { systemFiles } from '@actor/core/plugin';
import { realTime, stateIndexSuite, stateQueueSuite } from '@actor/core/testkit';
import { lmdbStateStore } from '@actor/storage-lmdb';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { latestRelease, releasedLmdbStore } from '../programs.mjs';

const releasesWithoutIndex = ['e5a0424', '7e99e9b5'];

const context = { runtime: systemRuntime(), files: systemFiles(), clusterName: 'test' };
const openCurrent = (dir: string) => lmdbStateStore({ dir })(context);
const fenceAt = (version: number) => ({ epoch: 1, version });
const row = { fields: { at: 1 }, places: { by: Buffer.of(1) } };

async function withStore<S extends StateStore>(store: S, work: (store: S) => Promise<void>): Promise<void> {
  await store.start();
  try {
    await work(store);
  } finally {
    await store.stop();
  }
}

async function save(
  store: StateStore,
  key: string,
  value: Uint8Array,
  options?: Parameters<StateStore['save']>[3],
): Promise<void> {
  const { fence } = await store.load(key, 1);
  await store.save(key, value, fenceAt(fence.version + 1), options);
}

describe.each(releasesWithoutIndex)('the LMDB state file of release %s, which has no index', (release) => {
  const root = mkdtempSync(join(tmpdir(), 'lmdb-states-'));
  const newDir = (): string => mkdtempSync(join(root, 'states-'));
  let openReleased: (dir: string) => StateStore;
  beforeAll(async () => {
    openReleased = await releasedLmdbStore(release, root);
  });
  afterAll(() => rmSync(root, { recursive: true }));

  const suite = stateIndexSuite(async () => {
    const dir = newDir();
    return {
      ...realTime(context.runtime),
      make: () => openCurrent(dir),
      writeAsEarlier: (key, value) => withStore(openReleased(dir), (store) => save(store, key, value)),
      close: async () => {},
    };
  });
  for (const testCase of suite.filter(({ requires }) => requires === 'earlier'))
    test(testCase.name, () => testCase.run());

  test('after the upgrade, each state is indexed on its next load', async () => {
    const dir = newDir();
    const many = Array.from({ length: 1_100 }, (_, id) => `many/${id}`);
    await withStore(openReleased(dir), async (store) => {
      await Promise.all(['k/1', 'k/2', ...many].map((key) => save(store, key, Buffer.of(1))));
      await store.load('k/only loaded', 1);
    });
    await withStore(openCurrent(dir), async (store) => {
      await save(store, 'k/1', Buffer.of(2), { row });
      await save(store, 'k/deleted', Buffer.of(), { row: 'unlisted' });
      await expect(store.index.keys('k', { limit: 9 })).rejects.toThrow('CLI command "upgrade"');
    });
    await withStore(openCurrent(dir), async ({ index }) => {
      expect(await index.isUpgraded()).toBe(false);
      expect(await index.upgrade()).toEqual({ unnamed: many.length + 2 });
    });
    await expect(openReleased(dir).start()).rejects.toMatchObject({
      code: 'ACTOR_STORAGE_FOREIGN',
      message: expect.stringContaining('it was written by a newer version'),
    });
    await withStore(openCurrent(dir), async (store) => {
      expect(await store.index.countUnnamed?.()).toBe(many.length + 2);
      for (const key of ['k/1', 'k/deleted', 'k/2', 'k/only loaded']) await store.load(key, 1);
      expect(await store.index.countUnnamed?.()).toBe(many.length);
      expect(await store.index.keys('k', { limit: 9 })).toEqual(['k/1', 'k/2']);
      expect(await store.index.upgrade()).toEqual({ unnamed: many.length });
      await Promise.all(many.map((key) => store.load(key, 1)));
      expect(await store.index.countUnnamed?.()).toBe(0);
    });
    await withStore(openCurrent(dir), async ({ index }) => expect(await index.countUnnamed?.()).toBe(0));
  });
});

test('the latest release reads the states and index rows that the current store adds to its file', async ({
  onTestFinished,
}) => {
  const root = mkdtempSync(join(tmpdir(), 'lmdb-states-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const openReleased: typeof openCurrent = await releasedLmdbStore(latestRelease(), root);
  const dir = join(root, 'states');
  await withStore(openReleased(dir), (store) => save(store, 'k/1', Buffer.of(1), { row }));
  await withStore(openCurrent(dir), async (store) => {
    await save(store, 'k/2', Buffer.of(2), { row: { ...row, places: { by: Buffer.of(2) } } });
    // This call also writes the marker that says all keys are indexed.
    expect(await store.index.countUnnamed?.()).toBe(0);
  });
  await withStore(openReleased(dir), async (store) => {
    expect([...((await store.load('k/2', 1)).value ?? [])]).toEqual([2]);
    const range = {
      kind: 'k',
      list: 'by',
      fields: ['at'],
      behindMax: 9,
      from: Buffer.of(),
      before: Buffer.of(255),
    };
    expect(await store.index.find(range, { limit: 9 })).toMatchObject({
      hits: [{ key: 'k/1' }, { key: 'k/2' }],
      behind: [],
    });
  });
});

describe('the LMDB state file of release 7561df54, which has no queue and no items', () => {
  const root = mkdtempSync(join(tmpdir(), 'lmdb-states-'));
  const newDir = (): string => mkdtempSync(join(root, 'states-'));
  let openReleased: (dir: string) => StateStore;
  beforeAll(async () => {
    openReleased = await releasedLmdbStore('7561df54', root);
  });
  afterAll(() => rmSync(root, { recursive: true }));

  const none = { send: [], consume: [], items: [] };
  const message = { id: 'a', receiver: 'k/2', sender: 'k/1', sentMs: 5, content: Buffer.from('1') };
  const withMessage = { changes: { ...none, send: [message] } };

  const suite = stateQueueSuite(async () => {
    const dir = newDir();
    return {
      ...realTime(context.runtime),
      make: () => openCurrent(dir),
      writeAsEarlier: (key, value) => withStore(openReleased(dir), (store) => save(store, key, value)),
      close: async () => {},
    };
  });
  for (const testCase of suite.filter(({ requires }) => requires === 'earlier'))
    test(testCase.name, () => testCase.run());

  test('it takes messages once the queue is enabled', async () => {
    const dir = newDir();
    await withStore(openReleased(dir), (store) => save(store, 'k/1', Buffer.of(1)));
    await withStore(openCurrent(dir), async (store) => {
      await store.index.upgrade();
      expect(await store.queue.isEnabled()).toBe(false);
      await expect(save(store, 'k/1', Buffer.of(2), withMessage)).rejects.toThrow('CLI command "upgrade"');
    });
    await withStore(openCurrent(dir), async ({ queue, index }) => {
      await queue.enable();
      await index.upgrade();
    });
    await withStore(openCurrent(dir), async (store) => {
      expect([...((await store.load('k/1', 1)).value ?? [])]).toEqual([1]);
      await save(store, 'k/1', Buffer.of(4), withMessage);
      expect(await store.queue.count('k/2')).toBe(1);
    });
  });
});

test('the latest release and the current store read each other’s messages and items', async ({
  onTestFinished,
}) => {
  const root = mkdtempSync(join(tmpdir(), 'lmdb-states-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const openReleased: typeof openCurrent = await releasedLmdbStore(latestRelease(), root);
  const written: number[] = [];
  for (const open of [openReleased, openCurrent, openReleased])
    await withStore(open(join(root, 'states')), async (store) => {
      const number = written.length + 1;
      written.push(number);
      const bytes = Buffer.of(number);
      const send = [{ id: `m${number}`, receiver: 'k/2', sender: 'k/1', sentMs: 5, content: bytes }];
      await save(store, 'k/1', bytes, {
        changes: { send, consume: [], items: [{ name: bytes, value: bytes }] },
      });
      const limits = { limit: 9, maxBytes: 1_000 };
      const messages = await store.queue.read('k/2', limits);
      const { items } = await store.items.range({ from: Buffer.of(0), to: Buffer.of(255) }, limits);
      expect(messages.map(({ content }) => content[0])).toEqual(written);
      expect(items.map(({ value }) => value[0])).toEqual(written);
    });
});
