// The client of a shop whose three nodes each have a process, and take holds and purchases over HTTP.
import { randomUUID } from 'node:crypto';
import { freePorts } from '../../../testing/free-port.mjs';
import { Child } from '../child.ts';
import { Database } from '../postgres/database.ts';
import { createHttpClient } from '../request/connections.ts';
import type { HttpClient } from '../request/http-client.ts';
import type { ServerRequest } from './server.ts';
import { buyers, type Order, type Shop } from './shop.ts';

type Post = (path: string, body: unknown, idempotencyKey?: string) => Promise<unknown>;

async function buyFromGateway(post: Post, { showId, seat }: Order): Promise<unknown> {
  const holdId = await post(`/actors/call/show/hold?key=${showId}`, [seat]);
  const key = randomUUID();
  return post(`/actors/call/purchase/run?key=${key}`, { showId, holdId }, key);
}

async function buyFromRestate(post: Post, { buyer, showId, seat }: Order): Promise<unknown> {
  await post(`/show/${showId}/hold`, { buyer, seat });
  return post(`/purchase/${randomUUID()}/run`, { buyer, showId, seat });
}

export async function httpShop(kind: 'raft' | 'postgres' | 'restate', dir: string): Promise<Shop> {
  const isRestate = kind === 'restate';
  const database = kind === 'postgres' ? await Database.start(dir) : undefined;
  const [clusterPorts, webPorts] = [await freePorts(3), await freePorts(3)];
  const servers = Array.from(
    { length: isRestate ? 1 : 3 },
    () => new Child<ServerRequest, number>(new URL('server.js', import.meta.url)),
  );
  const options = { kind, dir, clusterPorts, webPorts, connectionString: database?.connectionString };
  await Promise.all(
    servers.map((server, self) => server.ask({ kind: 'start', options: { ...options, self } })),
  );
  const clients = new Map(
    buyers.map((buyer) => [buyer, webPorts.map((port) => createHttpClient(port, buyer))]),
  );
  const buy = isRestate ? buyFromRestate : buyFromGateway;
  return {
    isRemote: true,
    async serve(order) {
      const client = clients.get(order.buyer)?.[order.node] as HttpClient;
      const post: Post = async (path, body, key) =>
        JSON.parse((await client.post(path, JSON.stringify(body), key)).body) as unknown;
      return (await buy(post, order)) === 'sold';
    },
    async walBytes() {
      if (database !== undefined) return database.walBytes();
      const all = await Promise.all(servers.map((server) => server.ask({ kind: 'walBytes' })));
      return all.reduce((sum, bytes) => sum + bytes, 0);
    },
    async stop() {
      await Promise.all(servers.map((server) => server.stop()));
      await database?.stop();
    },
  };
}
