import { type Logger, silentLogger, systemRuntime } from '@actor/core';
import { Pool, type PoolClient } from 'pg';
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';

import { Database } from '../src/connection/database.ts';
import type { Connection, Pool as AnyPool } from '../src/connection/pool.ts';
import { ReservedConnection } from '../src/connection/reserved-connection.ts';
import { hasPostgres, PostgresServer } from './server.int.ts';

const runtime = systemRuntime();
const insert = (item: string) => `insert into line values ('${item}')`;

/** Returns a connection with only the required members, whose results have no command tag. */
const minimalConnection = (client: PoolClient): Connection => ({
  async query(text, values) {
    const { rows, rowCount } = await client.query(text, values && [...values]);
    return { rows, rowCount };
  },
  on: (event, listener) => client.on(event, listener),
  off: (event, listener) => client.off(event, listener),
  release: (error) => client.release(error),
});
const minimalPool = (pool: Pool): AnyPool => ({
  connect: async () => minimalConnection(await pool.connect()),
});

/**
 * Returns a pool that sends every single statement with the extended query protocol. The statements are unnamed,
 * because PgBouncer shares a server connection, and with it the names, between clients.
 */
const preparingPool = (pool: Pool): AnyPool => ({
  async connect() {
    const client = await pool.connect();
    const query: Connection['query'] = (text, values = []) =>
      client.query<never>({
        text,
        values: [...values],
        ...(!text.includes(';') && { queryMode: 'extended' }),
      });
    return { ...minimalConnection(client), query };
  },
});

const pools: [string, (pool: Pool) => AnyPool][] = [
  ['a pg.Pool', (pool) => pool],
  ['a pool that reports no status', minimalPool],
  ['a pool that prepares its queries', preparingPool],
  [
    'a reserved connection',
    (pool) => {
      const reserved = new ReservedConnection(pool);
      onTestFinished(() => reserved.end());
      return reserved;
    },
  ],
];

const mistakes: [string, (client: PoolClient) => unknown][] = [
  ['an open transaction', (client) => client.query(`begin; ${insert('abandoned')}`)],
  ['a failed transaction', (client) => client.query('begin; select 1 / 0').catch(() => {})],
  ['a BEGIN in flight', (client) => void client.query(`begin; ${insert('abandoned')}`)],
];

describe.skipIf(!hasPostgres)("the connections of an application's pool", () => {
  let server: PostgresServer;
  let observer: Pool;
  const poolOf = () => new Pool({ connectionString: server.connectionString, max: 1 }).on('error', () => {});
  beforeAll(async () => {
    server = new PostgresServer();
    await server.start();
    observer = poolOf();
    await observer.query('create table line (item text)');
  });
  beforeEach(() => observer.query('delete from line'));
  afterAll(async () => {
    await observer.end();
    await server.remove();
  });

  const items = async () => (await observer.query('select item from line')).rows.map(({ item }) => item);
  const setUp = (wrap: (pool: Pool) => AnyPool, timeoutMs = 8_000) => {
    const [pool, warn] = [poolOf(), vi.fn()];
    onTestFinished(() => pool.end());
    const logger: Logger = { ...silentLogger, warn };
    const releaseAfter = async (use: (client: PoolClient) => unknown) => {
      const client = await pool.connect();
      await use(client);
      client.release();
    };
    return {
      pool,
      warn,
      releaseAfter,
      database: new Database({ pool: wrap(pool), runtime, logger, timeoutMs }),
    };
  };

  describe.each(pools)('with %s', (_, wrap) => {
    test.each(mistakes)('a statement is committed although a connection has %s', async (_, mistake) => {
      const { database, releaseAfter, warn } = setUp(wrap);
      await releaseAfter(mistake);
      await database.query('saving', { text: insert('saved') });
      expect([await items(), warn.mock.calls.length]).toEqual([['saved'], 1]);
    });

    test.each(mistakes)('a transaction commits only its own work after %s', async (_, mistake) => {
      const { database, releaseAfter } = setUp(wrap);
      await releaseAfter(mistake);
      await database.transaction('saving', (run) => run({ text: insert('saved') }));
      expect(await items()).toEqual(['saved']);
    });

    test('a connection with a COMMIT in flight is kept', async () => {
      const { database, releaseAfter, warn } = setUp(wrap);
      await releaseAfter(async (client) => {
        await client.query(`begin; ${insert('own')}`);
        void client.query('commit');
      });
      await database.query('saving', { text: insert('saved') });
      expect([await items(), warn.mock.calls]).toEqual([['own', 'saved'], []]);
    });

    test.each(['rollback', 'select 1 / 0'])(
      'a transaction rejects if its last statement is %s',
      async (text) => {
        const saving = setUp(wrap).database.transaction('saving', async (run, tx) => {
          await run({ text: insert('saved') });
          tx.query(text).catch(() => {});
        });
        await expect(saving).rejects.toMatchObject({ code: 'ACTOR_STORAGE_IO' });
        expect(await items()).toEqual([]);
      },
    );
  });

  test('an idle connection of pg needs no extra statement', async () => {
    const { database, releaseAfter } = setUp((pool) => pool);
    const query = vi.fn();
    await releaseAfter((client) => {
      query.mockImplementation(client.query.bind(client));
      client.query = query;
    });
    await database.query('saving', { text: insert('saved') });
    expect(query).toHaveBeenCalledTimes(1);
  });

  test('a statement is rejected if every connection is inside a transaction', async () => {
    const { database } = setUp((pool) => ({
      async connect() {
        const client = await pool.connect();
        await client.query('begin');
        return client;
      },
    }));
    const saving = database.query('saving', { text: insert('saved') });
    await expect(saving).rejects.toMatchObject({ code: 'ACTOR_STORAGE_UNAVAILABLE', outcome: 'none' });
  });

  test('a connection whose statement in flight does not finish is closed', async () => {
    const { database, pool, releaseAfter } = setUp((given) => given, 100);
    await releaseAfter((client) => void client.query('select pg_sleep(60)').catch(() => {}));
    await expect(database.query('saving', { text: insert('saved') })).rejects.toMatchObject({
      outcome: 'none',
    });
    await expect.poll(() => pool.totalCount).toBe(0);
  });
});
