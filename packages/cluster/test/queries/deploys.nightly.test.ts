// Tests application versions with different indexes on one store, in sequence and side by side.

import { type ActorError, memoryStateStore, type StateStore, type StateStoreFactory } from '@actor/core';
import { type StateIndex, storageFull } from '@actor/core/plugin';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import type { AnyFields, FindableEntities, IndexOptions } from '../../src/index.ts';
import { World } from '../world.ts';
import { activations, database, findAll, idsOf, Order, order, type OrderState } from './shop.ts';

type Orders = FindableEntities<typeof Order, AnyFields>;
type Index = IndexOptions<OrderState, AnyFields>;

let world: World;
let store: StateStore;
let factory: StateStoreFactory;
beforeEach(() => {
  world = new World();
  ({ store, factory } = database());
  activations.length = 0;
});
afterEach(async () => {
  await world.stop();
  vi.restoreAllMocks();
});

const { settle, advance } = simulatedTime(() => world.simulation);

const byTotal: Index = { fields: ({ total }) => ({ total }), lists: [['total']] };
const byCustomer: Index = { fields: ({ customer }) => ({ customer }), lists: [['customer']] };

const host = (name: string, index?: Index): Orders =>
  world.node(name).entities(order, { store: factory, shards: 8, index });

/** Restarts the only node with the given index. */
async function deploy(index?: Index): Promise<Orders> {
  if (world.seats.has('a')) await settle(world.node('a').stop());
  await world.start('a', { joinAddresses: [] });
  return host('a', index);
}

const numbers = (count: number): string[] => Array.from({ length: count }, (_, number) => `${number}`);

const fill = (orders: Orders, count: number): Promise<unknown> =>
  settle(Promise.all(numbers(count).map((id) => orders.get(id).ask.record({ total: Number(id) % 10 }))));

async function staleKeys(list: string): Promise<readonly string[] | undefined> {
  const [from, before] = [new Uint8Array(), new Uint8Array()];
  return (await store.index?.count({ kind: 'order', list, from, before, fields: [], behindMax: 9 }))?.behind;
}

test('a query that needs a new composite index fails with a retryable error until the index is built, and building it activates no entity', async () => {
  await fill(await deploy(), 700);
  const orders = await deploy(byTotal);
  activations.length = 0;
  expect(await settle(orders.count())).toBe(700);
  const answers = new Set<unknown>();
  for (let tries = 0; tries < 20; tries += 1) {
    const counting = orders.count({ where: { total: 3 } });
    answers.add(await settle(counting.catch((error: ActorError) => `${error.retryable} ${error.message}`)));
    await advance(10);
  }
  expect([...answers]).toEqual(['true The list "total" of "order" is being built. Retry later.', 70]);
  expect(activations).toEqual([]);
});

test('a node builds missing composite indexes at startup, and does not rebuild them on the next restart', async () => {
  await fill(await deploy(), 300);
  await deploy(byTotal);
  await advance(1_000);
  expect(await staleKeys('total')).toEqual([]);
  const putRow = vi.spyOn(store.index ?? expect.unreachable(), 'putRow');
  await deploy(byTotal);
  await advance(20_000);
  expect(putRow).not.toHaveBeenCalled();
});

test('a newly indexed field appears in every query result, even on a node that has saved nothing', async () => {
  await fill(await deploy(byTotal), 3);
  const orders = await deploy({ ...byTotal, fields: ({ total, status }) => ({ total, status }) });
  const { items } = await settle(orders.find({ where: { total: 1 } }));
  expect(items).toEqual([{ id: '1', total: 1, status: 'open' }]);
});

test('entities that were saved by a version without the index are found after the index is deployed again', async () => {
  await fill(await deploy(byTotal), 3);
  const earlier = await deploy();
  await settle(Promise.all([earlier.get('0').ask.save({ total: 5 }), earlier.delete('1')]));
  const orders = await deploy(byTotal);
  expect(idsOf(await settle(findAll(orders, { orderBy: 'total', limit: 1 })))).toEqual(['2', '0']);
});

test('two application versions with different composite indexes each find the entities that the other saves', async () => {
  await world.of('ab');
  const [one, other] = [host('a', byTotal), host('b', byCustomer)];
  await advance(2_000);
  const ids = numbers(10);
  // Each change leaves one version's fields unchanged, after the other version has added to the row.
  for (const change of [{ total: 1 }, { customer: 'ada' }, { total: 2 }, { customer: 'bob' }]) {
    await settle(Promise.all(ids.map((id) => one.get(id).ask.save(change))));
    const [asker, second] = 'total' in change ? [one, other] : [other, one];
    expect(idsOf(await settle(findAll(asker, { where: change, limit: 4 })))).toEqual(ids);
    await settle(second.find({ orderBy: 'total' in change ? 'customer' : 'total' }));
    await advance(1_000);
    expect([await staleKeys('total'), await staleKeys('customer')]).toEqual([[], []]);
  }
});

test('a query names the entity that can’t be indexed, until that entity is deleted', async () => {
  const earlier = await deploy();
  await fill(earlier, 3);
  await settle(earlier.get('odd').ask.save({ total: Number.NaN }));
  const orders = await deploy(byTotal);
  await advance(1_000);
  await expect(settle(orders.find({ orderBy: 'total' }))).rejects.toMatchObject({
    retryable: false,
    details: { id: 'odd' },
    message: expect.stringMatching(/order\/odd can't be indexed: index.fields.total must be/),
  });
  await settle(orders.delete('odd'));
  expect(await settle(orders.count({ where: { total: { from: 0 } } }))).toBe(3);
});

test('an index build that makes no progress stops, and queries report the cause', async () => {
  await fill(await deploy(), 300);
  const fields = vi.fn<Index['fields']>(({ total }) => ({
    total: total === 0 ? 0 : (total as never)['a']['b'],
  }));
  const orders = await deploy({ ...byTotal, fields });
  await advance(15_000);
  const calls = fields.mock.calls.length;
  await advance(5_000);
  expect(fields).toHaveBeenCalledTimes(calls);
  await expect(settle(orders.find({ orderBy: 'total' }))).rejects.toThrow(
    /being built.*index.fields threw an error/,
  );
});

test('if a composite index can’t be built because the store is full, a query that needs it reports that cause', async () => {
  await fill(await deploy(), 300);
  vi.spyOn(store.index as StateIndex, 'putRow').mockRejectedValue(storageFull('no room for a row'));
  const orders = await deploy(byTotal);
  await advance(1_000);
  await expect(settle(orders.find({ orderBy: 'total' }))).rejects.toThrow(/being built.*no room for a row/);
});

const withStatus: Index = { ...byTotal, fields: ({ total, status }) => ({ total, status }) };

const own = (name: string, index: Index): Orders =>
  world.node(name).entities(order, { store: memoryStateStore(), stateLoss: 'accepted', shards: 1, index });

test('with node-local stores, a query returns the indexed fields that the calling node’s application version defines', async () => {
  await world.of('ab');
  const earlier = own('a', byTotal);
  await fill(earlier, 3);
  const later = own('b', withStatus);
  await advance(2_000);
  const { items } = await settle(later.find({ where: { total: 1 } }));
  expect(items).toEqual([{ id: '1', total: 1, status: 'open' }]);
  expect(await settle(later.count({ where: { total: 1 } }))).toBe(1);
  expect((await settle(earlier.find({ where: { total: 1 } }))).items).toEqual([{ id: '1', total: 1 }]);
});

test('a query returns all indexed fields of an entity that an older application version saves during the query', async () => {
  await world.of('ab');
  const earlier = host('a', byTotal);
  await fill(earlier, 2);
  const later = host('b', withStatus);
  // Simulate a store that was empty a moment ago.
  vi.spyOn(store.index as StateIndex, 'keys').mockResolvedValue([]);
  const { items } = await settle(later.find({ where: { total: 1 } }));
  expect(items).toEqual([{ id: '1', total: 1, status: 'open' }]);
});

test('a field that was removed from `fields` appears in no query result, even though stored index rows still have it', async () => {
  await fill(await deploy(withStatus), 3);
  const orders = await deploy(byTotal);
  const expected = numbers(3).map((id) => ({ id, total: Number(id) }));
  expect((await settle(orders.find())).items).toEqual(expected);
  const read = vi.spyOn(store as { read(key: string): unknown }, 'read');
  expect((await settle(orders.find())).items).toEqual(expected);
  expect(read).not.toHaveBeenCalled();
});

test('a query returns an optional indexed field, even on a node that has never indexed that field', async () => {
  const sparse: Index = {
    ...byTotal,
    fields: ({ total }) => ({ total, ...(total === 9 && { isTop: true }) }),
  };
  await fill(await deploy(sparse), 10);
  const { items } = await settle((await deploy(sparse)).find({ where: { total: { from: 8 } } }));
  expect(items).toEqual([
    { id: '8', total: 8 },
    { id: '9', total: 9, isTop: true },
  ]);
});

test('with node-local stores, query results omit the fields that only the owner’s application version has', async () => {
  await world.of('ab');
  await fill(own('a', withStatus), 3);
  const earlier = own('b', byTotal);
  await advance(2_000);
  expect((await settle(earlier.find({ where: { total: 1 } }))).items).toEqual([{ id: '1', total: 1 }]);
});

test('a query finds an entity through its existing index row, even if the current version cannot index its state', async () => {
  await fill(await deploy(withStatus), 2);
  const orders = await deploy({
    ...byTotal,
    fields: ({ total }) => ({ total: total === 1 ? Number.NaN : total }),
  });
  // Write a row without the other field first, so that this version learns its own field names.
  await settle(orders.get('0').ask.save({}));
  expect(idsOf((await settle(orders.find({ descending: true }))).items)).toEqual(['1', '0']);
});

/** Stores 900 entities without an index, and then starts three nodes. Returns the spy on the row writes. */
async function startThreeBuilders() {
  await fill(await deploy(), 900);
  await settle(world.node('a').stop());
  await settle(Promise.all([...'abc'].map((name) => world.make(name, world.withRaft(name)).start())));
  await advance(3_000);
  return vi.spyOn(store.index as StateIndex, 'putRow');
}

test('three nodes that have the same new index write each row once', async () => {
  const putRow = await startThreeBuilders();
  for (const name of 'abc') host(name, byTotal);
  await advance(5_000);
  expect(await staleKeys('total')).toEqual([]);
  expect(putRow).toHaveBeenCalledTimes(900);
});

test('another node finishes the index if the node that builds it crashes', async () => {
  const putRow = await startThreeBuilders();
  const builders = new Set<string>();
  for (const name of 'abc')
    host(name, {
      ...byTotal,
      fields: (state) => (putRow.mock.calls.length > 0 && builders.add(name), byTotal.fields(state)),
    });
  await world.simulation.runUntil(() => putRow.mock.calls.length > 300);
  expect(builders.size).toBe(1);
  for (const name of builders) world.crash(name);
  await advance(30_000);
  expect(await staleKeys('total')).toEqual([]);
});

/** Makes each row write take the given time. Returns the spy on the row writes. */
function delayRowWrites(ms: number) {
  const index = store.index as StateIndex;
  const putRow = index.putRow.bind(index);
  return vi.spyOn(index, 'putRow').mockImplementation(async (...given) => {
    await new Promise<void>((resolve) => world.simulation.after(ms, resolve));
    return putRow(...given);
  });
}

test('a builder keeps its claim although the store is slow', async () => {
  (await startThreeBuilders()).mockRestore();
  const putRow = delayRowWrites(1_000);
  for (const name of 'abc') host(name, byTotal);
  await advance(70_000);
  expect(await staleKeys('total')).toEqual([]);
  expect(putRow).toHaveBeenCalledTimes(900);
});

/** Lets the time pass while the event loop of node `a` is busy for the given share of it. */
async function workFor(durationMs: number, busyShare: number): Promise<void> {
  const sliceMs = 10;
  for (let elapsedMs = 0; elapsedMs < durationMs; elapsedMs += sliceMs) {
    world.seats.get('a')?.runtime.work(busyShare * sliceMs);
    await advance(sliceMs);
  }
}

test('a build slows down but continues while its node is busy, and speeds up afterwards', async () => {
  await fill(await deploy(), 700);
  const putRow = delayRowWrites(50);
  await deploy(byTotal);
  await workFor(3_000, 0.9);
  expect(putRow.mock.calls.length).toBeGreaterThan(50);
  expect(putRow.mock.calls.length).toBeLessThan(150);
  await advance(3_000);
  expect(await staleKeys('total')).toEqual([]);
});

test('a build leaves a half-busy node its spare time for a minute after a deploy, and then speeds up', async () => {
  await fill(await deploy(), 900);
  const putRow = delayRowWrites(200);
  await deploy(byTotal);
  putRow.mockClear();
  await workFor(5_000, 0.6);
  expect(putRow.mock.calls.length).toBeLessThan(100);
  await workFor(50_000, 0.6);
  expect(await staleKeys('total')).not.toEqual([]);
  await workFor(20_000, 0.6);
  expect(await staleKeys('total')).toEqual([]);
});

test('a half-busy node builds at full speed after a deploy if a query needs the list', async () => {
  await fill(await deploy(), 900);
  delayRowWrites(200);
  const orders = await deploy(byTotal);
  await expect(settle(orders.count({ where: { total: 3 } }))).rejects.toThrow('is being built');
  await workFor(20_000, 0.6);
  expect(await staleKeys('total')).toEqual([]);
});

test('a query that the old lists can answer doesn’t speed up the build of a new one', async () => {
  await fill(await deploy(byTotal), 900);
  const putRow = delayRowWrites(200);
  const orders = await deploy({
    fields: ({ total, customer }) => ({ total, customer }),
    lists: [['total'], ['customer']],
  });
  expect(await settle(orders.count({ where: { total: 3 } }))).toBe(90);
  putRow.mockClear();
  await workFor(5_000, 0.6);
  expect(putRow.mock.calls.length).toBeLessThan(100);
});

test('a query that is rejected because its list is being built reads no states', async () => {
  await fill(await deploy(), 700);
  delayRowWrites(5_000);
  const orders = await deploy(byTotal);
  await advance(1_000);
  const read = vi.spyOn(store as { read: NonNullable<StateStore['read']> }, 'read');
  await expect(settle(orders.count({ where: { total: 3 } }))).rejects.toThrow('is being built');
  expect(read.mock.calls.filter(([key]) => /^order\/\d/.test(key))).toEqual([]);
});
