import { protocol, silentLogger, systemRuntime, tell } from '@actor/core';
import { TaggedJson } from '@actor/core/plugin';
import { Pool } from 'pg';
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';

import { postgres } from '../src/index.ts';
import { withoutFlags, withoutQueue } from './earlier.int.ts';
import { Counter, Mail, page, type Store } from './queue.int.ts';
import { hasPostgres, PostgresServer } from './server.int.ts';

const runtime = systemRuntime();

describe.skipIf(!hasPostgres)('db.outbox', () => {
  let server: PostgresServer;
  let pool: Pool;
  const stores: Store[] = [];
  beforeAll(async () => {
    server = new PostgresServer();
    await server.start();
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
  const open = async (schema: string, { clusterName = 'test' } = {}): Promise<Store> => {
    const store = postgres({ pool, schema }).state({
      runtime,
      clusterName,
      logger: silentLogger,
    } as never) as Store;
    stores.push(store);
    await store.start();
    return store;
  };

  test('messages are queued in order when the transaction commits, while no node runs', async () => {
    await (await open('app')).stop();
    const [db, client] = [postgres({ schema: 'app' }), await connect()];
    await client.query(`create role web; grant usage on schema app to web;
        grant select on app.entity_cluster, app.queue_cluster to web; grant insert on app.entity_message to web`);
    await client.query('begin; set local role web');
    await db.outbox(client, Mail, 'bob\0').tell.paid(1);
    await client.query('rollback; begin; set local role web');
    const headers = { tenant: "o'hara" };
    await db.outbox(client, Mail, 'bob\0', { headers }).start({ at: new Date(7) });
    await db.outbox(client, Mail, 'bob\0').tell.paid(5);
    await db.outbox(client, Mail, 'bob\0').tell.cancel();
    expect(await sql('select from app.entity_message')).toEqual([]);
    await client.query('commit');

    const { queue } = await open('app');
    const messages = await queue.read('mail/bob\0', page);
    expect(messages.map(({ content }) => new TaggedJson().decode(content))).toEqual([
      { name: 'run', payload: { at: new Date(7) }, headers },
      { name: 'paid', payload: 5 },
      { name: 'cancel' },
    ]);
    expect(messages[0]).toMatchObject({ sender: '$sql', id: expect.stringMatching(/^[\w-]{1,32}$/) });
    expect(Math.abs(Number(messages[0]?.sentMs) - Date.now())).toBeLessThan(60_000);
    expect(await queue.heads('', 9)).toMatchObject([{ receiver: 'mail/bob\0', count: 3 }]);
  });

  test('a pool, and any client outside a transaction, is rejected and queues nothing', async () => {
    await (await open('outside')).stop();
    const [db, client] = [postgres({ schema: 'outside' }), await connect()];
    const invalid = { code: 'ACTOR_CONFIG_INVALID', details: { path: 'client' }, outcome: 'none' };
    // @ts-expect-error A pool runs no transaction.
    expect(() => db.outbox(pool, Mail, 'bob')).toThrow(/is a pool.*UPGRADING/);
    const query = (text: string, values: unknown[]) => pool.query(text, values);
    for (const outside of [client, { query }])
      await expect(db.outbox(outside, Mail, 'bob').tell.paid(1)).rejects.toMatchObject(invalid);
    await client.query('begin; create table outside.note (); commit');
    await expect(db.outbox(client, Mail, 'bob').tell.paid(1)).rejects.toMatchObject(invalid);
    expect(await sql('select from outside.entity_message')).toEqual([]);
  });

  test('a message that outlasts its transaction does not join the next one', async () => {
    await (await open('next')).stop();
    const client = await connect();
    const query = async (text: string, values: unknown[]) => {
      const result = await client.query(text, values);
      await client.query('rollback');
      await client.query('begin; select pg_current_xact_id()');
      return result;
    };
    await client.query('begin');
    const sending = postgres({ schema: 'next' }).outbox({ query }, Mail, 'bob').tell.paid(1);
    await expect(sending).rejects.toThrow('is not inside a transaction');
    await client.query('rollback');
  });

  test('concurrent messages keep their order, and cost one statement each once the transaction has written', async () => {
    const { queue } = await open('once');
    const client = await connect();
    let previous = client.query('begin');
    const query = vi.fn(
      (text: string, values: unknown[]) => (previous = previous.then(() => client.query(text, values))),
    );
    const { tell: mail } = postgres({ schema: 'once' }).outbox({ query }, Mail, 'bob');
    await Promise.all([mail.paid(1), mail.paid(2), mail.paid(3)]);
    query.mockClear();
    await mail.paid(4);
    await client.query('commit');
    expect(query).toHaveBeenCalledOnce();
    const sent = (await queue.read('mail/bob', page)).map(({ content }) => new TaggedJson().decode(content));
    expect(sent).toMatchObject([1, 2, 3, 4].map((payload) => ({ payload })));
  });

  test('a start is queued with its user', async () => {
    const query = vi.fn((_: string, __: unknown[]) =>
      Promise.resolve({ rows: [{ enabled: true, inside: true }] }),
    );
    await postgres({})
      .outbox({ query }, Mail, 'bob')
      .start({ at: new Date(7) }, { subject: 'ann' });
    expect(JSON.parse(String(query.mock.lastCall?.[1].at(-1)))).toMatchObject({
      name: 'run@2',
      startOptions: { subject: 'ann' },
    });
  });

  test('a message is queued with its version', async () => {
    const NewMail = protocol('mail', { paid: tell({ version: 2, migrate: (sum: number) => ({ sum }) }) });
    const query = vi.fn((_: string, __: unknown[]) =>
      Promise.resolve({ rows: [{ enabled: true, inside: true }] }),
    );
    await postgres({}).outbox({ query }, NewMail, 'bob').tell.paid({ sum: 5 });
    expect(String(query.mock.lastCall?.[1].at(-1))).toBe('{"name":"paid@2","payload":{"sum":5}}');
  });

  test('an invalid argument or payload is rejected before any statement is sent', async () => {
    const [db, client] = [postgres({ valueMaxBytes: 100 }), { query: vi.fn() }];
    const { tell: mail } = db.outbox(client, Mail, 'bob');
    await expect(mail.paid(0)).rejects.toMatchObject({ code: 'ACTOR_PAYLOAD_INVALID' });
    await expect(mail.note(() => {})).rejects.toMatchObject({ code: 'ACTOR_NOT_SERIALIZABLE' });
    await expect(mail.note('x'.repeat(100))).rejects.toMatchObject({ code: 'ACTOR_STORAGE_FULL' });
    // @ts-expect-error The payload must be a number.
    await expect(mail.paid('none')).rejects.toThrow('too low');
    for (const id of ['\ud83d', 'x'.repeat(1_025)]) expect(() => db.outbox(client, Mail, id)).toThrow(/^id/);
    // @ts-expect-error Header values must be strings.
    expect(() => db.outbox(client, Mail, 'bob', { headers: { n: 1 } })).toThrow(/^headers/);
    const counter = db.outbox(client, Counter, '');
    // @ts-expect-error An ask can't be queued, and only a workflow can be started.
    expect([counter.tell.total, counter.start]).toEqual([undefined, undefined]);
    expect(client.query).not.toHaveBeenCalled();
  });

  test('db.outbox rejects a message unless it can identify one cluster with an enabled queue', async () => {
    const client = await connect();
    const send = async (clusterName?: string) => {
      await client.query('begin');
      const outbox = postgres({ schema: 'late' }).outbox(client, Counter, '1', { clusterName });
      try {
        await outbox.tell.add(1);
      } finally {
        await client.query('commit');
      }
    };
    await expect(send()).rejects.toThrow('has no message queue');
    await (await open('late')).stop();
    await sql(withoutQueue('late'));
    await expect(send()).rejects.toThrow('has no message queue');
    const old = await open('late');
    await sql(withoutFlags('late'));
    await expect(send()).rejects.toMatchObject({ code: 'ACTOR_PROTOCOL_MISMATCH', outcome: 'none' });
    await expect(send('new')).rejects.toThrow('no cluster named "new"');
    const fresh = await open('late', { clusterName: 'new' });
    await expect(send()).rejects.toThrow('several clusters');
    await send('new');
    expect([await old.queue.count('counter/1'), await fresh.queue.count('counter/1')]).toEqual([0, 1]);
  });
});
