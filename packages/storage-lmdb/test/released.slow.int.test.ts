// Tests that logs and states written by earlier releases can be read. `tools/release/stored-data.mjs` adds a fixture
// for each release, and fixtures are never regenerated.
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { brotliDecompressSync } from 'node:zlib';

import { systemRuntime } from '@actor/core';
import { systemFiles } from '@actor/core/plugin';
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';

import { lmdbStateStore, lmdbStorage } from '../src/index.ts';
import { type Identity, identityKey } from '../src/data-directory.ts';
import { readJson } from '../src/record.ts';
import { LmdbFile } from '../src/lmdb-file.ts';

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

const openStates = () => lmdbStateStore({ dir: join(root, 'states') })(context);
const noSpace = (): Error => Object.assign(new Error('ENOSPC'), { code: 'ENOSPC' });

async function formatOfStates(): Promise<number> {
  const file = await LmdbFile.open(context.files, join(root, 'states/states.mdb'));
  const identity = readJson(identityKey, file.get(identityKey)!) as Identity;
  await file.close();
  return identity.format;
}

describe.each([1, 2])('a state file in format %i', (format) => {
  beforeEach(async () => {
    unpack(`lmdb-${format}.json.br`);
    expect(await formatOfStates()).toBe(format);
  });
  afterEach(() => void vi.restoreAllMocks());

  async function expectConverted(): Promise<void> {
    const store = openStates();
    await store.start();
    const { value, events } = await store.load('with events', 8);
    expect([value!, ...events].map(latin1)).toEqual(['a value', 'an event', 'another']);
    const changes = { send: [], consume: [], items: [{ name: Buffer.of(1), value: Buffer.from('item') }] };
    await store.append('with events', Buffer.of(1), { epoch: 8, version: 4 }, { changes });
    expect((await store.items.get([Buffer.of(1)])).map((item) => latin1(item!))).toEqual(['item']);
    await store.stop();
    // The previous release reads no later format.
    expect(await formatOfStates()).toBe(3);
  }

  test('is raised to format 3 when it opens', expectConverted);

  test.each(['before', 'after'])('is converted by the next start if one ends %s its commit', async (when) => {
    const commit = vi.spyOn(LmdbFile.prototype, 'commit').mockImplementationOnce(async function (
      this: LmdbFile,
      change,
    ) {
      if (when === 'after') await this.commit(change);
      throw new Error('killed');
    });
    await expect(openStates().start()).rejects.toThrow('killed');
    commit.mockRestore();
    expect(await formatOfStates()).toBe(when === 'after' ? 3 : format);
    await expectConverted();
  });

  test('stays as it is if the disk is too full to start', async () => {
    vi.spyOn(LmdbFile.prototype, 'reserve').mockRejectedValueOnce(noSpace());
    await expect(openStates().start()).rejects.toMatchObject({ code: 'ACTOR_STORAGE_FULL' });
    expect(await formatOfStates()).toBe(format);
    await expectConverted();
  });
});

test('on a full disk, an entity whose key format 1 lacks can be loaded and deleted', async () => {
  unpack('lmdb-1.json.br');
  await using store = openStates();
  await store.start();
  const unnamed = await store.index.countUnnamed!();
  // Only the reserve for deletions is left.
  const reserve = vi.spyOn(LmdbFile.prototype, 'reserve').mockImplementation(async (bytes) => {
    if (bytes >= 1_048_576) throw noSpace();
  });
  onTestFinished(() => reserve.mockRestore());
  expect(latin1((await store.load('saved', 8)).value!)).toBe('a value');
  await store.load('with events', 8);
  expect(await store.index.countUnnamed!()).toBe(unnamed);
  await store.delete('saved', { epoch: 8, version: 2 });
  expect(await store.index.countUnnamed!()).toBe(unnamed - 1);

  reserve.mockRestore();
  // These loads make the store commit the owners that it holds in memory, with their keys.
  for (let at = 0; at < 100; at += 1) await store.load(`more/${at}`, 8);
  await store.save('more/0', Buffer.of(1), { epoch: 8, version: 1 });
  expect(await store.index.countUnnamed!()).toBe(unnamed - 2);
});
