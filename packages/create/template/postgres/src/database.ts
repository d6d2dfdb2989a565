// The database at DATABASE_URL, and the application's own table. The cluster's tables are in the `actor` schema.
// Always name the schema of your tables: for a role named `actor`, PostgreSQL would default to that schema.

import { postgresBackend } from '@actor/serve/postgres';

export const backend = postgresBackend();
export const { pool } = backend;

export async function createTables(): Promise<void> {
  const client = await pool.connect().catch((cause) => {
    const advice = 'Start it with "docker compose up --wait db", or set DATABASE_URL in .env.';
    throw new Error(`Can't connect to PostgreSQL. ${advice}`, { cause });
  });
  try {
    await client.query(`
      select pg_advisory_xact_lock(hashtext('create tables')); -- several nodes may start at the same time
      create table if not exists public.addition (
        id bigint generated always as identity primary key,
        cart_id text not null,
        product text not null,
        added_at timestamptz not null default now()
      )`);
  } finally {
    client.release();
  }
}

/** Counts only the latest rows, so that the query stays fast as the table grows. */
export async function popularProducts(): Promise<{ product: string; count: number }[]> {
  const { rows } = await pool.query(`
    select product, count(*)::int
    from (select product from public.addition order by id desc limit 10000) as latest
    group by product order by count desc limit 10`);
  return rows;
}
