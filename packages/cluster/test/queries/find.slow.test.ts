// Compares query results with a scan of what was written, on cluster-wide and node-local stores.

import { memoryStateStore } from '@actor/core';
import { RandomStream } from '@actor/core/testkit';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import type { FindableEntities, FieldRange, FindQuery } from '../../src/index.ts';
import { World } from '../world.ts';
import { activations, blank, type Change, database, findAll, idsOf, index, Order, order } from './shop.ts';
import type { OrderFields, OrderState } from './shop.ts';

let world: World;
beforeEach(() => {
  world = new World();
  activations.length = 0;
});
afterEach(() => world.stop());

const { settle } = simulatedTime(() => world.simulation);

type Orders = FindableEntities<typeof Order, OrderFields>;

const stores = {
  'a cluster-wide store': () => ({ store: database().factory }),
  'node-local stores': () => ({ store: memoryStateStore(), stateLoss: 'accepted' as const }),
};

const customers = ['ada', 'ad', 'bob', ''];

const pickerOf =
  (random: RandomStream) =>
  <T>(...all: T[]): T =>
    all.at(random.below(all.length)) as T;

function changeBy(random: RandomStream): Change {
  const pick = pickerOf(random);
  return pick<Change>(
    { customer: pick(...customers), placedAt: new Date(random.below(9) - 3) },
    { status: pick('open', 'paid') },
    { total: (random.below(21) - 10) / 2 },
    { note: `${random.below(9)}` },
  );
}

function queryBy(random: RandomStream): FindQuery<OrderFields> {
  const pick = pickerOf(random);
  const [customer, status] = [pick(...customers), pick('open' as const, 'paid' as const)];
  const range = <T>(end: () => T) =>
    pick<FieldRange<T>>({ from: end(), before: end() }, { from: end() }, { before: end() });
  const placedAt = range(() => new Date(random.below(9) - 3));
  const query = pick<FindQuery<OrderFields>>(
    { orderBy: 'id' },
    { orderBy: 'total' },
    { where: { status, customer }, orderBy: 'placedAt' },
    { where: { customer, status, placedAt }, orderBy: 'placedAt' },
    { where: { status, placedAt: undefined }, orderBy: 'id' },
    { where: { total: range(() => random.below(11) - 5) }, orderBy: 'total' },
  );
  return { ...query, descending: pick(true, false), limit: 1 + random.below(12) };
}

function scan(states: ReadonlyMap<string, OrderState>, query: FindQuery<OrderFields>): object[] {
  const { where = {}, orderBy = 'id', descending } = query;
  const items = Array.from(states, ([id, state]) => ({
    id,
    ...index.fields(state),
    placedAt: state.placedAt ?? null,
  }));
  const matches = (value: unknown, wanted: unknown): boolean => {
    if (typeof wanted !== 'object') return value === (wanted ?? null);
    const { from, before } = wanted as { from?: number; before?: number };
    return value !== null && Number(value) >= (from ?? -Infinity) && Number(value) < (before ?? Infinity);
  };
  const rank = (item: (typeof items)[number]): number =>
    orderBy === 'id' ? 0 : Number(item[orderBy] ?? -99);
  const found = items
    .filter((item) => Object.entries(where).every(([name, one]) => matches(item[name as 'id'], one)))
    .toSorted((one, other) => rank(one) - rank(other) || (one.id < other.id ? -1 : 1));
  return descending === true ? found.toReversed() : found;
}

describe.each(Object.entries(stores))('with %s', (_, storeOf) => {
  let orders: Orders;
  let remote: Orders;
  beforeEach(async () => {
    await world.of('abc');
    const options = { ...storeOf(), shards: 8, index, passivateAfterMs: 1_000 };
    orders = world.node('a').entities(order, options);
    world.node('b').entities(order, options);
    remote = world.node('c').entities<typeof Order, OrderFields>(Order);
    await world.simulation.advance(2_000);
  });

  test('every query returns the same entities as a scan', async () => {
    const random = new RandomStream(_.length);
    const states = new Map<string, OrderState>();
    for (let step = 1; step <= 300; step += 1) {
      const [id, change, dice] = [`${random.below(40)}`, changeBy(random), random.below(20)];
      const way = dice < 10 ? 'save' : 'record';
      if (dice === 19) states.delete(id);
      else states.set(id, { ...(states.get(id) ?? blank()), ...change });
      await settle(dice === 19 ? orders.delete(id) : orders.get(id).ask[way](change));
      if (step % 100 === 0) await world.simulation.advance(2_000);
      if (step % 5 !== 0) continue;
      const [query, asker] = [queryBy(random), step % 10 === 0 ? orders : remote];
      const expected = scan(states, query);
      expect(await settle(findAll(asker, query)), JSON.stringify(query)).toEqual(expected);
      expect(await settle(asker.count(query))).toBe(expected.length);
      expect(await settle(asker.exists(id))).toBe(states.has(id));
    }
  });

  test('a query neither activates nor creates an entity', async () => {
    for (const asker of [orders, remote]) {
      expect(await settle(asker.exists('7'))).toBe(false);
      expect(await settle(asker.find())).toEqual({ items: [], next: undefined });
      expect(await settle(asker.count())).toBe(0);
      expect(await settle(asker.lists())).toEqual(index.lists);
    }
    expect(activations).toEqual([]);
  });

  test('paging returns each unchanged entity exactly once while others are written', async () => {
    const ids = Array.from({ length: 30 }, (__, number) => `${number}`);
    await settle(Promise.all(ids.map((id) => orders.get(id).ask.save({ total: Number(id) % 7 }))));
    const seen: string[] = [];
    let after: string | undefined;
    do {
      const page = await settle(remote.find({ orderBy: 'total', limit: 4, after }));
      seen.push(...idsOf(page.items));
      after = page.next;
      // Delete the last entity of the page, and insert a new one before it.
      await settle(orders.delete(seen.at(-1) ?? ''));
      await settle(orders.get(`new ${seen.length}`).ask.save({ total: -1 }));
    } while (after !== undefined);
    expect(seen.toSorted()).toEqual(ids.toSorted());
  });

  test('the last page has no cursor, even when it is full', async () => {
    for (const id of 'xy') await settle(orders.get(id).ask.save({}));
    expect(await settle(orders.find({ limit: 2 }))).toMatchObject({ items: { length: 2 }, next: undefined });
  });
});

describe.each(Object.entries(stores))('without an index, %s', (_, storeOf) => {
  test('find() returns all ids in both directions', async () => {
    const options = { ...storeOf(), shards: 8 };
    await world.of('ab');
    world.node('b').entities(order, options);
    const orders = world.node('a').entities(order, options);
    await world.simulation.advance(2_000);
    const ids = ['', '/', '1', '10', '2', 'a/b', 'ä', '\ufeff', '\uffff', '😀'];
    for (const id of [...ids, 'gone']) await settle(orders.get(id).ask.record({}));
    await settle(orders.delete('gone'));
    await settle(orders.get('unchanged').ask.state());
    expect(await settle(findAll(orders, { limit: 1 }))).toEqual(ids.map((id) => ({ id })));
    expect(idsOf(await settle(findAll(orders, { limit: 3, descending: true })))).toEqual(ids.toReversed());
    expect(await settle(orders.count())).toBe(ids.length);
    expect(await settle(orders.lists())).toEqual([]);
  });
});

test('a node-local store does not return entities of shards that have moved away', async () => {
  const options = { store: memoryStateStore(), stateLoss: 'accepted', shards: 8, index } as const;
  await world.of('ab');
  const orders = world.node('a').entities(order, options);
  const ids = Array.from({ length: 30 }, (_, number) => `${number}`).toSorted();
  await settle(Promise.all(ids.map((id) => orders.get(id).ask.save({ total: 1 }))));
  world.node('b').entities(order, options);
  await world.simulation.advance(2_000);
  const exist = await settle(Promise.all(ids.map((id) => orders.exists(id))));
  const stayed = ids.filter((_, at) => exist[at]);
  expect(stayed.length).toBeGreaterThan(0);
  expect(stayed.length).toBeLessThan(ids.length);
  expect(idsOf(await settle(findAll(orders, { where: { total: 1 }, limit: 2 })))).toEqual(stayed);
  expect(await settle(orders.count())).toBe(stayed.length);
});
