// After a deploy that changes what `fields` returns, the index follows. No node has an `appVersion`.

import type { StateStore, StateStoreFactory } from '@actor/core';
import { isRowStamp, type StateIndex } from '@actor/core/plugin';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import { World } from '../world.ts';
import { database, order, type OrderState } from './shop.ts';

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

const many = 600;
const isLarge = { where: { isLarge: true } } as const;

/** The source text of `fields` is the same for every limit. */
async function deploy(name: string, limit: number, sparse: string[] = []) {
  if (world.seats.has(name)) await settle(world.node(name).stop());
  const fields = ({ total }: OrderState) => ({ isLarge: total >= limit || null });
  const index = { fields, lists: [['isLarge' as const]], sparse: sparse as 'isLarge'[] };
  const orders = world.make(name).entities(order, { store: factory, shards: 4, index });
  await settle(world.node(name).start());
  return orders;
}

async function fill(orders: Awaited<ReturnType<typeof deploy>>, count: number): Promise<void> {
  await settle(
    Promise.all(Array.from({ length: count }, (_, total) => orders.get(`${total}`).ask.save({ total }))),
  );
  await advance(20_000);
}

test('a small index has the new values in the first query', async () => {
  await fill(await deploy('a', 9), 10);
  expect(await settle((await deploy('a', 5)).count(isLarge))).toBe(5);
});

test('only the rows that differ are written, at a limited rate, while queries are answered', async () => {
  await fill(await deploy('a', 599), many);
  const [putRow, read] = [vi.spyOn(storeIndex, 'putRow'), vi.spyOn(store, 'read')];
  const orders = await deploy('a', 597);
  for (let round = 0; round < 100; round += 1) {
    const before = read.mock.calls.length;
    await advance(200);
    if (round > 5) expect(read.mock.calls.length - before).toBeLessThanOrEqual(160);
    expect([1, 2, 3]).toContain(await settle(orders.count(isLarge)));
  }
  expect(await settle(orders.count(isLarge))).toBe(3);
  expect(putRow.mock.calls.map(([key]) => key)).toEqual(['order/597', 'order/598']);
});

test('two versions leave the index alone, and it follows the one that remains', async () => {
  await fill(await deploy('a', 500), many);
  const orders = await deploy('b', 100);
  await advance(30_000);
  const [putRow, read] = [vi.spyOn(storeIndex, 'putRow'), vi.spyOn(store, 'read')];
  await advance(120_000);
  expect(read).not.toHaveBeenCalled();
  const ids = Array.from({ length: 40 }, (_, at) => `${at + 400}`);
  await settle(Promise.all(ids.map((id) => orders.get(id).ask.save({ note: 'written by either version' }))));
  expect(await settle(orders.count(isLarge))).toBeLessThan(500);
  expect(putRow).not.toHaveBeenCalled();
  await settle(world.node('a').stop());
  await advance(30_000);
  expect(await settle(orders.count(isLarge))).toBe(500);
});

test('one node of three checks the rows', async () => {
  await fill(await deploy('a', 500), many);
  for (const name of 'bc') await deploy(name, 500);
  await advance(1_000);
  const read = vi.spyOn(store, 'read');
  await advance(60_000);
  expect(read.mock.calls.filter(([key]) => key === 'order/99')).toHaveLength(1);
});

const earlier = '#001d7405009182';

/** Stops the node, and leaves its data as release 4187d223 would have stored it. */
async function stopAsEarlierRelease(): Promise<void> {
  await settle(world.node('a').stop());
  for (const key of await storeIndex.keys('order', { limit: many })) {
    const { row = expect.unreachable(), fence } = await store.read(key);
    const fields = Object.entries(row.fields).map(([name, value]) => [
      isRowStamp(name) ? earlier : name,
      value,
    ]);
    await storeIndex.putRow(key, { ...row, fields: Object.fromEntries(fields) as typeof row.fields }, fence);
  }
  const { fence } = await store.read('order:outline');
  await store.delete('order:outline', { ...fence, version: fence.version + 1 });
}

test('rows with the stamp of release 4187d223 stay valid, and new rows get that stamp', async () => {
  await fill(await deploy('a', 500, ['isLarge']), many);
  await stopAsEarlierRelease();
  const putRow = vi.spyOn(storeIndex, 'putRow');
  for (const id of ['first', 'second']) {
    const orders = await deploy('a', 500, ['isLarge']);
    await settle(orders.get(id).ask.save({ total: 1 }));
    expect(await settle(orders.count(isLarge))).toBe(100);
    expect(Object.keys((await store.read(`order/${id}`)).row?.fields ?? {})).toEqual(['isLarge', earlier]);
    await advance(20_000);
  }
  expect(putRow).not.toHaveBeenCalled();
});

test('a sparse list that is added together with the upgrade from 4187d223 is filled', async () => {
  const fields = ({ total }: OrderState) => ({ isLarge: total >= 500 || null });
  const orders = world.make('a').entities(order, { store: factory, shards: 4, index: { fields } });
  await settle(world.node('a').start());
  await fill(orders, many);
  await stopAsEarlierRelease();
  const upgraded = await deploy('a', 500, ['isLarge']);
  await advance(20_000);
  expect(await settle(upgraded.count(isLarge))).toBe(100);
});
