// The baseline: a stateless Fastify server that changes the cart with one statement. Like the gateway, it
// requires a token and validates the item.
import Fastify from 'fastify';
import pg from 'pg';
import { cartCount, cartId, type Item, newCart } from './cart.ts';
import type { CartServer, ServerOptions } from './contender.ts';

const itemSchema = {
  type: 'object',
  required: ['sku', 'quantity'],
  properties: { sku: { type: 'string' }, quantity: { type: 'integer' } },
};

/** Creates the table with all carts, unless an earlier process has done so. */
async function createCarts(pool: pg.Pool): Promise<void> {
  const { rows } = await pool.query(`select from pg_tables where tablename = 'cart'`);
  if (rows.length > 0) return;
  const { customer, items } = newCart();
  await pool.query(`
    create table cart (id text primary key, added integer not null, customer text not null, items jsonb not null)
    with (fillfactor = 70)`);
  await pool.query('insert into cart select unnest($1::text[]), 0, $2, $3', [
    Array.from({ length: cartCount }, (_, number) => cartId(number)),
    customer,
    JSON.stringify(items),
  ]);
}

export async function startFastify({ connectionString, webPort }: ServerOptions): Promise<CartServer> {
  const pool = new pg.Pool({ connectionString });
  await createCarts(pool);
  const app = Fastify();
  app.post<{ Params: { id: string }; Body: Item }>(
    '/carts/:id',
    { schema: { body: itemSchema } },
    async ({ headers, params, body }, reply) => {
      if (headers.authorization === undefined) return reply.code(401).send();
      const { rows } = await pool.query<{ added: number }>(
        'update cart set added = added + 1, items = (items - 0) || $2::jsonb where id = $1 returning added',
        [params.id, JSON.stringify(body)],
      );
      return rows[0]?.added;
    },
  );
  await app.listen({ host: '127.0.0.1', port: webPort });
  return {
    shutDown: () => pool.end(),
    isSettled: () => true,
    counts: () => ({ loads: 0, loaded: 0, walBytes: 0 }),
    storedChanges: async () =>
      Number((await pool.query<{ sum: string }>('select sum(added) from cart')).rows[0]?.sum),
  };
}
