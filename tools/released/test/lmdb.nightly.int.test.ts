// Tests that the current LMDB state store takes turns with the latest release on one file.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type StateStore, systemRuntime } from '@actor/core';
import { systemFiles } from '@actor/core/plugin';
import { lmdbStateStore } from '@actor/storage-lmdb';
import { expect, test } from 'vitest';
import { latestRelease, releasedLmdbStore } from '../programs.mjs';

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
