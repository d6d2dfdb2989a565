// Tests durable() on each real store, and what only PostgreSQL has: the application's own rows, and retained events.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ClusterManager, replicatedState } from '@actor/cluster';
import {
  ask,
  collection,
  durable,
  type DurableContext,
  memoryStateStore,
  message,
  protocol,
  refuse,
  reliable,
  silentLogger,
  type StateStoreFactory,
  tell,
  type Undelivered,
} from '@actor/core';
import { postgres } from '@actor/postgres';
import { memoryStorage, raft } from '@actor/raft';
import { lmdbStateStore } from '@actor/storage-lmdb';
import { memory, memoryFabric } from '@actor/transport-memory';
import pg from 'pg';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { hasPostgres, PostgresServer } from '../../../../packages/postgres/test/server.int.ts';

const Ledger = collection<number>('ledger');
const folder = mkdtempSync(join(tmpdir(), 'durable-'));
const node = new ClusterManager({
  clusterName: 'durable',
  nodeName: 'one',
  transport: memory({ fabric: memoryFabric() }),
  consensus: raft({ storage: memoryStorage() }),
  logger: silentLogger,
  askTimeoutMs: 30_000,
});
const server = hasPostgres ? new PostgresServer() : undefined;
const eventually = { timeout: 30_000 };

beforeAll(() => Promise.all([node.start(), server?.start()]));
afterAll(async () => {
  await node.stop();
  await server?.remove();
  rmSync(folder, { recursive: true });
});

async function checkTransfers(kind: string, store: StateStoreFactory): Promise<void> {
  const Account = protocol(kind, {
    transfer: ask<{ to: string; amount: number }, void, { unlucky: void }>(),
    credit: tell<number, { closed: void }>(),
    refund: tell<Undelivered<number, { closed: void }>>(),
    reload: ask(),
    read: ask<void, [balance: number, ledger: number[]]>(),
  });
  const account = durable(Account, {
    state: () => ({ balance: 0, paid: new Map<string, Date>() }),
    on: {
      transfer(ctx, { to, amount }) {
        ctx.state.balance -= amount;
        ctx.state.paid.set(to, new Date(ctx.now()));
        ctx.collection(Ledger).append(amount);
        ctx.outbox(Account, to).tell.credit(amount, { onFailure: 'refund' });
        ctx.remind(`bonus-${amount}`, { afterMs: 0 }, message('credit', 1_000));
        if (amount % 3 === 0) throw refuse(Account, 'unlucky');
      },
      credit(ctx, amount) {
        ctx.state.balance += amount;
        if (ctx.entityId === 'closed') throw refuse(Account, 'closed');
      },
      refund: (ctx, { payload }) => void (ctx.state.balance += payload),
      reload: (ctx) => ctx.stop(),
      read: async (ctx) => [
        ctx.state.balance,
        (await ctx.collection(Ledger).range()).items.map(({ value }) => value),
      ],
    },
  });
  const index = {
    fields: ({ balance }: { balance: number }) => ({ balance }),
    lists: [['balance']],
  } as const;
  const accounts = node.entities(account, { store, stateLoss: 'accepted', shards: 2, index });
  const amounts = [1, 2, 3, 4, 5, 6, 7, 8, 9, 10];
  const pay = (amount: number) =>
    accounts.get('ada').ask.transfer({ to: amount < 6 ? 'bob' : 'closed', amount });
  await Promise.allSettled(amounts.map(pay));
  const read = async (id: string) => (await accounts.get(id).ask.reload(), accounts.get(id).ask.read());
  await expect.poll(() => read('ada'), eventually).toEqual([7_000 - 12, [1, 2, 4, 5, 7, 8, 10]]);
  await expect.poll(() => read('bob'), eventually).toEqual([12, []]);
  expect((await accounts.find({ where: { balance: 12 } })).items.map(({ id }) => id)).toEqual(['bob']);
  expect(await accounts.count()).toBe(2);

  // The refusal is stored without a state, and both replies are read again after a reload.
  const { ask: once } = reliable(accounts.get('cy'));
  for (let times = 0; times < 2; times += 1) {
    await expect(once.transfer({ to: 'bob', amount: 3 }, { key: 'a' })).rejects.toThrow('unlucky');
    expect(await accounts.count()).toBe(2);
    await accounts.get('cy').ask.reload();
  }
  await expect(once.transfer({ to: 'bob', amount: 1 }, { key: 'a' })).rejects.toThrow('different payload');
  const readOnce = () => reliable(accounts.get('bob')).ask.read(undefined, { key: 'b' });
  expect(await readOnce()).toEqual([12, []]);
  await reliable(accounts.get('bob')).tell.credit(1);
  expect([await read('bob'), await readOnce()]).toEqual([
    [13, []],
    [12, []],
  ]);
}

test('transfers are transactions in memory', () => checkTransfers('memory', memoryStateStore()));
test('transfers are transactions on LMDB', () => checkTransfers('lmdb', lmdbStateStore({ dir: folder })));
test('transfers are transactions on Raft', () => checkTransfers('raft', replicatedState()));

describe.runIf(hasPostgres)('on PostgreSQL', () => {
  const connect = (options = {}) => postgres({ connectionString: server?.connectionString, ...options });
  const messages = {
    act: ask<number, unknown, { taken: { state: object } }>(),
    run: tell<number>(),
    failed: tell<unknown>(),
  };
  type Context = DurableContext<typeof messages, { sum: number }, void, unknown, number>;

  async function query(text: string): Promise<unknown[]> {
    const client = new pg.Client({ connectionString: server?.connectionString });
    await client.connect();
    try {
      return (await client.query({ text, rowMode: 'array' })).rows.flat();
    } finally {
      await client.end();
    }
  }

  async function open(kind: string) {
    const db = connect({ keepEvents: true });
    const Sum = protocol(kind, messages);
    const bodies: ((ctx: Context) => unknown)[] = [];
    const failures: unknown[] = [];
    const sum = durable(Sum, {
      state: () => ({ sum: 0 }),
      apply: (state, n: number) => void (state.sum += n),
      on: {
        act: (ctx, at) => bodies[at]?.(ctx),
        run: (ctx, at) => void bodies[at]?.(ctx),
        failed: (ctx, report) => ctx.afterCommit(() => failures.push(report)),
      },
    });
    const sums = node.entities(sum, { store: db.state, shards: 2 });
    await query(`create table ${kind} (n int primary key)`);
    const register = (body: (ctx: Context) => unknown): number => bodies.push(body) - 1;
    const act = (body: (ctx: Context) => unknown, id = 'x') => sums.get(id).ask.act(register(body));
    return {
      ...{ db, Sum, sums, register, act, failures },
      insert: (ctx: Context) =>
        db.onCommit(ctx, (tx) => tx.query(`insert into ${kind} values ($1)`, [ctx.state.sum])),
      rows: () => query(`select n from ${kind} order by n`),
      stored: async (id?: string) => (await act((ctx) => ctx.stop(), id), act((ctx) => ctx.state.sum, id)),
      feed: async (count: number) => {
        const entries = [];
        for await (const entry of sums.events({ deletions: true })) if (entries.push(entry) === count) break;
        expect(new Set(entries.map(({ position }) => position)).size).toBe(count);
        return entries.map(({ id, event, deleted }) => `${id} ${deleted ? 'deleted' : String(event)}`);
      },
    };
  }

  test('transfers are transactions', () => checkTransfers('postgres', connect().state));

  test('rows are committed with the state, and a failed statement fails only its own call', async () => {
    const { act, insert, rows, stored } = await open('invoices');
    const results = await Promise.allSettled([
      act((ctx) => (ctx.record(1), insert(ctx))),
      act((ctx) => (ctx.record(1), insert(ctx), insert(ctx))),
      act((ctx) => (ctx.record(5), insert(ctx), JSON.parse('{'))),
      act((ctx) => ctx.record(10)),
      act((ctx) => (ctx.record(100), insert(ctx))),
    ]);
    expect(results.map((one) => (one.status === 'rejected' ? one.reason.message : 'ok'))).toEqual([
      'ok',
      expect.stringContaining('duplicate key'),
      expect.stringContaining('JSON'),
      'ok',
      'ok',
    ]);
    expect([await rows(), await stored()]).toEqual([[1, 111], 111]);
  });

  test('a statement can refuse an ask or an outbox message', async () => {
    const { db, Sum, act, register, stored, failures } = await open('refusals');
    const refusing = (ctx: Context): void => {
      ctx.record(1);
      db.onCommit(ctx, () => Promise.reject(refuse(Sum, 'taken', { state: ctx.state })));
    };
    const details = { state: { sum: 1 } };
    await expect(act(refusing)).rejects.toMatchObject({ code: 'ACTOR_REFUSED', outcome: 'none', details });
    await act((ctx) => ctx.outbox(Sum, 'x').tell.run(register(refusing), { onFailure: 'failed' }), 'sender');
    await expect.poll(() => failures, eventually).toMatchObject([{ failure: { name: 'taken' } }]);
    expect(await stored()).toBe(0);
  });

  test('every event of a group is retained in order, with a position of its own', async () => {
    const { act, sums, register, feed, stored } = await open('grouped');
    const numbers = Array.from({ length: 300 }, (_, at) => at + 1);
    await act((ctx) => (ctx.record(-2), ctx.record(-1)));
    await act((ctx) => ctx.record(0));
    const bodies = numbers.map((n) => register((ctx) => ctx.record(n)));
    const send = () =>
      Promise.all(bodies.map((body) => reliable(sums.get('x')).tell.run(body, { key: `${body}` })));
    await send();
    await stored();
    await send();
    expect(await stored()).toBe(45_150 - 3);
    expect(await feed(303)).toEqual([-2, -1, 0, ...numbers].map((n) => `x ${n}`));
  });

  test('a handler that deletes the entity retains its events, and commits its rows', async () => {
    const { act, insert, rows, feed, stored } = await open('deleted');
    await act((ctx) => ctx.record(1));
    await act((ctx) => (ctx.record(2), insert(ctx), ctx.delete()));
    await act((ctx) => (ctx.record(7), ctx.delete()), 'new');
    await act((ctx) => (ctx.record(4), ctx.record(5)));
    expect([await rows(), await stored(), await stored('new')]).toEqual([[3], 9, 0]);
    expect(await feed(7)).toEqual(['x 1', 'x 2', 'x deleted', 'new 7', 'new deleted', 'x 4', 'x 5']);
  });
});
