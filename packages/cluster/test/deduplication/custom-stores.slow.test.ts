// Tests the deduplication keys of entities whose store is wrapped, or lacks an ability.

import { ask, durable, memoryStateStore, protocol, reliable, type StateStore, tell } from '@actor/core';
import { expect, test } from 'vitest';
import { World } from '../world.ts';

const Till = protocol('till', { add: tell(), addInTransaction: tell(), total: ask<void, number>() });
const runTransaction = (body: (connection: object, transaction: object) => Promise<void>) => body({}, {});
const tills = durable(Till, {
  state: () => ({ total: 0 }),
  on: {
    add: (ctx) => void (ctx.state.total += 1),
    addInTransaction(ctx) {
      ctx.state.total += 1;
      ctx.joinCommit(runTransaction, () => {});
    },
    total: (ctx) => ctx.state.total,
  },
});

async function open(wrap: (inner: StateStore) => Partial<StateStore>) {
  const world = new World();
  const cluster = await world.start('a', { joinAddresses: [] });
  const store = memoryStateStore()();
  Object.assign(store, wrap({ save: store.save.bind(store) } as StateStore));
  const options = { store: () => store, stateLoss: 'accepted', passivateAfterMs: 5_000 } as const;
  return { simulation: world.simulation, till: cluster.entities(tills, options).get('x') };
}

test.each<[string, Parameters<typeof open>[0]]>([
  ['a store without items', () => ({ queue: undefined, items: undefined })],
  [
    'a wrapper that drops the changes of a write',
    (inner) => ({ save: (key, value, fence) => inner.save(key, value, fence) }),
  ],
])('%s rejects the first reliable message, and names the upgrade step', async (_, wrap) => {
  const { simulation, till } = await open(wrap);
  await expect(simulation.settle(reliable(till).tell.add(undefined, { key: 'a' }))).rejects.toThrow(
    '"Complete a custom store"',
  );
  till.tell.add();
  expect(await simulation.settle(till.ask.total())).toBe(1);
});

test('an entity in a wrapped store that always writes in a transaction remembers more than 1,000 keys', async () => {
  const { simulation, till } = await open((inner) => ({
    save: (...write) => inner.save(...write),
    saveWithin: (_, ...write) => inner.save(...write),
  }));
  const sendAll = async (): Promise<void> => {
    for (let key = 0; key < 1_100; key += 1)
      await simulation.settle(reliable(till).tell.addInTransaction(undefined, { key: `k${key}` }));
  };
  await sendAll();
  await simulation.advance(8_000);
  await sendAll();
  expect(await simulation.settle(till.ask.total())).toBe(1_100);
});
