import { storeFailureOf, systemRuntime } from '@actor/core';
import { Pool, type PoolClient } from 'pg';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';

import { Database } from '../src/connection/database.ts';
import type { Connection } from '../src/connection/pool.ts';
import { hasPostgres, PostgresServer } from './server.int.ts';

const runtime = systemRuntime();

describe.skipIf(!hasPostgres)('transactions', () => {
  let server: PostgresServer;
  let pool: Pool;
  let database: Database;
  /**
   * Creates a pool that ignores errors, because the server may stop before a connection has finished closing.
   */
  const poolOf = (max: number) =>
    new Pool({ connectionString: server.connectionString, max }).on('error', () => {});
  beforeAll(async () => {
    server = new PostgresServer();
    await server.start();
    pool = poolOf(2);
    database = new Database({ pool, runtime, timeoutMs: 120_000 });
    await pool.query('create table line (item text primary key, price int check (price > 0))');
  });
  afterAll(async () => {
    await pool.end();
    await server.remove();
  });
  const items = async () =>
    (await pool.query('select item from line order by item')).rows.map(({ item }) => item);

  test('a transaction rolls back and reports the cause if a statement that was not awaited fails', async () => {
    const write = { text: "insert into line values ('tea', 5)" };
    const saving = database.transaction('saving', async (run, tx) => {
      const wrong = tx.query("insert into line values ('pen', -1)");
      await Promise.allSettled([wrong]);
    });
    await expect(saving).rejects.toMatchObject({ outcome: 'none', cause: { code: '23514' } });
    // Here the failing statement follows the last awaited statement.
    const late = database.transaction('saving', async (run, tx) => {
      const written = run(write);
      void tx.query("insert into line values ('pen', -1)");
      await written;
    });
    await expect(late).rejects.toMatchObject({ outcome: 'none', cause: { code: '23514' } });
    // Here the failing statement precedes the last awaited statement.
    const early = database.transaction('saving', async (run, tx) => {
      await tx.query("insert into line values ('pen', -1)").catch(() => {});
      await run(write);
    });
    await expect(early).rejects.toMatchObject({ outcome: 'none', cause: { code: '23514' } });
    expect(await items()).toEqual([]);
  });

  test('a transaction reports the error that aborted it, not an earlier error that was rolled back to a savepoint', async () => {
    const raise = (code: string) => `do $$ begin raise exception 'wrong' using errcode = '${code}'; end $$`;
    let tries = 0;
    const saving = database.transaction('saving', async (_, tx) => {
      tries += 1;
      await tx.query('savepoint before');
      await tx.query(raise('40P01')).catch(() => {});
      await tx.query('rollback to before');
      await tx.query(raise('23514')).catch(() => {});
      await tx.query('select 1');
    });
    await expect(saving).rejects.toMatchObject({ outcome: 'none', cause: { code: '23514' } });
    expect(tries).toBe(1);
  });

  test('a transaction runs no further statements after the application has rolled it back', async () => {
    const saving = database.transaction('saving', async (run, tx) => {
      await tx.query('rollback');
      await run({ text: "insert into line values ('tea', 5)" });
    });
    await expect(saving).rejects.toMatchObject({ outcome: 'none', code: 'ACTOR_STORAGE_IO' });
    expect(await items()).toEqual([]);
    const unheard = database.transaction('saving', async (run, tx) => {
      void tx.query('rollback');
      await run({ text: "insert into line values ('tea', 5)" });
    });
    await expect(unheard).rejects.toMatchObject({ outcome: 'none', code: 'ACTOR_STORAGE_IO' });
    expect(await items()).toEqual([]);
  });

  test("a transaction that fails because of the application's statements is not a failure of the store", async () => {
    await pool.query('create table seat (number int unique deferrable initially deferred)');
    const failureAfter = (text: string) =>
      database
        .transaction('saving', (_, tx) => tx.query(text).catch(() => {}))
        .then(() => 'committed', storeFailureOf);
    expect(await failureAfter('insert into seat values (1), (1)')).toBeUndefined();
    expect(await failureAfter("insert into line values ('pen', -1)")).toBeUndefined();
    expect(await failureAfter('rollback')).toBeUndefined();
    const diskFull = "do $$ begin raise exception 'no space' using errcode = '53100'; end $$";
    expect(await failureAfter(diskFull)).toBe('unavailable');
  });

  test("a transaction's connection rejects queries after the transaction has ended", async () => {
    const tx = await database.transaction('saving', async (_, connection) => {
      connection.release();
      return connection;
    });
    await expect(tx.query("insert into line values ('late', 5)")).rejects.toMatchObject({
      code: 'ACTOR_TERMINATED',
    });
    expect(await items()).toEqual([]);
  });

  test("a transaction exposes the custom methods of the application's connection", async () => {
    class Counted {
      readonly #client: PoolClient;
      #count = 0;
      constructor(client: PoolClient) {
        this.#client = client;
      }
      query(text: string, values?: unknown[]) {
        this.#count += 1;
        return this.#client.query(text, values);
      }
      count() {
        return this.#count;
      }
      on(...given: ['error', () => void]) {
        return this.#client.on(...given);
      }
      off(...given: ['error', () => void]) {
        return this.#client.off(...given);
      }
      release(error?: Error) {
        this.#client.release(error);
      }
    }
    const counting = new Database({
      runtime,
      timeoutMs: 120_000,
      pool: { connect: async () => new Counted(await pool.connect()) as unknown as Connection },
    });
    const counted = await counting.transaction('saving', async (_, tx) => {
      await tx.query('select 1');
      return (tx as unknown as Counted).count();
    });
    // The statements are the status check, BEGIN and the application's own.
    expect(counted).toBe(3);
  });

  test('a transaction is retried after a deadlock', async () => {
    await pool.query("insert into line values ('a', 1), ('b', 1)");
    const raise = (item: string) => `update line set price = price + 1 where item = '${item}'`;
    let waiting = 2;
    let meet = () => {};
    const met = new Promise<void>((resolve) => (meet = resolve));
    const both = ['ab', 'ba'].map((order) =>
      database.transaction('saving', async (_, tx) => {
        await tx.query(raise(order.charAt(0)));
        if ((waiting -= 1) === 0) meet();
        await met;
        await tx.query(raise(order.charAt(1)));
      }),
    );
    await Promise.all(both);
    expect((await pool.query('select price from line')).rows).toEqual([{ price: 3 }, { price: 3 }]);
  });

  test('the locks of a transaction are released after a timeout if its node is paused', async () => {
    const still = { ...runtime, after: () => ({ cancel: () => {} }) } as typeof runtime;
    const paused = new Database({ pool, runtime: still, timeoutMs: 500 });
    await pool.query("insert into line values ('locked', 1)");
    const raise = "update line set price = price + 1 where item = 'locked'";
    let goOn = () => {};
    const lock = () =>
      new Promise<void>((locked, failed) => {
        const saving = paused.transaction('saving', async (run) => {
          await run({ text: raise });
          locked();
          await new Promise<void>((resolve) => (goOn = resolve));
        });
        saving.catch(failed);
      });
    // On a busy machine, the server may end the transaction before it has the lock.
    await vi.waitFor(lock, { timeout: 120_000 });
    await database.query('raising', { text: raise });
    goOn();
    const { rows } = await pool.query("select price from line where item = 'locked'");
    expect(rows).toEqual([{ price: 2 }]);
  });

  test('a transaction that exceeds its timeout fails with ACTOR_STORAGE_UNAVAILABLE', async () => {
    const hurried = new Database({ pool, runtime, timeoutMs: 100 });
    const saving = hurried.transaction('saving', () => new Promise(() => {}));
    await expect(saving).rejects.toMatchObject({ code: 'ACTOR_STORAGE_UNAVAILABLE', outcome: 'none' });
  });

  test('a response that arrives while the event loop is blocked is not taken for a timeout', async () => {
    const single = poolOf(1);
    await single.query('select 1');
    const hurried = new Database({ pool: single, runtime, timeoutMs: 500 });
    const reading = hurried.query('reading', { text: 'select 1 as one from pg_sleep(0.1)' });
    setImmediate(() => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 2_000));
    expect((await reading).rows).toEqual([{ one: 1 }]);
    await single.end();
  });

  test('a write on a read-only connection fails, and the connection is replaced', async () => {
    const single = poolOf(1);
    const asking = new Database({ pool: single, runtime, timeoutMs: 120_000 });
    const readOnly = 'set default_transaction_read_only = on';
    const write = { text: "insert into line values ('written', 1)" };
    const refusal = { code: 'ACTOR_STORAGE_UNAVAILABLE', outcome: 'none', retryable: true };
    const opened = vi.fn();
    single.on('connect', opened);

    await single.query(readOnly);
    await expect(asking.query('writing', write)).rejects.toMatchObject(refusal);
    await single.query(readOnly);
    const saving = asking.transaction('saving', (_, tx) => tx.query(write.text));
    await expect(saving).rejects.toMatchObject({ code: '25006' });
    // This is the result that a standby would return.
    const look = asking.query('looking', { text: 'select true as is_standby' });
    await expect(look).rejects.toMatchObject(refusal);
    await asking.query('writing', write);
    expect(opened).toHaveBeenCalledTimes(4);
    await single.end();
  });
});
