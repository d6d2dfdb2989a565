import { ClusterManager } from '@actor/cluster';
import { ask, durable, protocol, reliable, silentLogger, tell } from '@actor/core';
import { memory, memoryFabric } from '@actor/transport-memory';
import { Client } from 'pg';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';

import { postgres } from '../src/index.ts';
import { withEarlierRestore } from './earlier.int.ts';
import { copyDatabaseSql, hasDump, hasPostgres, PostgresServer } from './server.int.ts';

const Order = protocol('order', {
  pay: tell<number>(),
  look: ask<void, { readonly cents: number; readonly epoch: number }>(),
});
const order = durable(Order, {
  state: () => ({ cents: 0 }),
  apply: (state, cents: number) => void (state.cents += cents),
  on: {
    pay: (ctx, cents) => ctx.record(cents),
    look: (ctx) => ({ cents: ctx.state.cents, epoch: ctx.epoch ?? 0 }),
  },
});

/** SQL that hides the server's identity, as some managed services do. */
const silence = `create or replace function actor.server_history() returns text language sql as 'select null::text'`;

const leaseMs = 500;

describe.skipIf(!hasPostgres)('restoring a backup', () => {
  let server: PostgresServer;
  let node: ClusterManager | undefined;
  beforeAll(async () => {
    server = new PostgresServer();
    await server.start();
  });
  afterEach(() => node?.stop());
  afterAll(() => server.remove());

  const at = (database: string) => server.connectionString.replace('/postgres?', `/${database}?`);
  const sql = async (database: string, ...all: readonly string[]) => {
    const client = new Client({ connectionString: at(database) });
    await client.connect();
    let rows: unknown[] = [];
    for (const text of all) ({ rows } = await client.query(text));
    await client.end();
    return rows;
  };
  const start = async (database: string) => {
    const db = postgres({ connectionString: at(database), keepEvents: true });
    node = new ClusterManager({
      clusterName: 'shop',
      nodeName: 'a',
      transport: memory({ fabric: memoryFabric() }),
      logger: silentLogger,
      discovery: db.discovery,
      consensus: db.consensus,
      leaseMs,
    });
    await node.start();
    const orders = node.entities(order, { store: db.state, shards: 4 });
    const pay = async (cents: number) => {
      // On a busy machine the short lease can end during the write, whose outcome is then unknown.
      await reliable(orders.get('7')).tell.pay(cents);
      const paid = await orders.get('7').ask.look(undefined, { timeoutMs: 20_000 });
      const lock = await node?.lock('till', { timeoutMs: 20_000 });
      await lock?.release();
      return { ...paid, token: lock?.token ?? 0 };
    };
    const read = async (after: number, count: number) => {
      const seen = [];
      for await (const { event, position } of orders.events({ after })) {
        seen.push({ event, position });
        if (seen.length === count) break;
      }
      return seen;
    };
    return { pay, read };
  };
  const stop = async () => {
    await node?.stop();
    node = undefined;
  };

  const byDump = (from: string, to: string) => {
    server.run('pg_dump', '--format=custom', '--file=shop.dump', from);
    return async () => {
      server.run('createdb', '--template=template0', '--encoding=UTF8', to);
      server.run('pg_restore', '--exit-on-error', `--dbname=${to}`, 'shop.dump');
    };
  };
  const byCopy = async (from: string, to: string) => {
    await sql('postgres', ...copyDatabaseSql(from, to));
    return async () => {};
  };

  const restoreAnew = async (name: string, take: typeof byCopy | typeof byDump, isSilent = false) => {
    await sql('postgres', `create database ${name}`);
    let shop = await start(name);
    await shop.pay(5);
    // Read the event now, because an event without a position would be delivered again after the restore.
    await shop.read(0, 1);
    await stop();
    if (isSilent) await sql(name, silence, 'update actor.cluster_head set server = null');
    const restore = await take(name, `${name}_again`);
    shop = await start(name);
    const lost = await shop.pay(10);
    const [, last] = await shop.read(0, 2);
    await stop();

    await restore();
    await sql(`${name}_again`, 'select actor.restored()');
    shop = await start(`${name}_again`);
    const next = await shop.pay(100);
    expect(next.cents).toBe(105);
    expect(next.epoch).toBeGreaterThan(lost.epoch);
    expect(next.token).toBeGreaterThan(lost.token);
    expect(await shop.read(last?.position ?? 0, 1)).toMatchObject([{ event: 100 }]);
  };

  test.skipIf(!hasDump)(
    'after pg_restore, epochs, lock tokens and event positions are higher than before',
    () => restoreAnew('dumped', byDump),
  );

  test("fencing tokens and event positions keep increasing after a restore, even if the server's identity is hidden", () =>
    restoreAnew('served', byCopy, true));

  const restored = 'select actor.restored()';
  /**
   * Waits for the clock to catch up. Each recovery advances indexes by at least 1,000,000, or one second, and
   * only tests restore a log that soon.
   */
  const waitSeconds = (seconds: number) => sql('postgres', `select pg_sleep(${seconds})`);

  describe('a busy cluster', () => {
    beforeAll(async () => {
      await sql('postgres', 'create database busy');
      await (await start('busy')).pay(5);
      await stop();
      await waitSeconds(2);
    });

    test.each<[string, string, string[]]>([
      ['when restored() is called', 'called', [restored]],
      ['when the server has no identity', 'silent', [silence, restored]],
      ['when only the nodes notice the restore', 'noticed', []],
      ['when it has the restored() of schema step 10', 'older', [withEarlierRestore, restored]],
    ])(
      'after each restore, the cluster pauses and then resumes with higher lock tokens and epochs %s',
      async (_, name, statements) => {
        let lost = { token: 0, epoch: 0 };
        for (const copy of [`${name}_1`, `${name}_2`]) {
          await byCopy('busy', copy);
          await sql(copy, ...statements);
          const startedMs = performance.now();
          const shop = await start(copy);
          expect(performance.now() - startedMs).toBeGreaterThan(leaseMs);
          const next = await shop.pay(1);
          await stop();
          expect(next.token).toBeGreaterThan(lost.token);
          expect(next.epoch).toBeGreaterThan(lost.epoch);
          expect(next.token).toBeLessThan(Number.MAX_SAFE_INTEGER);
          // The copy ran for longer than a lease. At 500,000 entries per second, its counters would have
          // reached these values.
          lost = { token: next.token + 500 * leaseMs, epoch: next.epoch + 500 * leaseMs };
        }
      },
    );
  });

  test('event positions keep increasing after an unannounced restore of a backup whose events were never read', async () => {
    await sql('postgres', 'create database unread');
    await (await start('unread')).pay(5);
    await stop();
    await byCopy('unread', 'unread_again');
    const lost = await start('unread');
    await lost.pay(10);
    const [, last] = await lost.read(0, 2);
    await stop();
    const [first] = await (await start('unread_again')).read(0, 1);
    expect(first?.position).toBeGreaterThan(last?.position ?? Infinity);
  });

  test('lock tokens keep increasing when a restored database has its schema dropped and created again', async () => {
    await sql('postgres', 'create database dropped');
    await start('dropped');
    await stop();
    await sql('dropped', restored);
    const lost = await (await start('dropped')).pay(5);
    await stop();
    await waitSeconds(1);
    await sql('dropped', 'drop schema actor cascade');
    expect((await (await start('dropped')).pay(5)).token).toBeGreaterThan(lost.token);
  });

  test('a schema migration does not repeat the recovery from an earlier backup restore', async () => {
    await sql('postgres', 'create database used');
    await start('used');
    await stop();
    await sql('used', restored);
    await (await start('used')).pay(5);
    await stop();
    const floors = () => sql('used', 'select floor from actor.cluster_head');
    const before = await floors();
    await sql('used', withEarlierRestore);
    await start('used');
    expect(await floors()).toEqual(before);
  });
});
