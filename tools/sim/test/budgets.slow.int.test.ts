// Fixes the SQL statements of the common operations, as budgets.test.ts fixes their other costs. The server is real, but
// the node is simulated and waits for each answer, so that neither batches nor periodic work depend on the machine.

import { ClusterManager } from '@actor/cluster';
import { reliable, silentLogger, withHeaders } from '@actor/core';
import { Simulation } from '@actor/core/testkit';
import { type Connection, postgres } from '@actor/postgres';
import { memory } from '@actor/transport-memory';
import { Pool } from 'pg';
import { expect, onTestFinished, test } from 'vitest';
import { app } from '../../../examples/tickets/src/app.ts';
import { hasPostgres, PostgresServer } from '../../../packages/postgres/test/server.int.ts';

const simulation = new Simulation();
/** The calls to the server that have not started, oldest first. */
const calls: (() => Promise<void>)[] = [];
const connections = new Map<Connection, Connection>();
let statementCount = 0;

const enqueue = <T>(call: () => Promise<T>): Promise<T> =>
  new Promise((resolve, reject) => void calls.push(() => call().then(resolve, reject)));

async function connect(pool: Pool): Promise<Connection> {
  const client: Connection = await enqueue(() => pool.connect());
  const connection = connections.get(client) ?? wrap(client);
  connections.set(client, connection);
  return connection;
}

function wrap(client: Connection): Connection & { readonly readyForQuery: unknown } {
  return {
    // Without the driver's status, the store would ask the server for it before each statement.
    get readyForQuery() {
      return 'readyForQuery' in client && client.readyForQuery;
    },
    query(text, values) {
      statementCount += 1;
      return enqueue(() => client.query(text, values));
    },
    on: (event, listener) => client.on(event, listener),
    off: (event, listener) => client.off(event, listener),
    release: (error) => client.release(error),
    getTransactionStatus: () => client.getTransactionStatus?.() ?? null,
  };
}

/** Runs the simulation and the calls to the server in turns, until `afterMs` after the operation has ended. */
async function settle(operation: Promise<unknown>, afterMs: number): Promise<void> {
  let isDone = false;
  const finish = (): void => void simulation.after(afterMs, () => (isDone = true));
  operation.then(finish, finish);
  const isWaiting = (): boolean => isDone || calls.length > 0;
  do {
    await calls.shift()?.();
    await simulation.runUntil(isWaiting);
  } while (calls.length > 0);
  await operation;
}

/** Returns the lowest of several counts, because first loads and periodic work add statements. */
async function countStatements(operate: (nth: number) => Promise<unknown>): Promise<number> {
  const counts: number[] = [];
  for (let nth = 0; nth < 5; nth += 1) {
    statementCount = 0;
    await settle(operate(nth), 20);
    counts.push(statementCount);
  }
  return Math.min(...counts);
}

test.skipIf(!hasPostgres)('a purchase and a keyed ask take the SQL statements of their budgets', async () => {
  const server = new PostgresServer();
  onTestFinished(() => server.remove());
  await server.start();
  const pool = new Pool({ connectionString: server.connectionString, max: 40 });
  // The server may stop before the ended connections have closed.
  pool.on('error', () => {});
  onTestFinished(() => pool.end());
  const runtime = simulation.runtime('node');
  const cluster = new ClusterManager({
    enableConsensus: false,
    clusterName: 'budgets',
    nodeName: 'node',
    transport: memory(),
    runtime,
    logger: silentLogger,
  });
  const { state: store } = postgres({ pool: { connect: () => connect(pool) } });
  const { shows, wallets, purchases } = app(cluster, { store });
  await settle(cluster.start(), 5_000);
  onTestFinished(() => settle(cluster.stop(), 0));
  const subject = 'ada';
  await settle(wallets.get(subject).ask.topUp(100_000), 0);
  const topUp = (id: string, nth: number) => reliable(wallets.get(id)).ask.topUp(1, { key: `key-${nth}` });

  expect({
    holdAndPurchase: await countStatements(async (nth) => {
      const holdId = await withHeaders(shows.get('gala'), { subject }).ask.hold([nth]);
      expect(await purchases.get(`order-${nth}`).run({ showId: 'gala', holdId }, { subject })).toBe('sold');
    }),
    // The load, the key in both layouts of replies, and the write.
    keyedAskToNewEntity: await countStatements((nth) => topUp(`user-${nth}`, nth)),
    keyedAskToActiveEntity: await countStatements((nth) => topUp(subject, nth)),
  }).toEqual({ holdAndPurchase: 11, keyedAskToNewEntity: 4, keyedAskToActiveEntity: 1 });
});
