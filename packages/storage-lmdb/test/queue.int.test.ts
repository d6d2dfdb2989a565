// Tests what is specific to the queue and the items of an LMDB file: corruption, restarts and a full disk.

import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { systemRuntime } from '@actor/core';
import { type FileSystem, systemFiles } from '@actor/core/plugin';
import { type NewMessage, queueCountMax, type SaveWriteOptions, type WriteChanges } from '@actor/core/plugin';
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';

import { lmdbStateStore, type LmdbStateStore, type LmdbStateStoreOptions } from '../src/index.ts';
import { LmdbFile } from '../src/lmdb-file.ts';

const page = { limit: 100, maxBytes: 1_000_000 };
const allItems = { from: Buffer.of(0), to: Buffer.of(255) };
const corrupt = { code: 'ACTOR_STORAGE_CORRUPT' };
const full = { code: 'ACTOR_STORAGE_FULL' };

let dir: string;
let store: LmdbStateStore;
let isDiskFull: boolean;

/** The real file system, except that no file can be extended while `isDiskFull` is set. */
const files: FileSystem = {
  ...systemFiles(),
  open: async (...how) => {
    const file = await systemFiles().open(...how);
    const write = file.write.bind(file);
    file.write = (...what) =>
      isDiskFull ? Promise.reject(Object.assign(new Error('ENOSPC'), { code: 'ENOSPC' })) : write(...what);
    return file;
  },
};

async function open(options?: Partial<LmdbStateStoreOptions>): Promise<void> {
  store = lmdbStateStore({ dir, ...options })({ runtime: systemRuntime(), files, clusterName: 'test' });
  await store.start();
}

beforeEach(async () => {
  dir = await mkdtemp(join(tmpdir(), 'actor-lmdb-'));
  isDiskFull = false;
  await open();
});
afterEach(async () => {
  await store.stop();
  await rm(dir, { recursive: true });
});

const message = (id: string, receiver = 'k/to'): NewMessage => ({
  id,
  receiver,
  sender: `k/sender of ${id}`,
  sentMs: 5,
  content: Buffer.from(`"content of ${id}"`),
});
const item = (name: string) => ({ name: Buffer.from(name), value: Buffer.from(`value of ${name}`) });
const queuedIds = async (): Promise<string[]> => (await store.queue.read('k/to', page)).map(({ id }) => id);

async function save(changes: Partial<WriteChanges>, options?: SaveWriteOptions): Promise<void> {
  const { fence } = await store.load('k/from', 1);
  const next = { epoch: 1, version: fence.version + 1 };
  await store.save('k/from', Buffer.of(1), next, {
    ...options,
    changes: { send: [], consume: [], items: [], ...changes },
  });
}

/** Restarts the store, and flips a bit in every occurrence of `text` in its file. */
async function damage(text: string): Promise<void> {
  await store.stop();
  const bytes = await readFile(`${dir}/states.mdb`);
  expect(bytes.includes(text)).toBe(true);
  for (let at = bytes.indexOf(text); at >= 0; at = bytes.indexOf(text, at + 1))
    bytes.writeUInt8(bytes.readUInt8(at) ^ 1, at);
  await writeFile(`${dir}/states.mdb`, bytes);
  await open();
}

test.each(['sender of a', 'content of a'])(
  'a queued message that is corrupted at "%s" fails the read, but can be skipped and deleted',
  async (text) => {
    await save({ send: [message('a'), message('b')] });
    await damage(text);
    await expect(queuedIds()).rejects.toMatchObject({
      ...corrupt,
      details: { receiver: 'k/to', sequence: 1, id: 'a' },
    });
    expect(await store.queue.heads('', 9)).toMatchObject([
      { receiver: 'k/to', id: 'a', sentMs: 5, count: 2 },
    ]);
    expect(await store.queue.read('k/to', { ...page, exceptSequences: [1] })).toMatchObject([{ id: 'b' }]);
    await store.queue.update('k/to', [{ kind: 'delete', sequence: 1, id: 'a' }]);
    expect(await queuedIds()).toEqual(['b']);
  },
);

test("heads() still lists the other receivers when all records of one receiver's messages are corrupt", async () => {
  await save({ send: [message('a', 'k/damaged'), message('b')] });
  await damage('k/damaged');
  expect(await store.queue.heads('', 9)).toMatchObject([{ receiver: 'k/to' }]);
  await expect(store.queue.read('k/damaged', page)).rejects.toMatchObject(corrupt);
});

test('a corrupt item fails only the reads that would return it, and can be cleared', async () => {
  await save({ items: [item('a'), item('b')] });
  await damage('value of b');
  const error = { ...corrupt, details: { nameHex: '62' } };
  await expect(store.items.get([Buffer.from('b')])).rejects.toMatchObject(error);
  await expect(store.items.range(allItems, page)).rejects.toMatchObject(error);
  expect(await store.items.range(allItems, { ...page, limit: 1 })).toMatchObject({ hasMore: true });
  expect(await store.items.clear({ ...allItems, from: Buffer.from('b') }, 9)).toBe(true);
  expect((await store.items.range(allItems, page)).items).toHaveLength(1);
});

test('a restart does not reuse the sequence number of a deleted message', async () => {
  await save({ send: [message('a')] });
  await store.queue.update('k/to', [{ kind: 'delete', sequence: 1, id: 'a' }]);
  await store.stop();
  await open();
  await save({ send: [message('b')] });
  expect(await store.queue.read('k/to', page)).toMatchObject([{ id: 'b', sequence: 2 }]);
});

test('messages stay in order if the record of the last sequence number is corrupt', async () => {
  await save({ send: [message('b'), message('c')] });
  await damage('"sequence"');
  await save({ send: [message('a')] });
  expect(await queuedIds()).toEqual(['b', 'c', 'a']);
});

test("the count of a receiver's queued messages is capped at queueCountMax, and excludes the messages of other receivers", async () => {
  const many = Array.from({ length: queueCountMax + 1 }, (_, at) => message(`m${at}`));
  const others = Array.from({ length: 8 }, (_, at) => message('a', `k/${at}`));
  await save({ send: [...many, ...others] });
  const counts = (await store.queue.heads('', 99)).map(({ count }) => count);
  expect(counts.toSorted((a, b) => a - b)).toEqual([...others.map(() => 1), queueCountMax]);
  expect(await store.queue.count('k/to')).toBe(queueCountMax);
});

test("a skipped sender's backlog is visited once, and a scan stops counting at countMax", async () => {
  const backlog = Array.from({ length: 500 }, (_, at) => ({ ...message(`m${at}`), sender: 'k/stuck' }));
  const read = async () =>
    (await store.queue.read('k/to', { ...page, exceptSenders: ['k/stuck'] })).map(({ id }) => id);
  await save({ send: [message('first'), ...backlog] });
  await read();
  await save({ send: [message('last')] });
  let visited = 0;
  const range = Reflect.get(LmdbFile.prototype, 'range');
  const spy = vi.spyOn(LmdbFile.prototype, 'range').mockImplementation(function* (this: LmdbFile, ...all) {
    for (const record of range.apply(this, all)) {
      visited += 1;
      yield record;
    }
  });
  onTestFinished(() => spy.mockRestore());
  expect([await read(), visited]).toEqual([['first', 'last'], 3]);
  expect(await store.queue.heads('', 9, { countMax: 10 })).toMatchObject([
    { id: 'first', count: 10, newestSequence: 502 },
  ]);
});

test('queued messages and collection items can be deleted even when pending writes have reached pendingMaxBytes', async () => {
  await store.stop();
  await open({ pendingMaxBytes: 2_000 });
  await save({ send: [message('a')], items: [item('a')] });
  await store.load('k/other', 1);
  await Promise.all([
    store.save('k/from', new Uint8Array(2_000), { epoch: 1, version: 2 }),
    expect(store.save('k/other', Uint8Array.of(1), { epoch: 1, version: 1 })).rejects.toMatchObject(full),
    store.queue.update('k/to', [{ kind: 'delete', sequence: 1, id: 'a' }]),
    store.items.clear(allItems, 9),
  ]);
  expect([await queuedIds(), (await store.items.range(allItems, page)).items]).toEqual([[], []]);
});

test('on a full disk, saves fail but deletions and queue updates still succeed', async () => {
  await save({ send: [message('a')] });
  isDiskFull = true;
  let saved = 0;
  const fill = async (): Promise<void> => {
    for (; saved < 100; saved += 1)
      await save({
        send: [message(`m${saved}`, 'k/other')],
        items: [{ name: Buffer.of(saved), value: new Uint8Array(100_000) }],
      });
  };
  await expect(fill()).rejects.toMatchObject(full);
  expect([await store.queue.count('k/other'), await store.items.get([Buffer.of(saved)])]).toEqual([
    saved,
    [undefined],
  ]);
  const job = { ...message('job', '$cleanup'), content: new Uint8Array(200_000) };
  await expect(save({ send: [job] })).rejects.toMatchObject(full);
  await save({ send: [job] }, { row: 'unlisted', usesReserve: true });
  await store.queue.update('k/to', [{ kind: 'replace', sequence: 1, id: 'a', message: job }]);
  expect(await store.queue.count('$cleanup')).toBe(2);
  expect(await store.items.clear(allItems, 100)).toBe(true);
});

test('a read that returns only a part of the queue does not hide the rest from later reads', async () => {
  await save({ send: [message('a'), message('b')] });
  const parts = [
    { limit: 1 },
    { maxBytes: 1 },
    { after: 1 },
    { exceptSequences: [1] },
    { exceptSenders: ['k/sender of a'] },
  ];
  for (const part of parts) expect(await store.queue.read('k/to', { ...page, ...part })).toHaveLength(1);
  expect(await queuedIds()).toEqual(['a', 'b']);
  for (const part of parts) expect(await store.queue.read('k/to', { ...page, ...part })).toHaveLength(1);
});

test('a queue that has been read before does not show the messages of a write that failed', async () => {
  expect(await queuedIds()).toEqual([]);
  const tooLongName = { name: new Uint8Array(5_000), value: Buffer.of(1) };
  await expect(save({ send: [message('rolled-back')], items: [tooLongName] })).rejects.toThrow('sort key');
  isDiskFull = true;
  const large = { name: Buffer.of(1), value: new Uint8Array(8_000_000) };
  await expect(save({ send: [message('not-committed')], items: [large] })).rejects.toMatchObject(full);
  isDiskFull = false;
  await save({ send: [message('a')] });
  expect(await queuedIds()).toEqual(['a']);
});
