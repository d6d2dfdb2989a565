// Runs the ORM recipes of the SQL guide against a real PostgreSQL.
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ClusterManager } from '@actor/cluster';
import { ask, durable, protocol, silentLogger, tell } from '@actor/core';
import type { Committable, Postgres } from '@actor/postgres';
import { memory, memoryFabric } from '@actor/transport-memory';
import { drizzle } from 'drizzle-orm/node-postgres';
import { CamelCasePlugin, CompiledQuery, Kysely, PostgresDialect } from 'kysely';
import type { Pool } from 'pg';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { hasPostgres, PostgresServer } from '../../../packages/postgres/test/server.int.ts';
import { read, root } from '../../workspace.ts';
import { examples } from './examples.int.ts';

interface Recipe {
  addAccount(ctx: Committable, name: string): void;
  signUp(name: string): Promise<void>;
}

const path = 'docs/guides/sql.md';
const scratch = join(root, 'tools/readme/test/sql-guide');
const load = <T>(name: string) => import(join(scratch, '.cache/docs-guides-sql', `${name}.ts`)) as Promise<T>;
const Wallet = protocol('wallet', { open: ask<string, number>(), bonus: tell<number>() });

/** The name of an account chooses its fault. An outage affects only every other attempt. */
const schemaSql = `
  create table public.account (name text primary key);
  create sequence public.attempt;
  create function public.fail() returns trigger language plpgsql as $$ begin
    if tg_name = 'late' then raise unique_violation; end if;
    if nextval('public.attempt') % 2 = 0 then return new; end if;
    if new.name ~ 'deadlock' then raise deadlock_detected; end if;
    if new.name ~ 'standby' then raise read_only_sql_transaction; end if;
    perform pg_terminate_backend(pg_backend_pid()), pg_sleep(5);
  end $$;
  create trigger outage before insert on public.account
    for each row when (new.name ~ 'outage') execute function public.fail();
  create constraint trigger late after insert on public.account initially deferred
    for each row when (new.name ~ 'deferred') execute function public.fail()`;

async function start() {
  for (const { module, code } of examples(path, read(path))) {
    const file = join(scratch, '.cache', `${module}.ts`);
    mkdirSync(join(file, '..'), { recursive: true });
    writeFileSync(file, code);
  }
  const { db, pool } = await load<{ db: Postgres; pool: Pool }>('database');
  const recipes = { drizzle: await load<Recipe>('drizzle'), kysely: await load<Recipe>('kysely') };
  await pool.query(schemaSql);
  const transport = memory({ fabric: memoryFabric() });
  const cluster = new ClusterManager({
    enableConsensus: false,
    clusterName: 'shop',
    nodeName: 'a',
    transport,
    logger: silentLogger,
  });
  const starts: unknown[] = [];
  const wallet = durable(Wallet, {
    state: () => ({ count: 0 }),
    onStart: (ctx) => void starts.push(ctx.entityId),
    on: {
      open(ctx, name) {
        recipes[name.startsWith('drizzle') ? 'drizzle' : 'kysely'].addAccount(ctx, name);
        return (ctx.state.count += 1);
      },
      bonus() {},
    },
  });
  const wallets = cluster.entities(wallet, { store: db.state, shards: 1 });
  await cluster.start();
  return { db, pool, recipes, cluster, wallets, starts };
}

describe.skipIf(!hasPostgres)('the SQL guide', () => {
  let server: PostgresServer;
  let shop: Awaited<ReturnType<typeof start>>;
  const orms = ['drizzle', 'kysely'] as const;
  const count = async (from: string, name: string) =>
    (await shop.pool.query(`select from ${from} = $1`, [name])).rowCount;
  beforeAll(async () => {
    server = new PostgresServer();
    await server.start();
    vi.stubEnv('DATABASE_URL', server.connectionString);
    shop = await start();
  }, 120_000);
  afterAll(async () => {
    vi.unstubAllEnvs();
    rmSync(scratch, { recursive: true, force: true });
    await shop?.cluster.stop();
    await shop?.pool.end();
    await server.remove();
  });

  describe.each(orms)('db.onCommit with %s', (orm) => {
    test('a violated constraint fails only its call, even if it is deferred', async () => {
      const wallet = shop.wallets.get(orm);
      await wallet.ask.open(orm);
      for (const name of [orm, `${orm} deferred`])
        await expect(wallet.ask.open(name)).rejects.toMatchObject({ code: 'ACTOR_REMOTE', retryable: false });
      expect(await wallet.ask.open(`${orm} next`)).toBe(2);
      expect(shop.starts.filter((id) => id === orm)).toHaveLength(1);
    });

    test.each(['deadlock', 'lost connection', 'standby'])('is retried after a %s', async (fault) => {
      const name = `${orm} outage ${fault}`;
      expect(await shop.wallets.get(name).ask.open(name)).toBe(1);
      expect(await count('public.account where name', name)).toBe(1);
    });
  });

  test('the queries for reports run', async () => {
    const queries = read(path).match(/^select .* from actor\..*$/gm) ?? [];
    expect(queries).toHaveLength(2);
    // The first call waits until the store has created the schema.
    await shop.wallets.get('report').ask.open('kysely report');
    for (const query of queries) await shop.pool.query(query);
  });

  test.each(orms)('db.outbox with %s queues a message only if the transaction commits', async (orm) => {
    // The messages stay in the queue while no node runs.
    await shop.cluster.stop();
    await shop.recipes[orm].signUp(`${orm} ada`);
    await expect(shop.recipes[orm].signUp(`${orm} deferred`)).rejects.toThrow(/commit|unique/);
    const queued = (name: string) => count('actor.entity_message where receiver', `wallet/${orm} ${name}`);
    expect([await queued('ada'), await queued('deferred')]).toEqual([1, 0]);
  });

  test('db.outbox rejects Drizzle’s and Kysely’s handles outside a transaction', async () => {
    const { db, pool } = shop;
    const kysely = new Kysely({ dialect: new PostgresDialect({ pool }), plugins: [new CamelCasePlugin()] });
    const send = (through: Pick<typeof kysely, 'executeQuery'>) => {
      const query = (sql: string, values: unknown[]) =>
        through.executeQuery<object>(CompiledQuery.raw(sql, values));
      return db.outbox({ query }, Wallet, 'outside').tell.bonus(1);
    };
    await shop.cluster.stop();
    // @ts-expect-error Drizzle's client is the pool.
    expect(() => db.outbox(drizzle({ client: pool }).$client, Wallet, 'outside')).toThrow('is a pool');
    await expect(send(kysely)).rejects.toThrow('is not inside a transaction');
    await expect(kysely.connection().execute(send)).rejects.toThrow('is not inside a transaction');
    await kysely.transaction().execute(send);
    expect(await count('actor.entity_message where receiver', 'wallet/outside')).toBe(1);
  });
});
