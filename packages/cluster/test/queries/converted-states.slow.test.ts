// Tests the hooks with which a package converts its stored states, and derives an indexed field from the id.

import { ask, durable, memoryStateStore, protocol, type StateStoreFactory } from '@actor/core';
import type { StateIndex } from '@actor/core/plugin';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import type { EntityTypeHooks, IndexOptions } from '../../src/index.ts';
import { World } from '../world.ts';
import { database, findAll } from './shop.ts';

type State = { rank: number; user?: string };
type Index = IndexOptions<State, { user: string | undefined; rank: number }>;

const note = durable(protocol('note', { set: ask<State>(), state: ask<void, State>() }), {
  state: (): State => ({ rank: 0 }),
  on: { set: ({ state }, next) => void Object.assign(state, next), state: ({ state }) => ({ ...state }) },
});
const userOf = (id: string): string => id.slice(0, id.indexOf('/'));
const previousHooks: EntityTypeHooks = { library: 'type' };
const hooks: EntityTypeHooks = {
  ...previousHooks,
  convertState: (stored: State, id) => ({ ...stored, user: userOf(id) }),
  fieldFromId: { name: 'user', of: userOf },
};
const lists = [['user', 'rank']] as const;
const index: Index = { fields: ({ user, rank }) => ({ user, rank }), lists };

/** More rows than a query computes from their states, or reads in one page. */
const count = 1_200;
const idOf = (rank: number): string => `${rank % 4 === 0 ? 'ada' : 'bob'}/${rank}`;
const ranksOfAda = Array.from({ length: count / 4 }, (_, at) => at * 4);

let world: World;
beforeEach(() => void (world = new World()));
afterEach(() => world.stop());
const { settle, advance } = simulatedTime(() => world.simulation);

async function deploy(store: StateStoreFactory, options: { index: Index; hooks?: EntityTypeHooks }) {
  if (world.seats.has('a')) await settle(world.node('a').stop());
  const node = await world.start('a', { joinAddresses: [] });
  return node.entities(note, { store, stateLoss: 'accepted', shards: 4, ...options });
}

describe.each(['cluster', 'node'])('on a store with the scope %s', (scope) => {
  test('queries find the old states at once, and their rows are rewritten once, also across a rollback', async () => {
    const { store, factory } = database();
    const stores: StateStoreFactory = (...all) => Object.create(factory(...all), { scope: { value: scope } });
    const previous = await deploy(stores, { index, hooks: previousHooks });
    for (let rank = 0; rank < count; rank += 1) {
      const id = idOf(rank);
      await settle(previous.get(id).ask.set({ rank, ...(rank < 100 && { user: userOf(id) }) }));
    }
    const storeIndex = store.index as StateIndex;
    const putRow = storeIndex.putRow.bind(storeIndex);
    const writes = vi.spyOn(storeIndex, 'putRow').mockRejectedValue(new Error('The store is busy.'));
    async function expectComplete(notes: typeof previous): Promise<void> {
      const found = await settle(findAll(notes, { where: { user: 'ada' }, descending: true, limit: 70 }));
      expect(found).toEqual(ranksOfAda.toReversed().map((rank) => ({ id: idOf(rank), user: 'ada', rank })));
      const counts = [{ user: 'ada', rank: { from: 40, before: 400 } }, { user: 'bob' }, { user: null }];
      expect(await settle(Promise.all(counts.map((where) => notes.count({ where }))))).toEqual([90, 900, 0]);
      expect((await settle(notes.find({ limit: 50 }))).items.map(({ user }) => user)).not.toContain(null);
    }

    const notes = await deploy(stores, { index, hooks });
    await expectComplete(notes);
    expect(await settle(notes.get('ada/400').ask.state())).toEqual({ rank: 400, user: 'ada' });
    writes.mockClear().mockImplementation(putRow);
    await expectComplete(notes);
    await advance(30_000);
    expect(writes).toHaveBeenCalledTimes(count - 100);

    writes.mockClear();
    const rolledBack = await deploy(stores, { index, hooks: previousHooks });
    expect(await settle(rolledBack.count({ where: { user: 'ada' } }))).toBe(ranksOfAda.length);
    await advance(30_000);
    await expectComplete(await deploy(stores, { index, hooks }));
    await advance(30_000);
    expect(writes).not.toHaveBeenCalled();
  });
});

test('idPrefix lists the longer ids with that prefix, and accepts no other filter', async () => {
  const notes = await deploy(memoryStateStore(), { index });
  for (const id of ['ad', 'ada', 'ada/', 'ada/1', 'ada/2', 'ada/3', 'ada0', 'bob/1'])
    await settle(notes.get(id).ask.set({ rank: 1 }));
  const found = await settle(findAll(notes, { idPrefix: 'ada/', limit: 2 }));
  expect(found.map(({ id }) => id)).toEqual(['ada/1', 'ada/2', 'ada/3']);
  for (const other of [{ descending: true }, { where: { user: 'ada' } }])
    await expect(settle(notes.find({ idPrefix: 'ada/', ...other }))).rejects.toThrow("can't be combined");
});
