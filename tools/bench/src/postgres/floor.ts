// The baseline: orders are cached in memory, and each change is one statement through the driver.
import pg from 'pg';
import type { Contender } from './contender.ts';
import { connectionsMax, newOrder, type Order } from './order.ts';

export class Floor implements Contender {
  readonly #pool: pg.Pool;
  readonly #orders = new Map<number, Order>();

  private constructor(pool: pg.Pool) {
    this.#pool = pool;
  }

  static async start(this: void, connectionString: string): Promise<Floor> {
    const pool = new pg.Pool({ connectionString, max: connectionsMax });
    // The server may stop while the pool is still closing its idle connections.
    pool.on('error', () => {});
    await pool.query('create table orders (id text primary key, state json not null) with (fillfactor = 70)');
    return new Floor(pool);
  }

  async add(number: number, cents: number): Promise<number> {
    const order = this.#orders.get(number) ?? (await this.#insertOrder(number));
    const total = (order.cents += cents);
    await this.#pool.query('update orders set state = $2 where id = $1', [
      `order-${number}`,
      JSON.stringify(order),
    ]);
    return total;
  }

  async #insertOrder(number: number): Promise<Order> {
    const order = newOrder();
    this.#orders.set(number, order);
    await this.#pool.query('insert into orders (id, state) values ($1, $2)', [
      `order-${number}`,
      JSON.stringify(order),
    ]);
    return order;
  }

  stop(): Promise<void> {
    return this.#pool.end();
  }
}
