// Starts three nodes with Raft, each with a gateway that names owners and with an admin endpoint.
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { ClusterManager, replicatedState } from '@actor/cluster';
import { ask, durable, protocol, silentLogger } from '@actor/core';
import { memoryStorage, raft } from '@actor/raft';
import { memory, memoryFabric } from '@actor/transport-memory';
import { expect, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import { admin } from '../../ops/src/index.ts';
import { gateway } from '../src/index.ts';
import { waitOptions } from './http.int.ts';

const Counter = protocol('counter', { add: ask(undefined, z.object({ count: z.int(), ranOn: z.string() })) });
const where = { hosts: 'counters' };
const names = ['shop-0', 'shop-1', 'shop-2'];

async function startNode(name: string, fabric: ReturnType<typeof memoryFabric>) {
  const cluster = new ClusterManager({
    clusterName: 'shop',
    nodeName: name,
    host: name,
    port: 1,
    joinAddresses: names.map((host) => `${host}:1`),
    bootstrapExpect: names.length,
    logger: silentLogger,
    transport: memory({ fabric }),
    consensus: raft({ storage: memoryStorage() }),
    metadata: where,
  });
  const counter = durable(Counter, {
    state: () => ({ count: 0 }),
    on: { add: (ctx) => ({ count: (ctx.state.count += 1), ranOn: name }) },
  });
  const counters = cluster.entities(counter, {
    store: replicatedState(),
    stateLoss: 'accepted',
    shards: 6,
    where,
  });
  const web = gateway({ authenticate: () => ({ subject: 'ada' }), ownerHeader: true });
  web.expose(Counter, { messages: ['add'], to: ({ key }) => counters.get(key) });
  const server = createServer(
    (request, response) => void web.handle(request, response.setHeader('received-by', name)),
  );
  server.on('upgrade', (request, socket, head) => web.upgrade(request, socket, head));
  const endpoint = admin({ port: 0 });
  const closeServer = (): void => server.close().closeAllConnections();
  onTestFinished(async () => {
    closeServer();
    await cluster.stop({ deadlineMs: 100 }).catch(() => {});
  });
  await Promise.all([
    once(server.listen(0, '127.0.0.1'), 'listening'),
    cluster.open(web),
    cluster.open(endpoint),
  ]);
  await cluster.start();
  return {
    name,
    cluster,
    port: (server.address() as AddressInfo).port,
    adminPort: Number(new URL(endpoint.url ?? '').port),
    ownerOf: (key: string) => cluster.locate(counters.get(key)),
    closeServer,
    moveEntitiesAway: () => cluster.reconfigure({ metadata: { hosts: 'nothing' } }),
    /** Cuts the node off from its clients and peers, without a handover. */
    crash(): void {
      closeServer();
      fabric.crash({ host: name, port: 1 });
    },
  };
}

/** Resolves once each node owns its share of the shards. `keysOnEachNode` has one key per node, in their order. */
export async function startShop() {
  const fabric = memoryFabric();
  const nodes = await Promise.all(names.map((name) => startNode(name, fabric)));
  const keys = Array.from({ length: 50 }, (_, at) => `key-${at}`);
  const keysOnEachNode = await vi.waitFor(async () => {
    const [owners = [], ...others] = await Promise.all(
      nodes.map((node) => Promise.all(keys.map(node.ownerOf))),
    );
    expect(others).toEqual([owners, owners]);
    expect(new Set(owners)).toEqual(new Set(names));
    expect(nodes.map(({ cluster }) => cluster.health().ready)).not.toContain(false);
    return names.map((name) => keys[owners.indexOf(name)] ?? '');
  }, waitOptions);
  return { nodes, keysOnEachNode };
}
