import { silentLogger, systemRuntime } from '@actor/core';
import { realTime, stateStoreSuite } from '@actor/core/testkit';
import { Client } from 'pg';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';

import type { Statement } from '../src/connection/database.ts';
import { postgres } from '../src/index.ts';
import { withoutRows } from './earlier.int.ts';
import { hasPostgres, PostgresServer } from './server.int.ts';
import { sweepWholeTable } from './sweep.int.ts';

const runtime = systemRuntime();
const nothing = new Uint8Array(0);

describe.skipIf(!hasPostgres)('entities in PostgreSQL', () => {
  let server: PostgresServer;
  beforeAll(async () => {
    server = new PostgresServer();
    await server.start();
  });
  afterAll(() => server.remove());

  test('migrating from schema version 1 adds the missing tables and preserves the data', async () => {
    const schema = 'first';
    const open = async () => {
      const db = postgres({ connectionString: server.connectionString, schema, keepEvents: true });
      const store = db.state({ runtime, clusterName: 'test', logger: silentLogger } as never);
      await store.start();
      return store;
    };
    const [value, event] = ['["kept"]', '["happened"]'].map((text) => new TextEncoder().encode(text));
    const before = await open();
    await before.load('cart/7', 1);
    await before.save('cart/7', value ?? nothing, { epoch: 1, version: 1 });
    await before.append('cart/7', event ?? nothing, { epoch: 1, version: 2 });
    await before.stop();
    const client = new Client({ connectionString: server.connectionString });
    await client.connect();
    // Revert everything that later schema steps added.
    await client.query(`${withoutRows('first')};
      drop table first.cluster_head, first.cluster_log, first.cluster_snapshot, first.cluster_member, first.event_head;
      drop function first.server_history, first.number_events;
      drop sequence first.event_recorded;
      alter table first.entity_event drop column position;
      delete from first.schema_step where version > 1`);
    await client.end();

    const after = await open();
    const { value: kept, events } = await after.load('cart/7', 2);
    expect([kept, ...events]).toEqual([value, event]);
    await after.append('cart/7', event ?? nothing, { epoch: 2, version: 3 });
    expect((await after.eventsAfter?.(0, { prefix: 'cart/' }))?.events).toHaveLength(1);
    await after.stop();
  });

  test('a load whose row is gone after a rejected claim reports the epoch 0', async () => {
    const db = postgres({ connectionString: server.connectionString, schema: 'gone' });
    const store = db.state({ runtime, clusterName: 'test', logger: silentLogger } as never);
    await store.start();
    const client = new Client({ connectionString: server.connectionString });
    await client.connect();
    await client.query(`
      create function gone.skip() returns trigger language plpgsql as 'begin return null; end';
      create trigger skip before insert on gone.entity for each row execute function gone.skip()`);
    await client.end();
    const error = await store.load('cart/7', 1).catch((thrown: unknown) => thrown);
    await store.stop();
    expect(error).toMatchObject({ code: 'ACTOR_LEASE_LOST', details: { epoch: 0 } });
  });

  test('a save with a history can be retried, and is rejected unless its first event follows the stored version', async () => {
    const db = postgres({ connectionString: server.connectionString, schema: 'history', keepEvents: true });
    const store = db.state({ runtime, clusterName: 'test', logger: silentLogger } as never);
    await store.start();
    const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
    const history = [bytes('["first"]'), bytes('not JSON')];
    const save = (version: number) =>
      store.save('cart/7', bytes('["both"]'), { epoch: 1, version }, { history });
    await store.load('cart/7', 1);
    await store.append('cart/7', bytes('["before"]'), { epoch: 1, version: 1 });
    for (const version of [2, 3, 5])
      await expect(save(version)).rejects.toMatchObject({ code: 'ACTOR_LEASE_LOST' });
    await save(4);
    await save(4);
    const events = (await store.eventsOf?.('cart/7', 0))?.map(({ version, event }) => [version, event]);
    expect(events).toEqual([
      [1, bytes('["before"]')],
      [2, history[0]],
      [3, history[1]],
    ]);
    expect(await store.load('cart/7', 2)).toMatchObject({ value: bytes('["both"]'), events: [] });
    await expect(save(7)).rejects.toMatchObject({ code: 'ACTOR_LEASE_LOST' });
    await store.stop();
  });

  test("forget() deletes an entity's row, unless the row was written or taken over by another owner in the meantime", async () => {
    const db = postgres({ connectionString: server.connectionString, schema: 'forgotten' });
    const store = db.state({ runtime, clusterName: 'test', logger: silentLogger } as never);
    await store.start();
    for (const key of ['a', 'b', 'c']) await store.load(`cart/${key}`, 1);
    await store.save('cart/b', nothing, { epoch: 1, version: 1 });
    await store.load('cart/c', 2);
    for (const key of ['a', 'b', 'c']) await store.forget?.(`cart/${key}`, 1);
    const client = new Client({ connectionString: server.connectionString });
    await client.connect();
    const { rows } = await client.query('select key, owner::int from forgotten.entity order by key');
    expect(rows).toEqual([
      { key: 'cart/b', owner: 1 },
      { key: null, owner: 2 },
    ]);
    await client.end();
    await store.stop();
  });

  test('an empty row is deleted after 30 days, and its owner must then reload the entity', async () => {
    const db = postgres({ connectionString: server.connectionString });
    const store = db.state({ runtime, clusterName: 'test', logger: silentLogger } as never);
    await store.start();
    const client = new Client({ connectionString: server.connectionString });
    await client.connect();
    const [fence, value] = [{ epoch: 1, version: 1 }, new TextEncoder().encode('["kept"]')];
    for (const key of ['full', 'empty', 'deleted', 'late']) await store.load(key, 1);
    await store.save('full', value, fence);
    await store.delete('deleted', fence);
    await client.query(`update actor.entity set changed_at = now() - interval '31 days'`);
    await store.load('late', 1);

    const query = (_: string, { text, values }: Statement) => client.query(text, [...(values ?? [])]);
    await sweepWholeTable({ query }, 'actor');
    const { rows: left } = await client.query('select key from actor.entity order by key');
    expect(left).toEqual([{ key: 'full' }, { key: 'late' }]);
    await expect(store.save('empty', value, fence)).rejects.toMatchObject({ code: 'ACTOR_LEASE_LOST' });
    await store.load('empty', 1);
    await store.save('empty', value, fence);
    await client.end();
    await store.stop();
  });

  /** Returns the grants that an administrator gives to a role that doesn't own the tables. */
  const rightsIn = (schema: string) => `
    grant usage on schema ${schema} to clerk;
    grant select, insert, update, delete on all tables in schema ${schema} to clerk;
    grant usage on all sequences in schema ${schema} to clerk;`;

  describe.each([
    { who: 'the schema owner', database: 'postgres', user: 'shop' },
    {
      who: 'a role without CREATE privileges, in a database with serializable isolation',
      database: 'strict',
      user: 'clerk',
    },
  ])('state store conformance for $who', ({ database, user }) => {
    let made = 0;
    const at = (name: string, role: string) =>
      server.connectionString.replace('/postgres?', `/${name}?`).replace(/user=.*/, `user=${role}`);
    const ask = async (what: readonly string[], connectionString = at(database, 'shop')) => {
      const client = new Client({ connectionString });
      await client.connect();
      for (const text of what) await client.query(text);
      await client.end();
    };
    beforeAll(async () => {
      if (user === 'shop') return;
      const isolation = `alter database ${database} set default_transaction_isolation = 'serializable'`;
      const all = [`create role ${user} login`, `create database ${database}`, isolation];
      await ask(all, at('postgres', 'shop'));
    });
    const cases = stateStoreSuite(async () => {
      const schema = `suite ${(made += 1)}`;
      const context = { runtime, clusterName: 'test', logger: silentLogger } as never;
      const make = (role = user) =>
        postgres({ connectionString: at(database, role), schema, valueMaxBytes: 100_000 }).state(context);
      if (user !== 'shop') {
        const maker = make('shop');
        await maker.start();
        await maker.stop();
        await ask([rightsIn(`"${schema}"`)]);
      }
      return { ...realTime(runtime), make: () => make(), close: async () => {} };
    }).filter(({ requires }) => requires !== 'bounded');
    for (const c of cases) test(c.name, () => c.run());
  });
});
