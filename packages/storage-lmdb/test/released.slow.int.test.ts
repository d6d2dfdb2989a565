// Tests that logs and states written by earlier releases can be read. `tools/release/stored-data.mjs` adds a fixture
// for each release, and fixtures are never regenerated.
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { brotliDecompressSync } from 'node:zlib';

import { systemRuntime } from '@actor/core';
import { systemFiles } from '@actor/core/plugin';
import { afterEach, beforeEach, expect, test } from 'vitest';

import { lmdbStateStore, lmdbStorage } from '../src/index.ts';

interface Released {
  /** The log contents as the release itself reported them, with data in latin1. */
  readonly groups: readonly { readonly group: number; readonly entries: readonly unknown[] }[];
  /** The file contents by path, in latin1. */
  readonly files: Readonly<Record<string, string>>;
}

const directory = new URL('released/', import.meta.url);
const names = readdirSync(directory);
const context = { runtime: systemRuntime(), files: systemFiles(), clusterName: 'test' };
const latin1 = (data: Uint8Array): string => Buffer.from(data).toString('latin1');

let root: string;
beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), 'actor-released-'));
});
afterEach(() => rm(root, { recursive: true }));

function unpack(name: string): Released {
  const packed = readFileSync(new URL(name, directory));
  const released = JSON.parse(brotliDecompressSync(packed).toString()) as Released;
  for (const [path, content] of Object.entries(released.files)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), content, 'latin1');
  }
  return released;
}

test.each(names)('the logs in %s are read completely and accept new appends', async (name) => {
  const { groups } = unpack(name);
  for (const life of [1, 2]) {
    const log = lmdbStorage({ dir: join(root, 'log') })(context);
    await log.start();
    expect(log.damage()).toEqual([]);
    expect(log.groups()).toEqual([...groups.map(({ group }) => group), ...(life === 1 ? [] : [99])]);
    for (const { group, entries, ...told } of groups) {
      const { snapshot, ...state } = log.state(group);
      const mark = snapshot && { ...snapshot, data: latin1(snapshot.data) };
      expect({ ...state, snapshot: mark }).toEqual({ snapshot: undefined, ...told });
      const [from, to] = [state.base.index + 1, state.last.index];
      const read = entries.length === 0 ? [] : await log.read(group, from, to, Infinity);
      expect(read.map((entry) => ({ ...entry, data: latin1(entry.data) }))).toEqual(entries);
    }
    const next = { index: log.state(99).last.index + 1, term: 1, kind: 0, data: Buffer.from('new') };
    await log.append([{ group: 99, entries: [next] }]);
    await log.stop();
  }
});

test.each(names)('the entity states in %s are read completely, with their version numbers', async (name) => {
  unpack(name);
  const store = lmdbStateStore({ dir: join(root, 'states') })(context);
  await store.start();
  const told: Record<string, unknown> = {};
  for (const key of ['saved', 'with events', 'deleted', 'only events']) {
    const { fence, value, events } = await store.load(key, 8);
    told[key] = [fence.version, value && latin1(value), ...events.map(latin1)];
  }
  expect(told).toEqual({
    saved: [1, 'a value'],
    'with events': [3, 'a value', 'an event', 'another'],
    deleted: [2, undefined],
    'only events': [1, undefined, 'an event'],
  });
  await store.stop();
});

test.each(names.filter((name) => name !== 'lmdb-1.json.br'))(
  'the index rows and reminders in %s are found, and are deleted with their state',
  async (name) => {
    unpack(name);
    const store = lmdbStateStore({ dir: join(root, 'states') })(context);
    await store.start();
    const { index } = store;
    const range = {
      kind: 'order',
      list: 'status',
      from: Buffer.of(),
      before: Buffer.of(255),
      fields: ['status'],
      behindMax: 1,
    };
    const all = async (): Promise<unknown[]> => [
      await index.keys('order', { limit: 9 }),
      (await index.find(range, { limit: 9 })).hits,
      (await index.due({ kind: 'order', shards: [3], untilMs: 9, limit: 9 })).hits.map(({ key, wake }) => [
        key,
        latin1(wake.notes),
      ]),
      await index.tally('order', [3]),
    ];
    expect(await all()).toEqual([
      ['order/7'],
      [
        {
          key: 'order/7',
          place: new TextEncoder().encode('open 7'),
          fields: { status: 'open', placedAt: new Date(5) },
        },
      ],
      [['order/7', 'pay']],
      [{ shard: 3, keys: 1, count: 2, failed: 1, setMs: 5 }],
    ]);
    await store.delete('order/7', { epoch: 7, version: 2 }, { times: { revision: 2 } });
    expect(await all()).toEqual([[], [], [], []]);
    await store.stop();
  },
);

test('an entity that was loaded before the upgrade stops counting as unnamed once its owner is stored', async () => {
  unpack('lmdb-1.json.br');
  await using store = lmdbStateStore({ dir: join(root, 'states') })(context);
  await store.start();
  await store.load('saved', 8);
  const { unnamed } = await store.index.upgrade();
  // These loads make the store commit the owners that it holds in memory.
  for (let at = 0; at < 100; at += 1) await store.load(`other/${at}`, 8);
  await store.save('other/0', Buffer.of(1), { epoch: 8, version: 1 });
  expect(await store.index.countUnnamed?.()).toBe(unnamed - 1);
});
