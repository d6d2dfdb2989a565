// A store can't list the states that an older format stored without ids. Its queries reject until it knows them all.

import { memoryStateStore, type Metrics, type StateStoreFactory } from '@actor/core';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import { oldState, preparedReplicatedState, writeUnnamed } from '../older-formats.ts';
import { World } from '../world.ts';
import { idsOf, index, order } from './shop.ts';

let world: World;
beforeEach(() => (world = new World()));
afterEach(() => world.stop());

const { settle } = simulatedTime(() => world.simulation);
const refusal = (unnamed: number) => ({ code: 'ACTOR_CONFIG_INVALID', details: { unnamed } });

function gauges(): { readonly metrics: Metrics; readonly read: (name: string) => number | undefined } {
  const values = new Map<string, number>();
  const updates = new Set<() => void>();
  return {
    metrics: {
      counter: () => ({ add: () => {} }),
      histogram: () => ({ record: () => {} }),
      gauge: (name) => ({ set: (value) => void values.set(name, value) }),
      beforeRead: (update) => (updates.add(update), () => updates.delete(update)),
    },
    read(name) {
      for (const update of updates) update();
      return values.get(name);
    },
  };
}

test('queries reject while the store holds states that an older release saved without their entity ids', async () => {
  const { metrics, read } = gauges();
  const node = world.make('a', { ...world.withRaft('a'), joinAddresses: [], bootstrapExpect: 1, metrics });
  // No entity load would register the key of the internal record, so it must not be counted.
  const records = [
    oldState('order/1', { total: 5 }),
    oldState('order/2', { total: 5 }),
    oldState('order:shards', 2),
  ];
  const store = preparedReplicatedState((group) => writeUnnamed(group, records));
  const orders = node.entities(order, { store, index, shards: 2, passivateAfterMs: 1_000 });
  await settle(node.start());
  await world.simulation.advance(15_000);
  await expect(settle(orders.count())).rejects.toMatchObject(refusal(2));
  expect(node.health().warnings).toEqual([expect.stringContaining('the ids of 2 states')]);
  expect(read('actor_store_unnamed_states')).toBe(2);

  await settle(orders.get('1').ask.state());
  const where = { total: 5 };
  await expect(settle(orders.find({ where }))).rejects.toMatchObject(refusal(1));
  expect(idsOf((await settle(orders.find({ where, allowIncomplete: true }))).items)).toEqual(['1']);
  expect(await settle(orders.count({ where, allowIncomplete: true }))).toBe(1);

  await settle(orders.get('2').ask.state());
  await world.simulation.advance(11_000);
  expect([node.health().warnings, read('actor_store_unnamed_states')]).toEqual([undefined, 0]);
  expect(await settle(orders.count({ where }))).toBe(2);
});

const withUnnamed: StateStoreFactory = () => {
  const store = memoryStateStore()();
  return Object.assign(store, {
    index: { ...store.index, countUnnamed: () => Promise.resolve(3) },
  });
};

test('a query rejects if another node’s local store holds states whose entity ids are unknown', async () => {
  await world.of('ab');
  const options = { stateLoss: 'accepted', shards: 1 } as const;
  await settle(
    world
      .node('a')
      .entities(order, { ...options, store: withUnnamed })
      .get('1')
      .ask.save({}),
  );
  const orders = world.node('b').entities(order, { ...options, store: memoryStateStore() });
  await world.simulation.advance(2_000);
  await expect(settle(orders.count())).rejects.toMatchObject(refusal(3));
  expect(await settle(orders.count({ allowIncomplete: true }))).toBe(1);
});

test('with ignoreUnnamedStates, queries succeed despite states with unknown ids, and the warning ends', async () => {
  await world.of('a');
  const options = {
    stateLoss: 'accepted',
    shards: 1,
    store: withUnnamed,
    ignoreUnnamedStates: true,
  } as const;
  const orders = world.node('a').entities(order, options);
  await settle(orders.get('1').ask.save({}));
  await world.simulation.advance(11_000);
  expect([await settle(orders.count()), world.node('a').health().warnings]).toEqual([1, undefined]);
});

test('a query rejects even if the index of a wrapper omits countUnnamed', async () => {
  await world.of('a');
  const store: StateStoreFactory = (context) => {
    const inner = withUnnamed(context);
    context.onCreated?.(inner);
    const wrapper = memoryStateStore()();
    return Object.assign(wrapper, { index: { ...wrapper.index, countUnnamed: undefined } });
  };
  const orders = world.node('a').entities(order, { stateLoss: 'accepted', shards: 1, store });
  await expect(settle(orders.count())).rejects.toMatchObject(refusal(3));
});
