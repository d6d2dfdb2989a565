// A node with order entities and an admin endpoint, for the console tests.

import { once } from 'node:events';
import { type IncomingMessage, request } from 'node:http';
import { ClusterManager } from '@actor/cluster';
import {
  ask,
  type Credentials,
  durable,
  type Logger,
  memoryStateStore,
  protocol,
  silentLogger,
} from '@actor/core';
import { memory, memoryFabric } from '@actor/transport-memory';
import { onTestFinished } from 'vitest';
import { z } from 'zod';
import { Admin, type AdminOptions, type AdminRight, type AdminUser } from '../src/index.ts';

const Line = z.object({
  sku: z.string(),
  qty: z.number().int().positive(),
  by: z.date().optional(),
  ship: z.enum(['post', 'courier']),
});
type Line = z.infer<typeof Line>;

const Order = protocol('order', { add: ask<Line, unknown>(Line), fail: ask<string>() });
const order = durable(Order, {
  state: () => ({ lines: [] as Line[] }),
  apply: (state, line: Line) => void state.lines.push(line),
  on: {
    add(ctx, line) {
      ctx.record(line);
      return { line, headers: ctx.headers };
    },
    fail(_, why) {
      throw new Error(why);
    },
  },
});

const permissionsByUser: Record<string, AdminRight[]> = {
  ann: ['read', 'call'],
  bob: ['read'],
  cat: ['call'],
  dan: ['change'],
};
export function authenticate({ token, cookies }: Credentials): AdminUser | undefined {
  const subject = token ?? cookies['session'] ?? '';
  const may = permissionsByUser[subject];
  return may && { subject, may };
}

export const key = 'the-key-of-dev';

/**
 * Starts the node and its admin endpoint.
 * @param access - The endpoint's options, or `dev` for an endpoint like the one that `actor-ops dev` opens.
 */
export async function startShopNode(access: AdminOptions | 'dev', port = 0) {
  const lines: object[] = [];
  const write = (fields: object | string): void => void lines.push(fields as object);
  const logger: Logger = { ...silentLogger, info: write, warn: write, error: write, child: () => logger };
  const transport = memory({ fabric: memoryFabric() });
  const cluster = new ClusterManager({ clusterName: 'shop', nodeName: 'a', transport, logger });
  onTestFinished(() => cluster.stop());
  const endpoint = access === 'dev' ? new Admin({ port }, { key }) : new Admin({ port, ...access });
  const orders = cluster.entities(order, {
    store: memoryStateStore(),
    stateLoss: 'accepted',
    index: {
      fields: ({ lines }) => ({ sku: lines[0]?.sku, qty: lines[0]?.qty, by: lines[0]?.by }),
      lists: [['sku', 'qty'], ['by']],
    },
  });
  await cluster.start();
  await orders.get('7').ask.add({ sku: 'secret pen', qty: 1, ship: 'post' });
  await cluster.open(endpoint);
  const url = endpoint.url ?? '';
  const post = async (name: string, body: object | string, headers: Record<string, string> = {}) => {
    const text = typeof body === 'string' ? body : JSON.stringify({ kind: 'order', id: '7', ...body });
    const sent = request(`${url}/console/${name}`, {
      method: 'POST',
      headers: { 'content-type': 'application/json', ...headers },
    });
    const [answer] = (await once(sent.end(text), 'response')) as [IncomingMessage];
    return `${answer.statusCode} ${(await answer.toArray()).join('')}`;
  };
  /** Returns how many times order 7 has been written. */
  const writes = async () => Number((await cluster.askConsole('entity', { kind: 'order', id: '7' })).version);
  return { cluster, orders, url, lines, post, writes };
}
