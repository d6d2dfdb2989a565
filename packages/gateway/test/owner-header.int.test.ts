import { memoryStateStore } from '@actor/core';
import { workflows } from '@actor/workflow';
import { expect, test } from 'vitest';
import { startGateway } from './gateway-server.int.ts';
import { post } from './http.int.ts';
import { ink, order, OrderRun } from './orders.ts';
import { startShop } from './shop-cluster.int.ts';

test('by default, a response names no node', async () => {
  const { url } = await startGateway();
  const response = await post(`${url}/call/room/me?key=lobby`);
  expect([response.status, response.headers.has('actor-owner')]).toEqual([200, false]);
});

test('every node names the node that runs the entity', async () => {
  const { nodes, keysOnEachNode } = await startShop();
  for (const key of keysOnEachNode)
    for (const { port } of nodes) {
      const response = await post(`http://127.0.0.1:${port}/actors/call/counter/add?key=${key}`);
      expect(await response.json()).toMatchObject({ ranOn: response.headers.get('actor-owner') });
    }
});

test('a denied call names no node, and a page of another origin can’t read the header', async () => {
  const origin = 'https://shop.example';
  const { url } = await startGateway({ ownerHeader: true, origins: [origin] });
  const denied = await post(`${url}/call/room/me?key=private`);
  expect([denied.status, denied.headers.has('actor-owner')]).toEqual([403, false]);
  const { headers } = await post(`${url}/call/room/me?key=lobby`, undefined, { origin });
  expect(headers.get('actor-owner')).toBe('a');
  expect(headers.get('access-control-expose-headers')).toBe('retry-after');
});

test('a call to a workflow run names the run’s owner', async () => {
  const { cluster, web, url } = await startGateway({ ownerHeader: true });
  const orders = workflows(cluster, order, { store: memoryStateStore(), stateLoss: 'accepted', shards: 4 });
  web.expose(OrderRun, { messages: ['start'], to: ({ key }) => orders.get(key) });
  const start = () => post(`${url}/call/order/start?key=7`, JSON.stringify(ink));
  await start();
  expect((await start()).headers.get('actor-owner')).toBe('a');
});
