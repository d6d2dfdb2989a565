// The shop as PostgreSQL tables with prepared statements, which the floor and DBOS share. Each taken seat is a row,
// so the buyers of one show don't wait for each other.
import { randomUUID } from 'node:crypto';
import { heldSeatsMax, holdMs, seatCents } from 'example-tickets/dist/protocol.js';
import pg from 'pg';
import { Database } from '../postgres/database.ts';
import { connectionsMax } from '../workflow/contender.ts';
import { buyers, type Shop, walletCents } from './shop.ts';

const schema = `
  create table seat (show text, seat int, hold bigint not null, primary key (show, seat));
  create table hold (id bigint generated always as identity primary key, show text, buyer text, seats int[],
    expires_at timestamptz, is_sold boolean not null default false);
  create index on hold (show, buyer) where not is_sold;
  create table wallet (id text primary key, cents bigint not null) with (fillfactor = 70);
  create table done (key text primary key)`;

const isOpen = 'not is_sold and expires_at > now()';
const statements = {
  hold: `with made as (
      insert into hold (show, buyer, seats, expires_at) select $1, $2, $3, now() + interval '${holdMs} ms'
      where cardinality($3::int[]) + (select coalesce(sum(cardinality(seats)), 0) from hold
        where show = $1 and buyer = $2 and ${isOpen}) <= ${heldSeatsMax}
      returning id)
    insert into seat select $1, unnest($3::int[]), id from made returning hold as value`,
  price: `select cardinality(seats) * ${seatCents} as value from hold where id = $1 and buyer = $2 and ${isOpen}`,
  pay: 'update wallet set cents = cents - $2 where id = $1 and cents >= $2',
  sell: `update hold set is_sold = true where id = $1 and ${isOpen}`,
};

/** Runs a statement, and returns its value if it has one. Throws if it matched no row. */
export async function execute(
  client: pg.Pool | pg.PoolClient,
  name: keyof typeof statements,
  ...values: unknown[]
): Promise<unknown> {
  const { rows, rowCount } = await client.query<{ value: unknown }>({ name, text: statements[name], values });
  if (rowCount === 0) throw new Error(`The shop refused "${name}" for ${JSON.stringify(values)}.`);
  return rows[0]?.value;
}

async function inTransaction(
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

/** Runs `body` in a transaction that also stores the key, unless that is stored already. */
export const onlyOnce = (
  pool: pg.Pool,
  key: string,
  body: (client: pg.PoolClient) => Promise<unknown>,
): Promise<void> =>
  inTransaction(pool, async (client) => {
    const text = 'insert into done values ($1) on conflict do nothing';
    if ((await client.query({ name: 'done', text, values: [key] })).rowCount === 1) await body(client);
  });

/** Opens the floor, in which a hold is one statement, and its purchase is one transaction. */
export async function sqlShop(dir: string): Promise<Shop & { pool: pg.Pool; connectionString: string }> {
  const database = await Database.start(dir);
  const { connectionString } = database;
  // The statements are planned while the tables are empty, when a scan looks cheapest.
  const options = '-c enable_seqscan=off';
  const pool = new pg.Pool({ connectionString, max: connectionsMax, idleTimeoutMillis: 0, options });
  await pool.query(schema);
  await pool.query('insert into wallet select unnest($1::text[]), $2', [buyers, walletCents]);
  return {
    pool,
    connectionString,
    async serve({ buyer, showId, seat }) {
      const holdId = await execute(pool, 'hold', showId, buyer, [seat]);
      await onlyOnce(pool, `${buyer}/${randomUUID()}`, async (client) => {
        await execute(client, 'pay', buyer, await execute(client, 'price', holdId, buyer));
        await execute(client, 'sell', holdId);
      });
      return true;
    },
    walBytes: () => database.walBytes(),
    async stop() {
      await pool.end();
      await database.stop();
    },
  };
}
