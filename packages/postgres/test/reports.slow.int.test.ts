// Tests that the SQL for reports reads every entity's current state, or fails.

import { ClusterManager } from '@actor/cluster';
import { ask, durable, type Migrations, protocol, silentLogger, systemRuntime } from '@actor/core';
import { withVersion } from '@actor/core/plugin';
import { memory, memoryFabric } from '@actor/transport-memory';
import { Pool } from 'pg';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';

import { postgres } from '../src/index.ts';
import { fixtures, OldDatabase } from './old-database.int.ts';
import { hasPostgres, PostgresServer } from './server.int.ts';

const bytesOf = (text: string): Uint8Array => new TextEncoder().encode(text);
const Wallet = protocol('wallet', { set: ask<object>(), get: ask<void, object>() });
const walletOf = (migrate: Migrations = {}) =>
  durable(Wallet, {
    state: () => ({ cents: 0, name: '' }),
    migrate,
    on: { set: ({ state }, fields) => void Object.assign(state, fields), get: ({ state }) => ({ ...state }) },
  });
const ledger = durable(protocol('ledger', { credit: ask<number>() }), {
  state: () => ({ cents: 0 }),
  apply: (state, cents: number) => void (state.cents += cents),
  on: { credit: (ctx, cents) => ctx.record(cents) },
});

describe.skipIf(!hasPostgres)('reports', () => {
  let server: PostgresServer;
  let pool: Pool;
  beforeAll(async () => {
    server = new PostgresServer();
    await server.start();
    pool = new Pool({ connectionString: server.connectionString });
  });
  afterAll(async () => {
    await pool.end();
    await server.remove();
  });

  const sql = async (text: string) => (await pool.query({ text, rowMode: 'array' })).rows;
  const start = async (schema: string, hasConsensus = false) => {
    const db = postgres({ connectionString: server.connectionString, schema });
    const cluster = new ClusterManager({
      clusterName: 'shop',
      nodeName: 'a',
      transport: memory({ fabric: memoryFabric() }),
      logger: silentLogger,
      ...(hasConsensus && { discovery: db.discovery, consensus: db.consensus }),
    });
    onTestFinished(() => cluster.stop());
    await cluster.start();
    return {
      cluster,
      options: { store: db.state, shards: 1, ...(!hasConsensus && ({ exclusive: false } as const)) },
    };
  };
  /** Stores the values as they are. */
  const store = async (schema: string, values: Readonly<Record<string, Uint8Array>>) => {
    const context = { runtime: systemRuntime(), clusterName: 'shop', logger: silentLogger };
    await using state = postgres({ pool, schema }).state(context as never);
    await state.start();
    for (const [key, value] of Object.entries(values)) {
      await state.load(key, 1);
      await state.save(key, value, { epoch: 1, version: 1 });
    }
  };

  const names = [
    'Zoë 😀'.slice(0, 5),
    'a \0\0 b',
    '\\\0',
    String.raw`C:\u0000`,
    '5 € 😀',
    `${'x'.repeat(200_000)}\0`,
  ];
  const readableNames = names.map((name) => [name.toWellFormed().replaceAll('\0', '\ufffd')]);

  test.each([
    ['version 8', 'eight', false],
    ['version 9', 'nine', true],
  ])('in a cluster of %s, a character that PostgreSQL lacks hides no state', async (_, schema, isNew) => {
    const before = await start(schema, isNew);
    const written = before.cluster.entities(walletOf(), before.options);
    for (const [id, name] of names.entries()) await written.get(`${id}`).ask.set({ cents: 5, name });
    expect(await sql(`select state->>'name' from ${schema}.states('wallet') order by id`)).toEqual(
      readableNames,
    );
    // The previous release loads the column `state` if it is set, so a copy there must wait for the upgrade.
    const inTable = await sql(
      `select state->0->>'name' from ${schema}.entity where key ~ '^wallet/' order by key`,
    );
    expect(inTable).toEqual(isNew ? readableNames : [[null], [null], [null], [names[3]], [names[4]], [null]]);
    await before.cluster.stop();
    const { cluster, options } = await start(schema, isNew);
    const wallets = cluster.entities(walletOf(), options);
    for (const [id, name] of names.entries())
      expect(await wallets.get(`${id}`).ask.get()).toEqual({ cents: 5, name });
  });

  test('a state with later events is an error, and its index is the remedy', async () => {
    const before = await start('events');
    await before.cluster.entities(walletOf(), before.options).get('ada').ask.set({ cents: 1 });
    const ada = before.cluster.entities(ledger, before.options).get('ada');
    for (const cents of [5, 5, 5]) await ada.ask.credit(cents);
    await expect(sql(`select state->>'cents' from events.states('ledger')`)).rejects.toThrow(
      /"ledger\/ada" includes events.*entity_index/,
    );
    expect(await sql(`select id from events.states('ledger')`)).toEqual([['ada']]);
    expect(await sql(`select id from events.states('wallet') where state->>'cents' = '1'`)).toEqual([
      ['ada'],
    ]);
    const indexed = `select fields->>'cents' from events.entity_index where kind = 'ledger'`;
    await expect(sql(indexed)).rejects.toThrow('"ledger/ada" has no indexed fields');
    await before.cluster.stop();

    const { cluster, options } = await start('events');
    const index = { fields: ({ cents }: { cents: number }) => ({ cents }), lists: [['cents']] } as const;
    const ledgers = cluster.entities(ledger, { ...options, index });
    await expect.poll(() => sql(indexed), { timeout: 30_000 }).toEqual([['15']]);
    await ledgers.get('ada').ask.credit(1);
    expect(await sql(indexed)).toEqual([['16']]);
  });

  test('a state is read only in a version that the query names, or that later steps have only added to', async () => {
    const additive = { 1: { additive: true } } as const;
    const versions: Migrations[] = [{}, additive, { ...additive, 2: { state: (old: object) => old } }];
    for (const [at, migrate] of versions.entries()) {
      const { cluster, options } = await start('versions');
      const wallets = cluster.entities(walletOf(migrate), options);
      for (const name of ['', '\0'])
        await wallets.get(`v${at + 1}${name && 'odd'}`).ask.set({ cents: 1, name });
      await cluster.stop();
    }
    const read = (listed: string, where = 'true') =>
      sql(`select string_agg(version::text, '' order by id), sum((state->>'cents')::int)::int
        from versions.states('wallet'${listed}) where ${where}`);
    expect(await read('', `id < 'v3'`)).toEqual([['1111', 4]]);
    expect(await read(', 1, 3')).toEqual([['111133', 6]]);
    expect(await read(', 1, 2, 3')).toEqual([['112233', 6]]);
    for (const id of ['v3', 'v3odd'])
      await expect(read('', `id = '${id}'`)).rejects.toThrow(
        `"wallet/${id}" has version 3, but the query reads only {1}`,
      );
    await expect(read(', 2, 3')).rejects.toThrow(/"wallet\/v1(odd)?" has version 1/);
  });

  test('content that is not JSON is an error, which a condition on the id avoids', async () => {
    await store('sealed', {
      'wallet/ada': bytesOf('[{"cents":5}]'),
      'wallet/bob': Uint8Array.of(0xff, 1, 2),
      'wallet/eve': bytesOf('[sealed]'),
      'wallet/zoe': withVersion({ version: 2, bytes: Uint8Array.of(1) }),
      'wallets/ada': bytesOf('[{"cents":50}]'),
    });
    const from = `select id from sealed.states('wallet', 1, 2) where state->>'cents' = '5'`;
    for (const id of ['bob', 'eve', 'zoe'])
      await expect(sql(`${from} and id = '${id}'`)).rejects.toThrow(`"wallet/${id}" is not stored as JSON`);
    expect(await sql(`${from} and id not in ('bob', 'eve', 'zoe')`)).toEqual([['ada']]);
  });

  test('the state of a run is an error in both of its forms, and an entity may have an array', async () => {
    await store('runs', {
      'workflow-pages-job:shards': bytesOf('[4]'),
      'job/old': bytesOf('[{"summary":{"state":"done"}}]'),
      'job/new': bytesOf('[[24,86400000,11]]'),
      'scores/ada': bytesOf('[[24,86400000,11]]'),
    });
    for (const id of ['old', 'new'])
      await expect(
        sql(`select state->>'summary' from runs.states('job') where id = '${id}'`),
      ).rejects.toThrow(new RegExp(`"job/${id}" is a workflow run.*entity_index`));
    expect(await sql(`select count(*)::int from runs.states('job')`)).toEqual([[2]]);
    expect(await sql(`select state->>0 from runs.states('scores')`)).toEqual([['24']]);
  });

  test('deleted entities are left out, and the rows of earlier releases are read', async () => {
    const tombstone = '[{"$undefined":true},"$deleted","key \\u0000"]';
    await store('old', {
      'wallet/ada': bytesOf('[{"cents":5}]'),
      'wallet/bob': bytesOf('[{"cents":7},"$deleted"]'),
      'wallet/gone': bytesOf('[{"$undefined":true},"$deleted"]'),
      'wallet/odd': bytesOf(tombstone),
      'wallet/later': withVersion({ version: 2, bytes: bytesOf(tombstone) }),
    });
    await sql(`update old.entity set state = '[{"cents":5,"name":"\\ud83d"}]' where key = 'wallet/ada'`);
    const from = `select id, state->>'cents' from old.states('wallet')`;
    expect(await sql(`${from} order by id`)).toEqual([
      ['ada', '5'],
      ['bob', '7'],
    ]);
    await sql(`update old.entity set key = null, mark = 0 where key = 'wallet/bob'`);
    await expect(sql(from)).rejects.toThrow('stored a state without its id');
    expect(await sql(`${from} where id is not null`)).toEqual([['ada', '5']]);
  });

  test('a role that may only read the table can run a report, also where functions are private', async () => {
    await sql('alter default privileges revoke execute on functions from public');
    await store('My "schema" 100%', { 'wallet/ada': bytesOf('[{"name":"\\u0000"}]') });
    await sql('alter default privileges grant execute on functions to public');
    const schema = '"My ""schema"" 100%"';
    const client = await pool.connect();
    onTestFinished(async () => void (await client.query('rollback').finally(() => client.release())));
    await client.query(`begin; create role analyst; grant usage on schema ${schema} to analyst;
      grant select on ${schema}.entity to analyst; set local role analyst`);
    const { rows } = await client.query(`select state->>'name' as name from ${schema}.states('wallet')`);
    expect(rows).toEqual([{ name: '\ufffd' }]);
  });

  test.each([3, 10, 22] as const)(
    'each entity of a database of schema %i is read, or named in an error',
    async (version) => {
      const database = await OldDatabase.restore(server, fixtures[version]);
      await database.convert();
      const listed = await database.sql('select kind, id from actor.entity_index');
      const results = new Set<string>();
      for (const { kind, id } of listed) {
        const text = `select state from actor.states('${kind}', 1, 2, 3) where id = $id$${id}$id$`;
        await database.sql(text).then(
          (rows) => results.add(`${rows.filter(({ state }) => state !== null).length} state`),
          ({ message }: Error) => results.add(message.replace(`${kind}/${id}`, 'KEY').split(',')[0] ?? ''),
        );
      }
      expect(results).toEqual(new Set(['1 state', 'The state of "KEY" includes events']));
    },
  );
});
