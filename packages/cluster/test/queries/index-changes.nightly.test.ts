// While an index or a state version changes, each list is either complete or rejects its queries, independently of the others.

import { memoryStateStore, type StateStore, type StateStoreFactory } from '@actor/core';
import { type IndexRow, isRowStamp, type StateIndex, storageCorrupt, storageFull } from '@actor/core/plugin';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import type { AnyFields, FindableEntities, IndexOptions } from '../../src/index.ts';
import { World } from '../world.ts';
import { database, defineOrder, findAll, idsOf, type Order, order, type OrderState } from './shop.ts';

type Orders = FindableEntities<typeof Order, AnyFields>;
type Index = IndexOptions<OrderState, AnyFields>;

let world: World;
let store: StateStore;
let storeIndex: StateIndex;
let factory: StateStoreFactory;
beforeEach(() => {
  world = new World();
  ({ store, factory } = database());
  storeIndex = store.index as StateIndex;
});
afterEach(async () => {
  await world.stop();
  vi.restoreAllMocks();
});

const { settle, advance } = simulatedTime(() => world.simulation);

/** More stale rows than a query computes on its own. */
const many = 300;
const byTotal: Index = { fields: ({ total }) => ({ total }), lists: [['total']] };
const withStatus: Index = {
  fields: ({ total, status }) => ({ total, status }),
  lists: [['total'], ['status']],
};
const shifted: Index = { ...withStatus, fields: ({ total, status }) => ({ total: total + 1_000, status }) };

const inCents = defineOrder({ 1: { state: (old: OrderState) => ({ ...old, total: old.total * 100 }) } });

const host = (name: string, index: Index | undefined, hosted = order): Orders =>
  world.node(name).entities(hosted, { store: factory, shards: 4, index });

async function deploy(index?: Index, hosted = order): Promise<Orders> {
  if (world.seats.has('a')) await settle(world.node('a').stop());
  await world.start('a', { joinAddresses: [] });
  return host('a', index, hosted);
}

/** Saves orders with the ids 0 to `count - 1`, each with its id as the total. */
const fill = (orders: Orders, count: number): Promise<unknown> =>
  settle(
    Promise.all(Array.from({ length: count }, (_, total) => orders.get(`${total}`).ask.save({ total }))),
  );

const stallBuild = (): { mockRestore(): void } =>
  vi.spyOn(storeIndex, 'putRow').mockRejectedValue(storageFull('no room for a row'));

const spyOnReads = () =>
  vi.spyOn(store as Required<Pick<StateStore, 'read'>> & { read(key: string): unknown }, 'read');

async function rewriteRow(id: string, change: (row: IndexRow) => IndexRow): Promise<void> {
  const { row, fence } = (await store.read?.(`order/${id}`)) ?? expect.unreachable();
  await storeIndex.putRow(`order/${id}`, change(row ?? expect.unreachable()), fence);
}

const withoutStamps = ({ fields, places }: IndexRow): IndexRow => ({
  fields: Object.fromEntries(Object.entries(fields).filter(([name]) => !isRowStamp(name))),
  places,
});

describe('while a new indexed field or composite index is being built', () => {
  test('a query on an existing composite index returns the new field, and only queries that need the new index reject', async () => {
    await fill(await deploy(byTotal), many);
    stallBuild();
    const orders = await deploy(withStatus);
    expect(await settle(orders.find({ where: { total: 7 } }))).toEqual({
      items: [{ id: '7', total: 7, status: 'open' }],
    });
    expect(await settle(orders.count({ where: { total: { from: 100 } } }))).toBe(200);
    await expect(settle(orders.count({ where: { status: 'open' } }))).rejects.toMatchObject({
      code: 'ACTOR_STORAGE_UNAVAILABLE',
      details: { list: 'status' },
    });
  });

  test('a paged query keeps using the same index, even if a better one is built between pages', async () => {
    const { fields } = withStatus;
    await fill(await deploy({ fields, lists: [['status', 'total']] }), many);
    const stalled = stallBuild();
    const index: Index = { fields, lists: [['status'], ['status', 'total']] };
    const query = { where: { status: 'open' }, limit: 2 };
    const first = await settle((await deploy(index)).find(query));
    stalled.mockRestore();
    const orders = await deploy(index);
    await advance(1_000);
    const second = await settle(orders.find({ ...query, after: first.next }));
    expect(idsOf([...first.items, ...second.items])).toEqual(['0', '1', '2', '3']);
    expect(idsOf((await settle(orders.find({ ...query, limit: 3 }))).items)).toEqual(['0', '1', '10']);
  });

  test('find() pages through all entities of a type that had no index', async () => {
    await fill(await deploy(), many);
    stallBuild();
    const items = await settle(findAll(await deploy(byTotal)));
    expect([items.length, items[2]]).toEqual([many, { id: '10', total: 10 }]);
  });

  test('an entity that stops matching during the query is left out', async () => {
    await fill(await deploy(byTotal), 3);
    stallBuild();
    const orders = await deploy({ ...withStatus, lists: [['total']] });
    await advance(2_000);
    const find = storeIndex.find.bind(storeIndex);
    vi.spyOn(storeIndex, 'find').mockImplementationOnce(async (...all) => {
      const page = await find(...all);
      await orders.get('1').ask.save({ total: 50, status: 'paid' });
      return page;
    });
    expect(idsOf((await settle(orders.find({ where: { total: { before: 9 } } }))).items)).toEqual(['0', '2']);
  });
});

describe('when `fields` throws for some states', () => {
  const throwing = (isBad: (total: number) => boolean): Index => ({
    ...withStatus,
    fields({ total, status }) {
      if (isBad(total)) throw new TypeError('no status');
      return { total, status };
    },
  });

  test('a query on an existing composite index succeeds, and lists the entities whose fields could not be computed as incomplete', async () => {
    await fill(await deploy(byTotal), 10);
    const orders = await deploy(throwing((total) => total < 9));
    expect(await settle(orders.find({ where: { total: { from: 8 } } }))).toEqual({
      items: [
        { id: '8', total: 8 },
        { id: '9', total: 9, status: 'open' },
      ],
      incomplete: ['8'],
    });
    expect(await settle(orders.count({ where: { total: { from: 0 } } }))).toBe(10);
    await expect(settle(orders.find({ where: { status: 'open' } }))).rejects.toThrow(
      /can't be indexed.*no status/,
    );
  });

  test('an index build reaches every indexable entity, however many entities fail before it', async () => {
    await fill(await deploy(byTotal), many);
    const orders = await deploy(throwing((total) => total !== 99));
    await advance(1_000);
    expect((await store.read?.('order/99'))?.row?.fields).toMatchObject({ status: 'open' });
    expect(world.node('a').inspect().entities).toMatchObject([{ unindexed: many - 1 }]);
    expect(await settle(orders.count({ where: { total: { from: 0 } } }))).toBe(many);
  });

  test('health() warns until the entities that can’t be indexed are repaired or deleted', async () => {
    await fill(await deploy(byTotal), 3);
    const orders = await deploy(throwing((total) => total < 2));
    await advance(1_000);
    expect(world.node('a').health().warnings).toEqual([
      expect.stringMatching(/^2 entities of "order" can't be indexed/),
    ]);
    await settle(Promise.all([orders.delete('0'), orders.get('1').ask.save({ total: 5 })]));
    await advance(31_000);
    expect(world.node('a').health().warnings).toBeUndefined();
  });
});

test('a corrupt state stops neither queries on existing composite indexes nor the building of new ones', async () => {
  await fill(await deploy(byTotal), 3);
  const read = store.read?.bind(store);
  spyOnReads().mockImplementation(async (key) => {
    if (key === 'order/0') throw storageCorrupt('a value does not match its checksum');
    return read?.(key);
  });
  const orders = await deploy(withStatus);
  await advance(1_000);
  expect(await settle(orders.find({ orderBy: 'total' }))).toMatchObject({
    items: { length: 3 },
    incomplete: ['0'],
  });
  await expect(settle(orders.find({ orderBy: 'status' }))).rejects.toMatchObject({
    code: 'ACTOR_STORAGE_CORRUPT',
    details: { id: '0' },
  });
});

test('a new field that only some states have appears in their query results and in their rows', async () => {
  await fill(await deploy(byTotal), 20);
  const index: Index = {
    ...byTotal,
    fields: ({ total }) => ({ total, ...(total === 9 && { isTop: true }) }),
  };
  const { items } = await settle((await deploy(index)).find({ where: { total: 9 } }));
  expect(items).toEqual([{ id: '9', total: 9, isTop: true }]);
  expect((await store.read?.('order/9'))?.row?.fields).toMatchObject({ isTop: true });
});

test('after a deploy changes the lists and how a field is computed, queries that use the field reject until its index is rebuilt', async () => {
  await fill(await deploy(byTotal), many);
  const index = shifted;
  const query = { where: { total: { from: 1_000 } } };
  const stalled = stallBuild();
  await expect(settle((await deploy(index)).count(query))).rejects.toThrow('being built');
  stalled.mockRestore();
  const orders = await deploy(index);
  await advance(1_000);
  expect(await settle(orders.count(query))).toBe(many);
});

test('index rows in the format of an older release can be queried at once, and are upgraded in the background', async () => {
  await fill(await deploy(byTotal), many);
  for (let id = 0; id < many; id += 1) await rewriteRow(`${id}`, withoutStamps);
  const stalled = stallBuild();
  const query = { where: { total: 7 } };
  expect((await settle((await deploy(byTotal)).find(query))).items).toEqual([{ id: '7', total: 7 }]);
  stalled.mockRestore();
  const orders = await deploy(byTotal);
  await advance(1_000);
  const read = spyOnReads();
  expect((await settle(orders.find(query))).items).toEqual([{ id: '7', total: 7 }]);
  expect(read).not.toHaveBeenCalled();
});

describe('while an application version with other lists computes different values for the same indexed fields', () => {
  const query = { where: { total: { before: 1_000 } } };

  async function overwritten(count: number): Promise<{ readonly ours: Orders; readonly theirs: Orders }> {
    await world.of('ab');
    const ours = host('a', byTotal);
    await fill(ours, count);
    await advance(1_000);
    const theirs = host('b', shifted);
    await advance(1_000);
    return { ours, theirs };
  }

  test('if the other version has overwritten only a few index rows, a query recomputes them from the entities’ states', async () => {
    const { ours } = await overwritten(3);
    expect(await settle(ours.count(query))).toBe(3);
  });

  test('a query rejects if the other version has overwritten many index rows, until they are rebuilt', async () => {
    const { ours } = await overwritten(many);
    const stalled = stallBuild();
    await expect(settle(ours.count(query))).rejects.toThrow('being built');
    stalled.mockRestore();
    await settle(Promise.allSettled([ours.count(query)]));
    await advance(2_000);
    expect(await settle(ours.count(query))).toBe(many);
  });

  test('competing index builds back off, and the build completes once only one application version is left', async () => {
    const { ours, theirs } = await overwritten(3);
    const putRow = vi.spyOn(storeIndex, 'putRow');
    for (let round = 0; round < 40; round += 1)
      for (const orders of [ours, theirs]) {
        expect(await settle(orders.count(query))).toBe(orders === ours ? 3 : 0);
        await advance(200);
      }
    // Without a backoff, each of the 80 queries leads to 3 writes.
    expect(putRow.mock.calls.length).toBeLessThan(60);
    await settle(world.node('b').stop());
    await settle(ours.count(query));
    await advance(61_000);
    expect((await store.read?.('order/2'))?.row?.fields).toMatchObject({ total: 2 });
  });
});

describe('a migrate step', () => {
  const fromHundred = { where: { total: { from: 100 } } };

  test('after a migrate step is added, each query rejects until the index that it uses holds the migrated values', async () => {
    await fill(await deploy(byTotal), many);
    const stalled = stallBuild();
    await expect(settle((await deploy(byTotal, inCents)).count(fromHundred))).rejects.toMatchObject({
      retryable: true,
    });
    stalled.mockRestore();
    const orders = await deploy(byTotal, inCents);
    await advance(1_000);
    expect(await settle(orders.count(fromHundred))).toBe(many - 1);
  });

  test.each([200, many])(
    'nodes with different state versions never return each other’s indexed values, with %i entities',
    async (count) => {
      await world.of('ab');
      const euros = host('a', byTotal);
      await fill(euros, count);
      const cents = host('b', byTotal, inCents);
      // Only a query with too many stale rows may reject.
      const orRetryable = async (answer: Promise<unknown>, expected: unknown): Promise<void> => {
        const [outcome] = await settle(Promise.allSettled([answer]));
        if (outcome.status === 'rejected' && count === many)
          expect(outcome.reason).toMatchObject({ retryable: true });
        else expect(outcome).toEqual({ status: 'fulfilled', value: expected });
      };
      for (let round = 0; round < 3; round += 1) {
        await advance(500);
        await orRetryable(euros.count(fromHundred), count - 100);
        await orRetryable(cents.count(fromHundred), count - 1);
        await orRetryable(euros.find({ where: { total: 2 } }), { items: [{ id: '2', total: 2 }] });
        await orRetryable(cents.find({ where: { total: 200 } }), { items: [{ id: '2', total: 200 }] });
      }
      await settle(world.node('b').stop());
      const rolledBack = await deploy(byTotal);
      await advance(1_000);
      expect(await settle(rolledBack.count(fromHundred))).toBe(count - 100);
      expect((await store.read?.('order/7'))?.row?.fields).toMatchObject({ total: 7 });
    },
  );

  test('with a migrate step that changes no indexed field, both application versions can answer queries at the same time', async () => {
    await world.of('ab');
    const before = host('a', byTotal);
    await fill(before, many);
    const after = host('b', byTotal, defineOrder({ 1: { additive: true } }));
    await advance(1_000);
    const putRow = vi.spyOn(storeIndex, 'putRow');
    for (const orders of [before, after]) expect(await settle(orders.count(fromHundred))).toBe(200);
    await advance(1_000);
    expect(putRow).not.toHaveBeenCalled();
  });

  test('queries reject until the index is rebuilt, even if the migration changes only one state', async () => {
    await fill(await deploy(byTotal), many);
    stallBuild();
    const last = defineOrder({
      1: { state: (old: OrderState) => (old.total === 99 ? { ...old, total: 100 } : old) },
    });
    await expect(settle((await deploy(byTotal, last)).count(fromHundred))).rejects.toThrow('being built');
  });

  test.each([3, many])(
    'a corrected migrate step replaces the indexed values of %i entities',
    async (count) => {
      await fill(await deploy(byTotal), count);
      await deploy(byTotal, defineOrder({ 1: { state: (old: OrderState) => ({ ...old, total: 0 }) } }));
      await advance(1_000);
      const orders = await deploy(byTotal, inCents);
      await advance(15_000);
      expect(await settle(orders.count(fromHundred))).toBe(count - 1);
    },
  );

  test('index rows from an older library release can be queried if the application’s migrations are unchanged', async () => {
    await fill(await deploy(byTotal, inCents), many);
    const orders = await deploy(byTotal, inCents);
    await advance(1_000);
    for (let id = 0; id < many; id += 1)
      await rewriteRow(`${id}`, (row) => {
        expect(Object.keys(row.places).toSorted()).toEqual(['id', 'total']);
        return withoutStamps(row);
      });
    stallBuild();
    expect(await settle(orders.count(fromHundred))).toBe(200);
  });

  test('a migrate step that throws is named in the warning, and allowIncomplete omits the affected entity', async () => {
    await fill(await deploy(byTotal), 3);
    const state = (old: OrderState): OrderState => (old.total === 1 ? expect.unreachable() : old);
    const orders = await deploy(byTotal, defineOrder({ 1: { state } }));
    await advance(1_000);
    const where = { total: { from: 0 } };
    await expect(settle(orders.count({ where }))).rejects.toMatchObject({ details: { id: '1' } });
    expect(await settle(orders.count({ where, allowIncomplete: true }))).toBe(2);
    expect(idsOf((await settle(orders.find({ where, allowIncomplete: true }))).items)).toEqual(['0', '2']);
    expect(world.node('a').health().warnings).toEqual([
      expect.stringMatching(/^1 entity of .* migrate step/),
    ]);
  });

  test('queries reject after a rollback while a newer state can’t be read', async () => {
    await fill(await deploy(byTotal), 3);
    await settle((await deploy(byTotal, inCents)).get('1').ask.save({}));
    const orders = await deploy(byTotal);
    await expect(settle(orders.count(fromHundred))).rejects.toMatchObject({ details: { id: '1' } });
    expect(world.node('a').health().warnings).toEqual([
      expect.stringMatching(/^A newer application version has saved 1 entity of "order"/),
    ]);
  });

  test('an index row gets its migrated values back after an earlier release has overwritten them', async () => {
    await fill(await deploy(byTotal), 3);
    const orders = await deploy(byTotal, inCents);
    await advance(1_000);
    await rewriteRow('2', ({ fields, places }) => ({ fields: { ...fields, total: 2 }, places }));
    expect((await settle(orders.find({ where: { total: 200 } }))).items).toEqual([{ id: '2', total: 200 }]);
    await advance(1_000);
    expect((await store.read?.('order/2'))?.row?.fields).toMatchObject({ total: 200 });
  });

  test('a query rejects if it needs the local store of a node that lacks the latest migration', async () => {
    await world.of('ab');
    const options = { stateLoss: 'accepted', shards: 1, index: byTotal } as const;
    await fill(world.node('a').entities(order, { ...options, store: memoryStateStore() }), 3);
    const cents = world.node('b').entities(inCents, { ...options, store: memoryStateStore() });
    await advance(2_000);
    await expect(settle(cents.count(fromHundred))).rejects.toMatchObject({ code: 'ACTOR_SHARD_MOVING' });
  });
});
