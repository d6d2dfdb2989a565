import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { systemRuntime } from '@actor/core';
import { systemFiles } from '@actor/core/plugin';
import { expect, onTestFinished, test } from 'vitest';

import { lmdbStateStore } from '../src/index.ts';

const context = { runtime: systemRuntime(), files: systemFiles(), clusterName: 'test' };
const range = { kind: 'k', list: 'by', from: Buffer.of(), before: Buffer.of(255), fields: [], behindMax: 9 };
const epochs = { damaged: 123_456, intact: 1 };

/**
 * Saves two entities, each with a value, an event, an index row and reminders, and flips a bit in every
 * occurrence of `text` in the file.
 */
async function damagedAt(text: string) {
  const dir = await mkdtemp(join(tmpdir(), 'actor-lmdb-'));
  const before = lmdbStateStore({ dir })(context);
  await before.start();
  for (const [id, epoch] of Object.entries(epochs)) {
    const row = { fields: { at: `field of ${id}` }, places: { by: Buffer.from(id) } };
    const wake = {
      shard: 0,
      dueMs: 5,
      setMs: 0,
      count: id.length,
      failed: 1,
      notes: Buffer.from(`notes of ${id}`),
    };
    await before.load(`k/${id}`, epoch);
    await before.save(
      `k/${id}`,
      Buffer.from(`value of ${id}`),
      { epoch, version: 1 },
      { times: { revision: 1, wake } },
    );
    await before.append(`k/${id}`, Buffer.from(`event of ${id}`), { epoch, version: 2 }, { row });
  }
  await before.stop();
  const bytes = await readFile(`${dir}/states.mdb`);
  for (let at = bytes.indexOf(text); at >= 0; at = bytes.indexOf(text, at + 1))
    bytes.writeUInt8(bytes.readUInt8(at) ^ 1, at);
  await writeFile(`${dir}/states.mdb`, bytes);
  const store = lmdbStateStore({ dir })(context);
  await store.start();
  onTestFinished(async () => {
    await store.stop();
    await rm(dir, { recursive: true });
  });
  return store;
}

test.each(['value of damaged', 'event of damaged', 'field of damaged', 'notes of damaged', '123456'])(
  'an entity whose record is corrupted at "%s" can be discarded and disappears from all indexes',
  async (text) => {
    const store = await damagedAt(text);
    const epoch = epochs.damaged;
    await expect(store.load('k/damaged', epoch)).rejects.toMatchObject({ code: 'ACTOR_STORAGE_CORRUPT' });
    const { fence, ...content } = await store.load('k/damaged', epoch, { discardsDamaged: true });
    expect(content).toEqual({ value: undefined, events: [] });
    await expect(store.save('k/damaged', Buffer.of(1), { epoch, version: 3 })).rejects.toMatchObject({
      code: 'ACTOR_LEASE_LOST',
    });

    const { index } = store;
    expect([await index.keys('k', { limit: 9 }), await index.countKeys('k')]).toEqual([['k/intact'], 1]);
    expect((await index.find(range, { limit: 9 })).hits).toMatchObject([{ key: 'k/intact' }]);
    expect((await index.due({ kind: 'k', shards: [0], untilMs: 5, limit: 9 })).hits).toMatchObject([
      { key: 'k/intact' },
    ]);
    expect(await index.tally('k', [0])).toMatchObject([{ keys: 1, count: 'intact'.length, failed: 1 }]);
    await store.save('k/damaged', Buffer.of(1), { epoch, version: fence.version + 1 });
    expect(await index.countKeys('k')).toBe(2);
  },
);

test('a former owner cannot discard a corrupt key', async () => {
  const store = await damagedAt('value of damaged');
  await expect(store.load('k/damaged', 7, { discardsDamaged: true })).rejects.toMatchObject({
    code: 'ACTOR_LEASE_LOST',
  });
  expect(await store.index.countKeys('k')).toBe(2);
});
