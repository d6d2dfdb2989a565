import { Buffer } from 'node:buffer';

import { silentLogger, systemRuntime } from '@actor/core';
import { Pool } from 'pg';
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test } from 'vitest';

import { postgres } from '../src/index.ts';
import { isBouncerWanted } from './bouncer.int.ts';
import { EarlierReleaseStore, withoutQueue } from './earlier.int.ts';
import { commitWith } from './entity-transaction.int.ts';
import {
  allItems,
  bytes,
  changesOf,
  idsOf,
  messageAndItem,
  messageTo,
  page,
  save,
  type Store,
} from './queue.int.ts';
import { hasPostgres, PostgresServer } from './server.int.ts';

const runtime = systemRuntime();

describe.skipIf(!hasPostgres)('the queue and the items in PostgreSQL', () => {
  let server: PostgresServer;
  let pool: Pool;
  const stores: Store[] = [];
  beforeAll(async () => {
    server = new PostgresServer();
    await server.start('autovacuum=off');
    pool = new Pool({ connectionString: server.connectionString });
    pool.setMaxListeners(0);
  });
  afterEach(() => Promise.all(stores.splice(0).map((store) => store.stop())));
  afterAll(async () => {
    await pool.end();
    await server.remove();
  });

  const sql = async (text: string) => (await pool.query(text)).rows;
  const connect = async () => {
    const client = await pool.connect();
    onTestFinished(() => client.release(true));
    return client;
  };
  const open = async (
    schema: string,
    { clusterName = 'test', db = postgres({ pool, schema }), logger = silentLogger } = {},
  ): Promise<Store> => {
    const store = db.state({ runtime, clusterName, logger } as never) as Store;
    stores.push(store);
    await store.start();
    return store;
  };
  /** Returns a database on a single connection, and the statements that are sent on it. */
  const watched = async (schema: string) => {
    const [client, statements] = [await connect(), [] as string[]];
    // Behind PgBouncer, a role would outlive the client.
    onTestFinished(async () => void (await client.query('rollback; reset role')));
    let previous: Promise<unknown> = Promise.resolve();
    // The status omits the transactions in which a test measures the store's statements.
    let status = 'I';
    const query = (text: string, values: unknown[]) => {
      statements.push(text);
      if (text.startsWith('begin')) status = 'T';
      if (text === 'commit' || text === 'rollback') status = 'I';
      const result = previous.then(() => client.query(text, values));
      previous = result.catch(() => {});
      return result;
    };
    const connection = {
      readyForQuery: true,
      getTransactionStatus: () => status,
      query,
      on() {},
      off() {},
      release() {},
    };
    return { client, statements, db: postgres({ pool: { connect: async () => connection }, schema }) };
  };
  /** Creates a schema without the queue, in which the cluster `test` has saved an entity. */
  const earlier = async (schema: string): Promise<void> => {
    await save(await open(schema), 'k/old');
    await sql(withoutQueue(schema));
  };

  test('clusters that share a schema see only their own messages and items', async () => {
    const [a, b] = [await open('shared', { clusterName: 'a' }), await open('shared', { clusterName: 'b' })];
    await save(a, 'k/1', messageAndItem('of-a'));
    await save(b, 'k/1', messageAndItem('of-b'));
    const consume = await a.queue.read('k/to', page);
    await save(b, 'k/to', changesOf({ consume }));
    await b.queue.update(
      'k/to',
      consume.map((one) => ({ ...one, kind: 'delete' })),
    );
    expect([await idsOf(a), await idsOf(b)]).toEqual([['of-a'], ['of-b']]);
    expect(await a.queue.heads('', 9)).toMatchObject([{ id: 'of-a', count: 1 }]);
    expect(await b.items.clear(allItems, 9)).toBe(true);
    expect([await a.items.get([bytes('item')]), await b.items.get([bytes('item')])]).toEqual([
      [bytes('of-a')],
      [undefined],
    ]);
  });

  test('a batch of saves stores the messages and collection items of only the saves that succeed', async () => {
    const { db, statements } = await watched('batch');
    const store = await open('batch', { db });
    const ids = Array.from({ length: 20 }, (_, at) => `n${at}`);
    const inboxes = ids.map((id) => messageTo(`k/${id}`, id));
    await save(store, 'k/first', changesOf({ send: inboxes }));
    await Promise.all(ids.map((id, at) => store.load(`k/${id}`, at % 2 === 0 ? 1 : 2)));
    statements.length = 0;
    const pages = await Promise.all(ids.map((id) => store.queue.read(`k/${id}`, page)));
    await Promise.allSettled(
      ids.map((id, at) => {
        const items = [{ name: bytes(id), value: bytes(id) }];
        const changes = { send: [messageTo('k/to', id)], consume: pages[at] ?? [], items };
        return store.save(`k/${id}`, bytes('[1]'), { epoch: 1, version: 1 }, { changes, events: 0 });
      }),
    );
    expect(statements.filter((text) => text.includes('_messages')).length).toBeLessThanOrEqual(6);
    const accepted = ids.filter((_, at) => at % 2 === 0).toSorted();
    expect((await idsOf(store)).toSorted()).toEqual(accepted);
    const { items } = await store.items.range(allItems, page);
    expect(items.map(({ name }) => Buffer.from(name).toString())).toEqual(accepted);
    const counts = await Promise.all(ids.map((id) => store.queue.count(`k/${id}`)));
    expect(counts).toEqual(ids.map((_, at) => at % 2));
  });

  test("concurrent reads of large queued messages each return the right receiver's messages", async () => {
    const store = await open('large');
    const receivers = Array.from({ length: 9 }, (_, at) => `k/${at}`);
    const content = new Uint8Array(1_100_000);
    const send = receivers.flatMap((to, at) => [messageTo(to, `a${at}`, content), messageTo(to, `b${at}`)]);
    await save(store, 'k/sender', changesOf({ send }));
    const pages = await Promise.all(receivers.map((receiver) => idsOf(store, receiver)));
    expect(pages).toEqual(receivers.map((_, at) => [`a${at}`]));
  });

  test('reading and consuming from a long queue scans a bounded number of rows, even with stale planner statistics', async () => {
    const { db, client } = await watched('long');
    const store = await open('long', { db });
    await sql('analyze long.entity_message');
    await Promise.all([store.queue.heads('', 9), idsOf(store)]);
    await save(store, 'k/to');
    await save(store, 'k/1', changesOf({ send: [messageTo('k/to', 'first')] }));
    await sql(`insert into long.entity_message (cluster, receiver_hash, id, receiver, sender, sent_ms, content)
      select cluster, receiver_hash, 'n' || n, receiver, sender, sent_ms, content from long.entity_message, generate_series(1, 30000) as n`);
    const rowsRead = async () => {
      const { rows } =
        await client.query(`select pg_stat_get_xact_tuples_returned('long.entity_message'::regclass)
        + pg_stat_get_xact_tuples_returned('long.entity_message_pkey'::regclass) as count`);
      return Number(rows[0].count);
    };
    await client.query('begin');
    const before = await rowsRead();
    expect(await store.queue.heads('', 9)).toMatchObject([{ id: 'first', count: 10_000 }]);
    expect(await idsOf(store)).toHaveLength(100);
    const afterReads = await rowsRead();
    expect(afterReads - before).toBeLessThan(10_200);
    expect(await Promise.all([idsOf(store, 'k/a'), idsOf(store, 'k/b'), idsOf(store)])).toMatchObject([
      [],
      [],
      { length: 100 },
    ]);
    await save(store, 'k/to', changesOf({ consume: [{ sequence: 30_001, id: 'n30000' }] }));
    expect((await rowsRead()) - afterReads).toBeLessThan(110);
    expect((await client.query('select from long.entity_message')).rowCount).toBe(30_000);
    await client.query('commit');
  });

  test('a read visits no backlog of a skipped sender, and a scan stops counting at countMax', async () => {
    const { db, client } = await watched('skip');
    const store = await open('skip', { db });
    await sql('analyze skip.entity_message');
    const from = (sender: string, id: string) => ({ ...messageTo('k/to', id), sender });
    const read = async (...exceptSenders: string[]) =>
      (await store.queue.read('k/to', { ...page, exceptSenders })).map(({ id }) => id);
    await save(store, 'k/1', changesOf({ send: [from('k/stuck', 's'), from('k/z', 'z1')] }));
    await sql(`insert into skip.entity_message (cluster, receiver_hash, id, receiver, sender, sent_ms, content)
      select cluster, receiver_hash, 'n' || n, receiver, sender, sent_ms, content from skip.entity_message, generate_series(1, 5000) as n where id = 's'`);
    await save(store, 'k/1', changesOf({ send: [from('k/a', 'a1'), from('k/z', 'z2')] }));
    const entriesReadBy = async (call: () => Promise<unknown>, result: unknown[]) => {
      const text = `select sum(pg_stat_get_xact_tuples_returned(oid))::int as count from pg_class
        where relnamespace = 'skip'::regnamespace and relname like 'entity_message%'`;
      const before = (await client.query(text)).rows[0].count;
      expect(await call()).toMatchObject(result);
      return (await client.query(text)).rows[0].count - before;
    };
    await client.query('begin');
    expect(await entriesReadBy(() => read('k/stuck'), ['z1', 'a1', 'z2'])).toBeLessThan(20);
    expect(await entriesReadBy(() => read('k/z'), ['s', ...Array(99).fill(expect.any(String))])).toBeLessThan(
      220,
    );
    const head = { id: 's', count: 10, newestSequence: 5_004 };
    expect(await entriesReadBy(() => store.queue.heads('', 9, { countMax: 10 }), [head])).toBeLessThan(20);
    const last = { kind: 'delete', sequence: 5_004, id: 'z2' } as const;
    expect(
      await entriesReadBy(async () => [await store.queue.update('k/to', [last])], [undefined]),
    ).toBeLessThan(5);
    await client.query('commit');

    const crowd = Array.from({ length: 150 }, (_, at) => from(`k/${150 - at}`, `c${at}`));
    await save(store, 'k/1', changesOf({ send: crowd }));
    expect(await read('k/stuck', 'k/a', 'k/z')).toEqual(crowd.slice(0, 100).map(({ id }) => id));
  });

  test('a read that skips a sender finds a message whose lower sequence number commits late', async () => {
    const store = await open('racing');
    await save(store, 'k/1', changesOf({ send: [messageTo('k/to', 'stuck1')] }));
    const client = await connect();
    await client.query(`begin; insert into racing.entity_message (cluster, receiver_hash, id, receiver, sender, sent_ms, content)
      select cluster, receiver_hash, 'late', receiver, 'k/other', sent_ms, content from racing.entity_message`);
    await save(store, 'k/1', changesOf({ send: [messageTo('k/to', 'stuck2')] }));
    const read = () => store.queue.read('k/to', { ...page, exceptSenders: ['k/sender'] });
    expect(await read()).toEqual([]);
    await client.query('commit');
    expect(await read()).toMatchObject([{ id: 'late' }]);
  });

  test('a single save sends and consumes one message only if it is accepted', async () => {
    const { db, statements } = await watched('single');
    const store = await open('single', { db });
    const receiver = 'k/\\x41\0é';
    // An entity's first save also stores its key, and so uses the statement for batches.
    for (const key of ['k/1', receiver]) await save(store, key);
    await save(store, 'k/1', changesOf({ send: [messageTo(receiver, 'a')] }));
    const consume = await store.queue.read(receiver, page);
    expect(consume).toMatchObject([messageTo(receiver, 'a')]);
    const changes = changesOf({ consume, send: [messageTo('k/to', 'reply')] });
    const queued = async () => [await idsOf(store, receiver), await idsOf(store)];

    await store.load(receiver, 2);
    const saveAs = (epoch: number) =>
      store.save(receiver, bytes('[2]'), { epoch, version: 2 }, { changes, events: 0 });
    await expect(saveAs(1)).rejects.toMatchObject({ outcome: 'none' });
    expect(await queued()).toEqual([['a'], []]);
    await saveAs(2);
    expect(await queued()).toEqual([[], ['reply']]);
    for (const name of ['read_receiver', 'consume_message('])
      expect(statements.some((text) => text.includes(name))).toBe(true);
  });

  test('db.onCommit commits the messages and items with the transaction, or not at all', async () => {
    const db = postgres({ pool, schema: 'within' });
    const store = await open('within', { db });
    await sql('create table within.invoice (number integer unique deferrable initially deferred)');
    await store.load('k/1', 1);
    const saving = (id: string) => async (tx: unknown) =>
      store.saveWithin?.(tx, 'k/1', bytes('[1]'), { epoch: 1, version: 1 }, { changes: messageAndItem(id) });
    await expect(
      commitWith(db, saving('lost'), (tx) => tx.query('insert into within.invoice values (1), (1)')),
    ).rejects.toThrow('duplicate key');
    expect([await idsOf(store), await store.items.get([bytes('item')])]).toEqual([[], [undefined]]);
    await commitWith(db, saving('kept'), (tx) => tx.query('insert into within.invoice values (1)'));
    expect([await idsOf(store), await store.items.get([bytes('item')])]).toEqual([['kept'], [bytes('kept')]]);
  });

  test("a start enables the queue and locks out nodes without one, but only for the store's own cluster", async () => {
    await earlier('mixed');
    const [old, neighbour] = [
      new EarlierReleaseStore(pool, 'mixed'),
      new EarlierReleaseStore(pool, 'mixed', 'other'),
    ];
    await neighbour.write('k/1', ['save']);
    await open('mixed', { clusterName: 'new' });
    await old.write('k/1', ['save']);
    const store = await open('mixed');
    await save(store, 'k/1', messageAndItem('late'));
    expect(await idsOf(store)).toEqual(['late']);
    for (const key of ['k/1', 'k/2']) await expect(old.load(key)).rejects.toThrow('Upgrade this node');
    await neighbour.write('k/1', ['save']);
    expect(await sql(`select is_upgraded from mixed.entity_cluster where cluster = 'other'`)).toEqual([
      { is_upgraded: false },
    ]);
  });

  // PgBouncer would give this test's other clients the server connection that has the role.
  test.skipIf(isBouncerWanted)(
    'a database role that cannot migrate the schema can use the queue once another role has migrated it',
    async () => {
      await earlier('guarded');
      await sql(`create role guest; grant usage on schema guarded to guest;
      grant select, insert, update, delete on all tables in schema guarded to guest`);
      const { db, client, statements } = await watched('guarded');
      await client.query('set role guest');
      await sql('alter default privileges revoke execute on functions from public');
      await open('guarded', { clusterName: 'other' });
      await sql('alter default privileges grant execute on functions to public');
      const store = await open('guarded', { db });
      await save(store, 'k/1', messageAndItem('late'));
      statements.length = 0;
      expect([await store.queue.heads('', 9), statements.length]).toMatchObject([[{ id: 'late' }], 1]);
    },
  );
});
