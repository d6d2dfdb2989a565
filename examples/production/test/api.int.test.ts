// Checks that every request gets a response with the right status, and that a bad request doesn't affect
// later ones.

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { ClusterManager, replicatedState } from '@actor/cluster';
import { silentLogger } from '@actor/core';
import { memoryStorage, raft } from '@actor/raft';
import { tcp } from '@actor/transport-tcp';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { api } from '../src/api.ts';
import { app } from '../src/app.ts';

const transport = tcp({ secret: 'a secret of sixteen bytes or more' });
const cluster = new ClusterManager({
  clusterName: 'shop',
  nodeName: 'a',
  transport,
  consensus: raft({ storage: memoryStorage() }),
  bootstrapExpect: 1,
  logger: silentLogger,
});
const listener = api(app(cluster, replicatedState()));
const server = createServer((request, response) => void listener(request, response));

beforeAll(async () => {
  await cluster.start();
  await once(server.listen(0, '127.0.0.1'), 'listening');
});
afterAll(async () => {
  server.close();
  await cluster.stop();
});

async function ask(path: string, init?: RequestInit): Promise<[number, unknown]> {
  const response = await fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}${path}`, init);
  return [response.status, await (response.ok ? response.json() : response.text())];
}
const post = (body: string): RequestInit => ({ method: 'POST', body });

test('POST adds an item to a cart, and GET lists the items', async () => {
  expect(await ask('/carts/ada-1', post('a book'))).toEqual([200, 1]);
  expect(await ask('/carts/ada-1')).toEqual([200, ['a book']]);
});

test('an invalid cart name, path or method gets a 4xx response, and the node keeps serving', async () => {
  expect(await ask(`/carts/${'a'.repeat(1_025)}`)).toEqual([400, '{"code":"ACTOR_CONFIG_INVALID"}']);
  expect(await ask('/carts/ada/items')).toEqual([404, expect.any(String)]);
  expect(await ask('/carts/ada', { method: 'DELETE' })).toEqual([404, expect.any(String)]);
  expect(await ask('/carts/ada')).toEqual([200, []]);
});

test('an oversized body gets a 413 response and is not stored', async () => {
  expect(await ask('/carts/bob', post('a'.repeat(5_000_000)))).toEqual([413, 'The body is too large.']);
  expect(await ask('/carts/bob')).toEqual([200, []]);
});
