// The clients of the request benchmark. Each connection belongs to another user, and stays open.
import { connect } from '@actor/client';
import type { AskSpec, Protocol } from '@actor/core';
import { WebSocket } from 'ws';
import type { Item } from './cart.ts';
import type { ServerOptions } from './contender.ts';
import { HttpClient } from './http-client.ts';

export interface Connection {
  /** Adds the item to a cart, and returns the server's reply. Only `httpConnection` sends the key. */
  add(id: string, item: Item, idempotencyKey?: string): Promise<number>;
  close(): Promise<void> | void;
}

/** The timeout of a request, which is long because all contenders warm up at the same time. */
const timeoutMs = 30_000;

function pathOf(kind: ServerOptions['kind'], id: string): string {
  if (kind === 'restate') return `/cart/${id}/add`;
  return kind === 'fastify' || kind === 'workerd' ? `/carts/${id}` : `/actors/call/cart/add?key=${id}`;
}

export function createHttpClient(port: number, token: string): HttpClient {
  const headers = {
    authorization: `Bearer ${token}`,
    'content-type': 'application/json',
    'actor-timeout-ms': String(timeoutMs),
  };
  return new HttpClient(port, headers, 2 * timeoutMs);
}

export function httpConnection(kind: ServerOptions['kind'], port: number, token: string): Connection {
  const client = createHttpClient(port, token);
  return {
    add: async (id, item, key) =>
      Number((await client.post(pathOf(kind, id), JSON.stringify(item), key)).body),
    close: () => client.close(),
  };
}

/**
 * Sends each request to the node that the cart's last response named, as a load balancer would.
 * @param owners - The index of each cart's owner in `ports`, which is also its node id. All connections share it.
 */
export function hintedConnection(
  ports: readonly number[],
  token: string,
  owners: Map<string, number>,
): Connection {
  const clients = ports.map((port) => createHttpClient(port, token));
  return {
    async add(id, item) {
      const client = clients[owners.get(id) ?? 0] as HttpClient;
      const { head, body } = await client.post(pathOf('postgres', id), JSON.stringify(item));
      const owner = /\nactor-owner: (\d+)/.exec(head)?.[1];
      if (owner === undefined) throw new Error(`The response for ${id} names no owner.`);
      owners.set(id, Number(owner));
      return Number(body);
    },
    close: () => clients.forEach((client) => client.close()),
  };
}

export function webSocketConnection(port: number, token: string): Connection {
  const client = connect({ url: `ws://127.0.0.1:${port}/actors`, token, WebSocket, askTimeoutMs: timeoutMs });
  return {
    add: (id, item) => client.ref<Protocol<{ add: AskSpec<Item, number> }>>('cart', id).ask.add(item),
    close: () => client.close(),
  };
}
