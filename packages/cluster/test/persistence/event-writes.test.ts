import type { StateStore } from '@actor/core';
import { describe, expect, test } from 'vitest';

import { TestEntity, newStore, settle, statesIn } from './state-helpers.ts';

/** Appends an event to a list of lines. The event `clear` empties the list. */
const apply = (lines: unknown, line: unknown): unknown =>
  line === 'clear' ? [] : [...(lines as string[]), line];

async function listIn(store: StateStore, epoch = 1) {
  const kept = await settle(statesIn(store, { apply }).load('list/1', epoch));
  const list = { ...kept.restore(() => []) };
  const record = (event: string, happen = (): void => void (list.state = apply(list.state, event))) =>
    settle(kept.record({ event }, list, happen));
  return { list, record };
}

describe('an entity at its size limit', () => {
  async function full() {
    const store = newStore({ valueMaxBytes: 500 });
    const { list, record } = await listIn(store);
    for (const line of ['x'.repeat(100), 'x']) {
      const fill = async (): Promise<void> => {
        for (let count = 0; count < 500; count += 1) await record(line);
      };
      await expect(fill()).rejects.toMatchObject({ code: 'ACTOR_STORAGE_FULL' });
    }
    return { store, list, record };
  }

  test('an entity at its size limit can record an event that shrinks its state', async () => {
    const { store, record } = await full();
    await record('clear');
    await record('first');
    expect((await listIn(store, 2)).list.state).toEqual(['first']);
  });

  test('a state that small events have grown past the size limit can shrink event by event', async () => {
    const expand = (lines: unknown, event: unknown): unknown =>
      event === 'pop' ? (lines as string[]).slice(0, -1) : [...(lines as string[]), 'x'.repeat(100)];
    const store = newStore({ valueMaxBytes: 2_000 });
    const kept = await settle(statesIn(store, { apply: expand }).load('list/1', 1));
    const list = { ...kept.restore(() => []) };
    const record = (event: string) =>
      settle(kept.record({ event }, list, () => void (list.state = expand(list.state, event))));
    const fill = async (): Promise<void> => {
      for (let count = 0; count < 500; count += 1) await record('add');
    };
    await expect(fill()).rejects.toMatchObject({ code: 'ACTOR_STORAGE_FULL' });
    const { length } = list.state as string[];
    expect(length).toBeGreaterThan(21);
    for (let count = 0; count < length; count += 1) await record('pop');
    expect(list.state).toEqual([]);
  });
});

test('snapshots become rarer as the state grows, but still bound the number of events', async () => {
  const store = newStore();
  const kept = new TestEntity(await settle(statesIn(store).load('one', 1)));
  kept.state.push('x'.repeat(40_000));
  await settle(kept.save());
  const record = (count: number) =>
    settle(Promise.all(Array.from({ length: count }, () => kept.record('a'))));
  await record(200);
  expect((await store.read('one')).events).toHaveLength(200);
  await record(200);
  expect((await store.read('one')).events.length).toBeLessThan(200);
});

describe('the store has forgotten which node owns an entity without data, and the entity then saves for the first time', () => {
  /**
   * Simulates a forgotten key: the entity loads from one store, and writes to another that doesn't know the
   * key.
   */
  async function forgotten(isOwned: () => boolean) {
    const store = newStore();
    const load = store.load.bind(store);
    const other = newStore();
    await other.start();
    store.load = (...all) => other.load(...all);
    const state = await settle(statesIn(store).load('one', 1, { isOwned }));
    store.load = load;
    const kept = new TestEntity(state);
    kept.state.push('seen');
    return { store, kept };
  }

  test('the entity’s owner can still save after the store has forgotten who owns the entity', async () => {
    const { store, kept } = await forgotten(() => true);
    await settle(kept.save());
    expect(kept.isLost).toBe(false);
    expect(new TestEntity(await settle(statesIn(store).load('one', 2))).state).toEqual(['seen']);
  });

  test.each([
    ['before it loads the key again', [false]],
    ['while it loads the key again', [true, false]],
  ])('the save is rejected if the node loses the entity %s', async (_, answers) => {
    const { store, kept } = await forgotten(() => answers.shift() ?? false);
    await expect(settle(kept.save())).rejects.toMatchObject({ code: 'ACTOR_LEASE_LOST' });
    expect((await store.read('one')).value).toBe(undefined);
  });

  test('the save is rejected after a later owner has deleted the entity', async () => {
    const { store, kept } = await forgotten(() => true);
    await store.load('one', 2);
    await store.delete('one', { epoch: 2, version: 1 });
    await expect(settle(kept.save())).rejects.toMatchObject({ code: 'ACTOR_LEASE_LOST' });
    expect((await store.read('one')).value).toBe(undefined);
  });
});
