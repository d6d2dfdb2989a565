// Tests the runtime errors for invalid queries and indexes.

import { actor, ask, durable, memoryStateStore, protocol, type StateStoreFactory } from '@actor/core';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import type { ClusterManager, FindableEntities } from '../../src/index.ts';
import { World } from '../world.ts';
import { blank, database, index, Order, order, type OrderFields } from './shop.ts';

let world: World;
let node: ClusterManager;
beforeEach(async () => {
  world = new World();
  node = await world.start('a', { joinAddresses: [] });
});
afterEach(() => world.stop());

const { settle } = simulatedTime(() => world.simulation);
const invalid = (why: string): unknown =>
  expect.objectContaining({ code: 'ACTOR_CONFIG_INVALID', message: expect.stringContaining(why) });
const host = (store = database().factory): FindableEntities<typeof Order, OrderFields> =>
  node.entities(order, { store, index, shards: 2 });

const inMemory = actor(protocol('draft', {}), { state: blank, on: {} });

/** A store without an index. */
const plainStore: StateStoreFactory = () =>
  Object.defineProperties(memoryStateStore()(), { index: { value: undefined } });

test('an invalid query is rejected with an error that names the mistake', async () => {
  const orders = host();
  const wrong: [unknown, string][] = [
    ['open', 'query must be an object'],
    [{ status: 'open' }, 'status is not an option'],
    [{ orderby: 'total' }, 'did you mean orderBy?'],
    [{ orderBy: { total: 'desc' } }, 'orderBy must be a string'],
    [{ limit: '50' }, 'limit must be a whole number from 1 to 1000, not "50"'],
    [{ limit: 1_001 }, 'from 1 to 1000'],
    [{ where: new Map() }, 'where must be a plain object'],
    [{ where: { status: ['open', 'paid'] } }, 'where.status must be null, a boolean'],
    [{ where: { total: Number('x') } }, 'not NaN'],
    [{ where: { total: { gte: 1 } } }, 'where.total.gte is not an option (valid options: from, before)'],
    [{ where: { placedAt: { from: new Date('x') } } }, 'where.placedAt.from must be'],
    [{ where: { total: { from: null } } }, 'omit it for an open bound'],
    [{ where: { total: { from: 1, before: '2' } } }, 'where.total.before must be a number, like from'],
    [{ where: { customer: {} } }, 'where.customer is a range without a bound'],
    [{ where: { total: { from: undefined, before: undefined } } }, 'Give each range a bound'],
    [{ where: { total: { from: 1, before: undefined } } }, 'where.total.before can’t be undefined'],
    [{ idPrefix: undefined }, 'idPrefix can’t be undefined'],
    [{ idPrefix: '' }, 'idPrefix must be'],
    [{ where: { total: {}, placedAt: {} } }, 'a range for only one field, not for total and placedAt'],
    [{ where: { total: { from: 1 } }, orderBy: 'status' }, 'orderBy must be "total"'],
    [{ where: { id: '7' } }, 'use get(id) or exists(id)'],
    [
      { where: { customer: 'ada' }, orderBy: 'total' },
      "add the list ['customer', 'total']; existing lists: ['total'], ",
    ],
    [{ where: { status: 'open' }, orderBy: 'id' }, "add the list ['status']"],
    [{ where: { a: 1, b: 1, c: 1, d: 1, e: 1 } }, 'a list has at most 4 fields'],
    [{ after: '' }, 'after belongs to another query, or is damaged'],
    [{ after: 50 }, 'after must be a string'],
  ];
  for (const [query, why] of wrong)
    await expect(settle(orders.find(query as never))).rejects.toEqual(invalid(why));
  await expect(orders.count({ status: 'open' } as never)).rejects.toEqual(invalid('status is not an option'));
  await expect(orders.count({ idPrefix: 'a' } as never)).rejects.toEqual(invalid('works only with find'));
  await expect(orders.exists(7 as never)).rejects.toEqual(invalid('id: '));
  await expect(orders.find({}, { timeoutMs: -1 })).rejects.toEqual(invalid('timeoutMs'));
});

test('a cursor is valid only for its own query, with any limit', async () => {
  const orders = host();
  for (const id of 'xyz') await settle(orders.get(id).ask.save({}));
  const query = { where: { status: 'open' }, limit: 1 } as const;
  const { next: after = '' } = await settle(orders.find(query));
  expect((await settle(orders.find({ ...query, limit: 5, after }))).items).toHaveLength(2);
  const others = [
    { where: { status: 'paid' } },
    { descending: true },
    { after: after.slice(0, -2) },
  ] as const;
  for (const other of others)
    await expect(settle(orders.find({ ...query, after, ...other }))).rejects.toEqual(
      invalid('another query'),
    );
});

test('a range whose end precedes its start is empty', async () => {
  const orders = host();
  await settle(orders.get('7').ask.save({ total: 2 }));
  expect(await settle(orders.count({ where: { total: { from: 3, before: 1 } } }))).toBe(0);
});

test('entities() throws for an invalid index', () => {
  const { fields } = index;
  const wrong: [unknown, string][] = [
    [['status'], 'index must be an object, not an array'],
    [{ fields: ['status'] }, 'index.fields must be a function'],
    [{ lists: [] }, 'index.fields is missing'],
    [{ fields, list: [] }, 'did you mean lists?'],
    [{ fields, lists: ['status'] }, 'index.lists[0] must be an array'],
    [{ fields, lists: [[]] }, 'index.lists[0] must have 1 to 4 fields, not 0'],
    [{ fields, lists: [[...'abcde']] }, 'not 5'],
    [{ fields, lists: [['a', 'a']] }, 'names a field twice'],
    [{ fields, lists: [['a'], ['a']] }, 'index.lists[1] is a duplicate of an earlier list'],
    [{ fields, lists: [['a', 'id']] }, 'index.lists[0][1] must be the name of a field other than "id"'],
    [{ fields, lists: [['a, b']] }, 'must be the name of a field'],
    [{ fields, lists: Array.from('abcdefghi', (name) => [name]) }, 'has 9 lists, but at most 8 are allowed'],
  ];
  for (const [given, why] of wrong)
    expect(() => node.entities(order, { store: database().factory, index: given as never })).toThrow(
      invalid(why),
    );
  expect(() => node.entities(inMemory, { index })).toThrow(invalid('index needs a store'));
  expect(() => node.entities(order, { store: plainStore, stateLoss: 'accepted', index })).toThrow(
    invalid('index needs a store that supports queries'),
  );
});

test('entities without a store can’t be queried', async () => {
  const drafts = node.entities(inMemory);
  for (const call of [() => drafts.find(), () => drafts.count(), () => drafts.exists('7')])
    await expect(settle<unknown>(call())).rejects.toEqual(invalid('they have no store'));
});

test('entities in a store without an index can’t be found or counted', async () => {
  const orders = node.entities(order, { store: plainStore, stateLoss: 'accepted' });
  for (const call of [() => orders.find(), () => orders.count()])
    await expect(settle<unknown>(call())).rejects.toEqual(invalid('their store has no `index`'));
});

test('a query on an entity type without an index fails with an error that names the composite index to add', async () => {
  const orders = node.entities(order, { store: database().factory, shards: 2 });
  await expect(settle(orders.find({ where: { total: 1 } } as never))).rejects.toEqual(
    invalid("give entities() an index with the list ['total']"),
  );
});

test('a query rejects on its timeout, on its signal, and when the store fails', async () => {
  const { store, factory } = database();
  const orders = host(factory);
  const countKeys = vi.spyOn(store.index!, 'countKeys').mockReturnValue(new Promise(() => {}));
  await expect(settle(orders.count({}, { timeoutMs: 50 }))).rejects.toMatchObject({
    code: 'ACTOR_ASK_TIMEOUT',
  });
  await expect(settle(orders.count({}, { signal: AbortSignal.abort('enough') }))).rejects.toBe('enough');
  await expect(settle(orders.count())).rejects.toMatchObject({ code: 'ACTOR_STORAGE_IO' });
  countKeys.mockRejectedValue(new Error('ECONNRESET'));
  await expect(settle(orders.count())).rejects.toThrow(/finding entities of "order": ECONNRESET/);
});

test('a query rejects if no node hosts the entity type, or if the node has not started', async () => {
  await expect(settle(node.entities(Order).find())).rejects.toMatchObject({ code: 'ACTOR_SHARD_MOVING' });
  await expect(world.make('b').entities(Order).find()).rejects.toMatchObject({
    code: 'ACTOR_NODE_NOT_STARTED',
  });
});

test('a handler can query its own entity type', async () => {
  const Nosy = protocol('nosy', { add: ask(), look: ask<void, unknown>() });
  const nosy = durable(Nosy, {
    state: () => 1,
    on: {
      add: (ctx) => void (ctx.state += 1),
      look: async () => Promise.all([all.exists('0'), all.count()]),
    },
  });
  const all: FindableEntities<typeof Nosy> = node.entities(nosy, {
    store: memoryStateStore(),
    stateLoss: 'accepted',
    shards: 1,
  });
  await settle(all.get('0').ask.add());
  expect(await settle(all.get('0').ask.look())).toEqual([true, 1]);
});

test('a class instance in a filter is rejected rather than treated as an unbounded range', async () => {
  class CustomerId {
    readonly #text = 'ada';
    toString(): string {
      return this.#text;
    }
  }
  const where = { customer: new CustomerId() };
  await expect(settle(host().find({ where } as never))).rejects.toEqual(
    invalid('where.customer must be null'),
  );
});
