// Runs a small shop on two nodes backed by PostgreSQL, with this process as the client. Both nodes are killed
// while paid orders await approval. It needs DATABASE_URL, and uses ten consecutive ports from PORT.

import { fork } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { ClusterManager } from '@actor/cluster';
import { isActorError } from '@actor/core';
import { postgresBackend } from '@actor/serve/postgres';
import { workflows } from '@actor/workflow';
import type { OrderFields } from './order.ts';
import { Checkout, Order } from './protocols.ts';
import { clusterName, config, statistics, tables } from './shop.ts';

let nextPort = Number(process.env['PORT'] ?? 4_100);
const takePort = () => `${nextPort++}`;

Object.assign(process.env, {
  NODE_ENV: 'development',
  NODE_PORT: takePort(),
  CLUSTER_SECRET: randomBytes(32).toString('base64'),
});
const { pool: sql, config: plugins } = postgresBackend();
await sql.query(tables);

function startNode() {
  const env = { ...process.env, PORT: takePort(), ADMIN_PORT: takePort(), NODE_PORT: takePort() };
  return fork(new URL('./node.js', import.meta.url), { env, stdio: ['ignore', 'ignore', 'inherit', 'ipc'] });
}
const nodes = [startNode(), startNode()];

// This process registers only the protocols, so it can call orders and checkouts but hosts none.
const cluster = new ClusterManager({ ...plugins, ...config, clusterName });
const orders = cluster.entities<typeof Order, OrderFields>(Order);
const checkouts = workflows(cluster, Checkout);

const customer = `ada-${Date.now().toString(36)}`; // unique, because earlier runs may have left orders in the database
const [yacht, book, piano, pen] = [
  `${customer}/yacht`,
  `${customer}/book`,
  `${customer}/piano`,
  `${customer}/pen`,
];
const placeOrder = (id: string, cents: number, payWithinMs: number) =>
  orders.get(id).ask.place({ customer, cents, payWithinMs }, { timeoutMs: 20_000 });
const latestOrders = async () =>
  (await orders.find({ where: { customer }, orderBy: 'placedAt', descending: true })).items;

const waitMs = 120_000;

/**
 * Polls until the condition is true. Ignores retryable errors, which are expected while nodes start and stop.
 */
async function waitUntil(condition: () => Promise<boolean>): Promise<void> {
  const ignoreRetryable = (error: unknown) =>
    isActorError(error) && error.retryable ? false : Promise.reject(error);
  const timeout = AbortSignal.timeout(waitMs);
  while (!(await condition().catch(ignoreRetryable))) {
    if (timeout.aborted) throw new Error(`Timed out after ${waitMs} ms waiting for ${condition.toString()}`);
    await pause(100);
  }
}

try {
  await cluster.start();
  await waitUntil(() => Promise.resolve(cluster.members().length >= 3));
  await placeOrder(yacht, 90_000_000, 60_000);
  await orders.get(yacht).ask.checkOut();
  await placeOrder(book, 1_900, 60_000);
  await placeOrder(piano, 450_000, 60_000);
  for (const id of [book, piano]) {
    await orders.get(id).ask.checkOut();
    await waitUntil(async () => (await checkouts.get(id).status()).state === 'waiting');
    console.log(`${id} is paid and awaiting approval`);
  }
  await placeOrder(pen, 150, 1_000);
  console.log(`${pen} must be paid within one second`);

  for (const node of nodes) node.kill('SIGKILL');
  nodes.push(startNode());
  console.log('\nboth nodes are killed, and a new one starts\n');

  await checkouts.get(book).tell.decided({ by: 'Bob', approves: true });
  console.log(`${book} is shipped as parcel ${await checkouts.get(book).result()}`);
  await checkouts.get(piano).tell.decided({ by: 'Bob', approves: false });
  for (const id of [piano, yacht]) {
    await waitUntil(async () => (await checkouts.get(id).status()).state === 'cancelled');
    console.log(`${id} is cancelled: ${(await checkouts.get(id).status()).cancelled}`);
  }

  await waitUntil(async () => (await latestOrders()).every(({ status }) => status !== 'placed'));
  console.log(`\nthe latest orders of ${customer}:`);
  for (const { id, status } of await latestOrders()) console.log(`  ${id}: ${status}`);

  const bookings = `select order_id, cents from booking where order_id like '${customer}/%' order by number`;
  for (const text of [bookings, statistics.trim()]) console.log(`\n${text}`, (await sql.query(text)).rows);
} finally {
  for (const node of nodes) node.kill('SIGKILL');
  await cluster.stop({ deadlineMs: 2_000 });
  await sql.end();
}
