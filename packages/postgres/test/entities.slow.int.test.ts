import { ClusterManager, type EntityEvent } from '@actor/cluster';
import { ask, durable, protocol, silentLogger } from '@actor/core';
import { runAsUndo } from '@actor/core/internal';
import { memory, memoryFabric } from '@actor/transport-memory';
import { Client } from 'pg';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';

import { postgres, type Postgres, type PostgresOptions } from '../src/index.ts';
import { hasPostgres, PostgresServer } from './server.int.ts';

interface Line {
  readonly sku: string;
  readonly at: Date;
}

const Cart = protocol('cart', {
  add: ask<string, number>(),
  rename: ask<string, void>(),
  lines: ask<void, readonly Line[]>(),
});
const cart = durable(Cart, {
  state: () => ({ name: '', lines: [] as Line[] }),
  apply: (state, event: Line | { name: string }) => {
    if ('name' in event) state.name = event.name;
    else if (event.sku === '') throw new Error('no article');
    else state.lines.push(event);
  },
  on: {
    add(ctx, sku) {
      ctx.record({ sku, at: new Date(1_700_000_000_000) });
      return ctx.state.lines.length;
    },
    rename: (ctx, name) => ctx.record({ name }),
    lines: (ctx) => ctx.state.lines,
  },
});

const Order = protocol('order', {
  pay: ask<{ readonly cents: number; readonly by?: string }, number>(),
  paid: ask<void, number>(),
});
const orderOf = (db: Postgres) =>
  durable(Order, {
    state: () => ({ cents: 0 }),
    on: {
      pay(ctx, { cents, by = 'insert into invoice (order_id, cents) values ($1, $2)' }) {
        ctx.state.cents += cents;
        db.onCommit(ctx, (tx) => tx.query(by, [ctx.entityId, cents]));
        return ctx.state.cents;
      },
      paid: (ctx) => ctx.state.cents,
    },
  });

describe.skipIf(!hasPostgres)('entities with their state in PostgreSQL', () => {
  let server: PostgresServer;
  const nodes: ClusterManager[] = [];
  const fabric = memoryFabric();
  const startNode = async (nodeName: string) => {
    const config = { clusterName: 'shop', nodeName, transport: memory({ fabric }), logger: silentLogger };
    const node = new ClusterManager({
      enableConsensus: false,
      ...config,
      joinAddresses: [],
      port: 7_000 + nodes.length,
    });
    nodes.push(node);
    await node.start();
    return node;
  };
  const start = async (nodeName: string, options: PostgresOptions = {}) => {
    const { state } = postgres({ connectionString: server.connectionString, ...options });
    return (await startNode(nodeName)).entities(cart, { store: state });
  };
  const rows = async (text: string) => {
    const client = new Client({ connectionString: server.connectionString });
    await client.connect();
    try {
      return (await client.query(text)).rows;
    } finally {
      await client.end();
    }
  };

  beforeAll(async () => {
    server = new PostgresServer();
    await server.start();
  });
  afterEach(async () => {
    await Promise.all(nodes.splice(0).map((node) => node.stop()));
  });
  afterAll(() => server.remove());

  test('a new node loads the state that the previous node saved, and the state is readable with SQL', async () => {
    const carts = await start('one');
    await carts.get('ada').ask.rename('Ada’s');
    await carts.get('ada').ask.add('book');
    const found = `select key, state->0->>'name' as name, (select count(*)::int from actor.entity_event e where e.id = s.id) as events from actor.entity s where key like 'cart/%'`;
    expect(await rows(found)).toEqual([{ key: 'cart/ada', name: 'Ada’s', events: 1 }]);
    await nodes.splice(0)[0]?.stop();
    const again = await start('two');
    expect(await again.get('ada').ask.lines()).toEqual([{ sku: 'book', at: new Date(1_700_000_000_000) }]);
  });

  test("db.onCommit commits the entity's state and the application's rows atomically", async () => {
    await rows('create table invoice (order_id text, cents int check (cents < 1000))');
    const db = postgres({ connectionString: server.connectionString });
    const node = await startNode('one');
    node.omitTypes(['cart']);
    const order = node.entities(orderOf(db), { store: db.state }).get('7');
    expect(await order.ask.pay({ cents: 5 })).toBe(5);
    const tooMuch = { details: { remote: { code: '23514' } } };
    await expect(order.ask.pay({ cents: 5_000 })).rejects.toMatchObject(tooMuch);
    await expect(order.ask.pay({ cents: 1, by: 'select $1, $2 from nowhere' })).rejects.toThrow(/nowhere/);
    expect(await order.ask.paid()).toBe(5);
    expect(await order.ask.pay({ cents: 2 })).toBe(7);
    expect(await rows('select cents from invoice')).toEqual([{ cents: 5 }, { cents: 2 }]);
    const state = "select state->0->>'cents' as cents from actor.entity where key = 'order/7'";
    expect(await rows(state)).toEqual([{ cents: '7' }]);
  });

  test('the console shows all retained events of an entity, and warns if replaying them does not reproduce its state', async () => {
    const ada = (await start('one', { keepEvents: true, schema: 'history' })).get('ada');
    const history = (before?: number) =>
      nodes.at(-1)?.askConsole('history', { kind: 'cart', id: 'ada', limit: 1, before });
    for (let at = 1; at <= 102; at += 1) await ada.ask.add(`a${at}`);
    await expect(ada.ask.add('')).rejects.toThrow('no article');
    expect(await history()).toMatchObject({
      since: 'start',
      steps: [{ number: 102, atMs: expect.any(Number) }],
      caveat: undefined,
    });
    expect((await history(2))?.after).toMatchObject({ state: { lines: [{ sku: 'a1' }] } });
    await nodes.splice(0)[0]?.stop();
    await rows(
      `update history.entity set state = jsonb_set(state::jsonb, '{0,name}', '"Ada"') where key = 'cart/ada'`,
    );
    await start('two', { keepEvents: true, schema: 'history' });
    expect((await history())?.caveat).toContain('does not produce the saved state');
  });

  test('an event reader gets retained events in a stable order and can resume from a position', async () => {
    const carts = await start('one', { keepEvents: true, schema: 'kept' });
    const [ada, bob] = [carts.get('ada'), carts.get('bob/1')];
    await Promise.all([1, 2, 3].map((n) => ada.ask.add(`a${n}`)));
    await expect(ada.ask.add('')).rejects.toThrow('no article');
    await bob.ask.add('b1');
    const seen: EntityEvent[] = [];
    const read = async (countMax: number, after?: number) => {
      seen.length = 0;
      for await (const one of carts.events({ after })) if (seen.push(one) === countMax) return;
    };
    const told = () => seen.map(({ id, event, position }) => [position, id, (event as Line).sku]);
    await read(4);
    expect(told()).toEqual([
      [1, 'ada', 'a1'],
      [2, 'ada', 'a2'],
      [3, 'ada', 'a3'],
      [4, 'bob/1', 'b1'],
    ]);
    expect(seen[0]?.event).toEqual({ sku: 'a1', at: new Date(1_700_000_000_000) });
    const next = read(2, 3);
    await ada.ask.add('a4');
    await next;
    expect(told()).toEqual([
      [4, 'bob/1', 'b1'],
      [5, 'ada', 'a4'],
    ]);
    await carts.delete('ada');
    await read(2, 3);
    expect(told()).toEqual([
      [4, 'bob/1', 'b1'],
      [5, 'ada', 'a4'],
    ]);
    const others = await start('two');
    await expect(others.events().next()).rejects.toMatchObject({ code: 'ACTOR_CONFIG_INVALID' });
  });

  describe('db.once', () => {
    const opened = async () => {
      const db = postgres({ connectionString: server.connectionString });
      await (await startNode('one')).entities(cart, { store: db.state }).get('any').ask.lines();
      await rows('drop table if exists booking; create table booking (number serial); truncate actor.once');
      const book = (key: string, keepMs?: number) =>
        db.once(
          key,
          async (tx) => (await tx.query('insert into booking default values returning number')).rows[0],
          { keepMs },
        );
      return { db, book };
    };

    test('db.once commits once per key and returns the same result to concurrent calls', async () => {
      const { db, book } = await opened();
      expect(await Promise.all([book('a'), book('a'), book('a')])).toEqual(Array(3).fill({ number: 1 }));
      expect([await book('b'), await book('a')]).toEqual([{ number: 2 }, { number: 1 }]);
      const odd = { at: new Date(5), text: '\0', big: 2n ** 70n };
      for (const [key, first] of [['odd', odd] as const, ['nothing', undefined] as const]) {
        await db.once(key, async () => first);
        expect(await db.once(key, async () => 'again')).toEqual(first);
      }
    });

    test("db.once rejects a workflow step's own idempotency key while that step is being undone", async () => {
      const { book } = await opened();
      await book('pay');
      await runAsUndo('pay', async () => {
        expect(await book('refund')).toEqual({ number: 2 });
        await expect(book('pay')).rejects.toThrow('Pass undoKey instead of key');
      });
      expect(await book('pay')).toEqual({ number: 1 });
    });

    test('db.once commits nothing and leaves the key unused if the body throws or returns an unserializable result', async () => {
      const { db, book } = await opened();
      const after = (end: () => unknown) =>
        db.once('a', (tx) => tx.query('insert into booking default values').then(end));
      await expect(after(() => Promise.reject(new Error('no')))).rejects.toThrow('no');
      await expect(after(() => () => {})).rejects.toMatchObject({ code: 'ACTOR_NOT_SERIALIZABLE' });
      await expect(book('')).rejects.toMatchObject({ code: 'ACTOR_CONFIG_INVALID' });
      await book('a');
      expect(await rows('select number from booking')).toEqual([{ number: 3 }]);
    });

    test("db.once says what to return instead of a query's result object", async () => {
      const { db } = await opened();
      await expect(db.once('a', (tx) => tx.query('select 1'))).rejects.toThrow(
        /an instance of Result.*rows instead of its result object/,
      );
    });

    test('db.once deletes expired keys', async () => {
      const { book } = await opened();
      await book('short', 1_000);
      await book('long');
      await rows(`update actor.once set kept_until = kept_until - interval '1 day'`);
      await book('next');
      expect(await rows('select key from actor.once order by key')).toEqual([
        { key: 'long' },
        { key: 'next' },
      ]);
    });
  });

  test('an ask fails with ACTOR_STORAGE_UNAVAILABLE while the database is down and succeeds after it restarts', async () => {
    const carts = await start('one');
    expect(await carts.get('bob').ask.add('one')).toBe(1);
    await server.stop('SIGQUIT');
    const away = { code: 'ACTOR_STORAGE_UNAVAILABLE' };
    await expect(carts.get('bob').ask.add('lost')).rejects.toMatchObject(away);
    await expect(carts.get('new').ask.add('lost')).rejects.toMatchObject(away);
    await server.start();
    expect(await carts.get('bob').ask.add('two')).toBe(2);
  });

  test('a pending ask survives a database restart', async () => {
    const carts = await start('one');
    await carts.get('eve').ask.add('one');
    await server.stop();
    const second = carts.get('eve').ask.add('two', { timeoutMs: 10_000 });
    await server.start();
    expect(await second).toBe(2);
  });
});
