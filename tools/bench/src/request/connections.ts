// The clients of the request benchmark. Each connection belongs to another user, and stays open.
import { Agent, request } from 'node:http';
import { text } from 'node:stream/consumers';
import { connect } from '@actor/client';
import type { AskSpec, Protocol } from '@actor/core';
import { WebSocket } from 'ws';
import type { Item } from './cart.ts';
import type { ServerOptions } from './contender.ts';

export interface Connection {
  /** Adds the item to a cart, and returns the server's reply. */
  add(id: string, item: Item): Promise<number>;
  close(): Promise<void> | void;
}

/** The timeout of a request, which is long because all contenders warm up at the same time. */
const timeoutMs = 30_000;

export function httpConnection(kind: ServerOptions['kind'], port: number, token: string): Connection {
  const agent = new Agent({ keepAlive: true });
  const prefix = kind === 'fastify' ? '/carts/' : '/actors/call/cart/add?key=';
  const headers = {
    authorization: `Bearer ${token}`,
    'content-type': 'application/json',
    'actor-timeout-ms': String(timeoutMs),
  };
  const options = { host: '127.0.0.1', port, method: 'POST', agent, headers };
  return {
    add: (id, item) =>
      new Promise((resolve, reject) => {
        request({ ...options, path: prefix + id }, (response) => {
          text(response).then((body) => {
            if (response.statusCode === 200) resolve(Number(body));
            else reject(new Error(`A request failed with status ${response.statusCode}: ${body}`));
          }, reject);
        })
          .on('error', reject)
          .end(JSON.stringify(item));
      }),
    close: () => agent.destroy(),
  };
}

export function webSocketConnection(port: number, token: string): Connection {
  const client = connect({ url: `ws://127.0.0.1:${port}/actors`, token, WebSocket, askTimeoutMs: timeoutMs });
  return {
    add: (id, item) => client.ref<Protocol<{ add: AskSpec<Item, number> }>>('cart', id).ask.add(item),
    close: () => client.close(),
  };
}
