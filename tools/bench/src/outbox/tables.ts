// The tables and the connection pool that the contenders with their own SQL share.
import pg from 'pg';
import { accountCount, connectionsMax } from './contender.ts';

export const balancesSql = 'select id, balance from account';

/** Creates the accounts, an outbox and an inbox, and returns a pool for them. */
export async function openTables(config: pg.PoolConfig): Promise<pg.Pool> {
  const pool = new pg.Pool({ max: connectionsMax, idleTimeoutMillis: 0, ...config });
  const report = (error: Error): void => console.error(error);
  pool.on('error', report).on('connect', (client) => client.on('error', report));
  await pool.query(`
    create table account (id integer primary key, balance bigint not null) with (fillfactor = 70);
    insert into account select id, 0 from generate_series(0, ${accountCount - 1}) as id;
    create table outbox (id integer primary key, receiver integer not null, sum integer not null);
    create table inbox (id integer primary key)`);
  return pool;
}

export async function inTransaction(
  pool: pg.Pool,
  body: (client: pg.PoolClient) => Promise<unknown>,
): Promise<void> {
  const client = await pool.connect();
  try {
    await client.query('begin');
    await body(client);
    await client.query('commit');
    client.release();
  } catch (error) {
    client.release(true);
    throw error;
  }
}
