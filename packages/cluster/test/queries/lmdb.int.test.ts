import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ask, durable, protocol, silentLogger } from '@actor/core';
import { lmdbStateStore } from '@actor/storage-lmdb';
import { memory, memoryFabric } from '@actor/transport-memory';
import { expect, onTestFinished, test } from 'vitest';
import { ClusterManager } from '../../src/index.ts';
import { findAll, idsOf, index, order } from './shop.ts';

test('entities in LMDB can be queried after a restart that adds an index, and after a further restart', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'actor-find-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const start = async (): Promise<ClusterManager> => {
    const transport = memory({ fabric: memoryFabric() });
    const node = new ClusterManager({
      clusterName: 'shop',
      nodeName: 'one',
      transport,
      logger: silentLogger,
    });
    await node.start();
    return node;
  };
  const options = () => ({ store: lmdbStateStore({ dir }), stateLoss: 'accepted', shards: 4 }) as const;
  const query = { where: { customer: 'ada', status: 'open' }, descending: true, limit: 2 } as const;
  {
    await using node = await start();
    const orders = node.entities(order, options());
    const place = (number: number): Promise<void> =>
      orders
        .get(`${number}`)
        .ask.record({ customer: number < 5 ? 'ada' : 'bob', placedAt: new Date(number) });
    await Promise.all(Array.from({ length: 300 }, (_, number) => place(number)));
    expect(await orders.count()).toBe(300);
  }
  {
    await using node = await start();
    const orders = node.entities(order, { ...options(), index });
    await expect.poll(() => orders.count(query), { timeout: 30_000 }).toBe(5);
    await Promise.all([orders.get('1').ask.save({ status: 'paid' }), orders.delete('3')]);
  }
  await using node = await start();
  const orders = node.entities(order, { ...options(), index });
  expect(idsOf(await findAll(orders, query))).toEqual(['4', '2', '0']);
  expect([await orders.exists('1'), await orders.exists('3')]).toEqual([true, false]);
});

test('a renamed protocol is refused, although LMDB has only a hash of the earlier name', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'actor-renamed-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  async function addAs(name: string, omitted: string[] = []): Promise<number> {
    const transport = memory({ fabric: memoryFabric() });
    await using node = new ClusterManager({
      clusterName: 'shop',
      nodeName: 'one',
      transport,
      logger: silentLogger,
    });
    const counter = durable(protocol(name, { add: ask<void, number>() }), {
      state: () => ({ count: 0 }),
      on: { add: ({ state }) => (state.count += 1) },
    });
    const counters = node.entities(counter, { store: lmdbStateStore({ dir }), stateLoss: 'accepted' });
    node.omitTypes(omitted);
    await node.start();
    return await counters.get('ada').ask.add();
  }
  expect(await addAs('wallet')).toBe(1);
  await expect(addAs('account')).rejects.toThrow('omitTypes');
  expect([await addAs('account', ['wallet']), await addAs('wallet')]).toEqual([1, 2]);
});
