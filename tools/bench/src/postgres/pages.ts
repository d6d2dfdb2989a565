// The entry point of the paged query benchmark. Queries alternate with `select 1` on the same connection, as
// a baseline.
import { actor, ask, protocol, type StateStoreFactory } from '@actor/core';
import { postgres } from '@actor/postgres';
import pg from 'pg';
import { serveBenchmark } from '../contender-process.ts';
import { withDataDir } from '../on-disk.ts';
import { inParallel, quantile, type Sample } from '../workload.ts';
import { startSingleNode } from './node.ts';
import { Server } from './server.ts';

const ordersEach = 100;
const limit = 50;
/** The number of queries per millisecond of round time, which is enough to compute a p99. */
const queriesPerMs = 4;

const newOrder = () => ({ customer: '', status: 'open', placedAt: new Date(0), total: 0 });
const Order = protocol('order', { place: ask<ReturnType<typeof newOrder>, void>() });
const order = actor(Order, {
  state: newOrder,
  on: {
    place(ctx, placed) {
      ctx.state = placed;
      return ctx.save();
    },
  },
});

async function shop(store: StateStoreFactory) {
  const cluster = await startSingleNode();
  const orders = cluster.entities(order, {
    store,
    passivateAfterMs: 1_000,
    index: {
      fields: ({ customer, status, placedAt, total }) => ({ customer, status, placedAt, total }),
      lists: [
        ['customer', 'status', 'placedAt'],
        ['status', 'placedAt'],
      ],
    },
  });
  return { cluster, orders };
}

/** Inserts the orders, interleaving customers so that each one's rows are scattered, as in a real shop. */
async function fill(connectionString: string, customers: number): Promise<void> {
  const { cluster, orders } = await shop(postgres({ connectionString }).state);
  await inParallel(customers * ordersEach, (at) => {
    const status = Math.floor(at / customers) % 4 === 0 ? 'paid' : 'open';
    const placed = {
      customer: `customer-${at % customers}`,
      status,
      placedAt: new Date(1.8e12 + at),
      total: at,
    };
    return orders.get(String(at)).ask.place(placed, { timeoutMs: 60_000 });
  });
  await cluster.stop();
}

async function timed<T>(all: number[], work: () => Promise<T>): Promise<T> {
  const start = performance.now();
  const result = await work();
  all.push(performance.now() - start);
  return result;
}

function sampleOf(times: Readonly<Record<'select' | 'store' | 'find', number[]>>): Sample {
  const sample: Record<string, number> = {};
  const selectMs = quantile(Float64Array.from(times.select).sort(), 0.99);
  for (const [name, all] of Object.entries(times)) {
    const sorted = Float64Array.from(all.splice(0)).sort();
    sample[`${name}P50`] = quantile(sorted, 0.5);
    sample[`${name}P99`] = quantile(sorted, 0.99);
    sample[`${name}Ratio`] = quantile(sorted, 0.99) / selectMs;
  }
  return sample;
}

serveBenchmark(({ warmUpMs }) =>
  withDataDir(async (dir) => {
    // A short warm-up means a smoke test, so use little data.
    const customers = warmUpMs < 1_000 ? 3 : 1_000;
    const server = await Server.start(dir);
    const { connectionString } = server;
    await fill(connectionString, customers);
    const pool = new pg.Pool({ connectionString, max: 1 });
    // The server may stop while the pool is still closing its idle connections.
    pool.on('error', () => {});
    // Run these now, so that the server doesn't run them during the rounds.
    for (const chore of ['vacuum analyze', 'checkpoint']) await pool.query(chore);
    const times = { select: [], store: [], find: [] };
    const { cluster, orders } = await shop((context) => {
      const store = postgres({ pool }).state(context);
      const { index } = store;
      if (index === undefined) throw new Error('The store has no index.');
      const find = index.find.bind(index);
      index.find = (range, page) => timed(times.store, () => find(range, page));
      return store;
    });
    return {
      async round(roundMs) {
        for (let left = roundMs * queriesPerMs; left > 0; left -= 1) {
          const where = { customer: `customer-${Math.floor(Math.random() * customers)}`, status: 'open' };
          const { items } = await timed(times.find, () => orders.find({ where, orderBy: 'placedAt', limit }));
          if (items.length !== limit)
            throw new Error(`Expected ${limit} orders in a page, but got ${items.length}.`);
          await timed(times.select, () => pool.query('select 1'));
        }
        return sampleOf(times);
      },
      async stop() {
        await cluster.stop();
        await pool.end();
        await server.stop();
      },
    };
  }),
);
