// Tests that a stored row is always `fields()` of the state that a load would return, whatever the actor
// does.

import type { StateStore } from '@actor/core';
import type { RowOptions } from '@actor/core/plugin';
import { beforeEach, describe, expect, test } from 'vitest';
import { StoreAdapter } from '../../src/entity-engine/persistence/store-adapter.ts';
import type { EntityState } from '../../src/entity-engine/persistence/entity-state.ts';
import { IndexDefinition } from '../../src/entity-engine/indexes/index-definition.ts';
import { StateRow } from '../../src/entity-engine/indexes/state-row.ts';
import { formatOf, TestEntity, newStore, runtime, settle, stateLoads } from '../persistence/state-helpers.ts';

const key = 'list/one';
const counted = (list: unknown) => ({ words: (list as string[]).filter((word) => word !== 'um').join() });

let store: StateStore;
let rows: RowOptions['row'][];
let state: EntityState;
let epoch = 0;

beforeEach(async () => {
  store = newStore();
  await store.start();
});

async function load(fields: (state: unknown) => object = counted): Promise<TestEntity> {
  const bounded = new StoreAdapter(store, runtime);
  rows = [];
  for (const call of ['save', 'append'] as const) {
    const write: StoreAdapter['append'] = bounded[call].bind(bounded);
    bounded[call] = (...all: Parameters<typeof write>) => (rows.push(all[3]?.row), write(...all));
  }
  const index = new IndexDefinition({ fields: fields as never, lists: [['words']] });
  const states = stateLoads({
    store: bounded,
    format: formatOf({ apply: TestEntity.apply }),
    row: (decoder) => new StateRow({ index, id: 'one', ...decoder }),
  });
  state = await settle(states.load(key, (epoch += 1)));
  return new TestEntity(state);
}

const words = async (): Promise<unknown> => (await store.read?.(key))?.row?.fields['words'];
const written = (): unknown[] => rows.map((row) => (typeof row === 'object' ? row.fields['words'] : row));

test('an index row is sent with the first write, and then only when its fields change', async () => {
  const kept = await load();
  await kept.record('a');
  await kept.record('um');
  await kept.save();
  await kept.record('b');
  expect(written()).toEqual(['a', 'same', 'same', 'a,b']);
  await (await load()).save();
  expect(written()).toEqual(['a,b']);
});

test('an unsaved change of the state is indexed by the next save, not by the next recorded event', async () => {
  const kept = await load();
  kept.state.push('unsaved');
  await kept.record('a');
  expect(await words()).toBe('a');
  await kept.save();
  expect(await words()).toBe('unsaved,a');
});

test('the index row stays correct when a snapshot replaces many events', async () => {
  const kept = await load();
  for (let events = 0; events < 100; events += 1) await kept.record('um');
  kept.state.push('unsaved');
  await kept.record('a');
  expect([await words(), counted((await load()).state).words]).toEqual(['unsaved,a', 'unsaved,a']);
});

test('a save indexes the state as it was when save() was called, including events that were still being written', async () => {
  const kept = await load();
  const writes = [kept.record('a'), kept.save()];
  kept.state.push('later');
  await Promise.all(writes);
  expect(await words()).toBe('a');
});

test('an event for which `apply` throws does not affect the index row', async () => {
  const kept = await load();
  await kept.record('a');
  await expect(kept.record('poison')).rejects.toThrow(TypeError);
  expect(await words()).toBe('a');
  await kept.record('b');
  expect(await words()).toBe('a,b');
});

test('the index row of a state that can’t be copied is computed from its events', async () => {
  const kept = await load();
  Object.assign(kept, {
    state: new (class Words {
      push(): void {}
    })(),
  });
  await kept.record('a');
  await kept.record('b');
  expect(await words()).toBe('a,b');
});

test('an event that the store rejects does not affect the next index row', async () => {
  store = newStore({ valueMaxBytes: 1_024 });
  const kept = await load();
  await kept.record('a');
  await expect(kept.record('b', { note: 'x'.repeat(2_000) })).rejects.toMatchObject({
    code: 'ACTOR_STORAGE_FULL',
  });
  await kept.record('c');
  expect(await words()).toBe('a,c');
});

test('an entity that saves `undefined` keeps an index row only if it has deduplication keys', async () => {
  const kept = await load();
  await kept.record('a');
  await state.save({ state: undefined, receipts: ['key'] });
  expect(await words()).toBe('');
  await state.save({ state: undefined, receipts: [] });
  expect(await words()).toBeUndefined();
  await state.save({ state: [], receipts: [] });
  expect(await words()).toBe('');
});

test('a tombstone is not counted as an entity', async () => {
  await (await load()).record('a');
  await state.createDeletionWrites().writeTombstone({ receipts: ['key'], reminders: [] });
  expect(await store.index?.countKeys('list')).toBe(0);
});

test('markRowStale() makes the next write send the whole index row, and returns false while a write is in flight', async () => {
  const kept = await load();
  const saving = kept.save();
  expect(state.markRowStale()).toBe(false);
  await saving;
  expect(state.markRowStale()).toBe(true);
  await kept.save();
  expect(written()).toEqual(['', '']);
});

describe('invalid index fields', () => {
  test.each([
    [
      { words: Number.NaN },
      'index.fields.words must be null, a boolean, a finite number, a date or a string, not NaN',
    ],
    [{ words: Infinity }, 'not Infinity'],
    [{ words: new Date('soon') }, 'not an invalid date'],
    [{ words: 1n }, 'not 1n'],
    [{ words: ['a'] }, 'not an array'],
    [{ words: '', more: {} }, 'index.fields.more must be'],
    [{ words: '', id: 1 }, 'index.fields.id has a reserved name'],
    [{ word: '' }, 'does not return "words", which index.lists uses'],
    [{ words: 'x'.repeat(17_000) }, 'more than 16384 bytes'],
    [undefined, 'must return an object, not undefined'],
    [Promise.resolve({}), 'not a promise'],
  ])('a save or event writes nothing when `fields` returns %o', async (fields, why) => {
    const kept = await load(() => fields as object);
    for (const write of [kept.save, () => kept.record('a')])
      await expect(write()).rejects.toMatchObject({
        code: 'ACTOR_NOT_SERIALIZABLE',
        message: expect.stringContaining(why),
      });
    expect([rows, kept.state, kept.isLost]).toEqual([[], [], false]);
  });
});
