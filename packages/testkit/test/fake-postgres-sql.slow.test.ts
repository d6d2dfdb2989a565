// Tests `fakePostgres()` with the option `sql`, on PGlite.

import { ask, durable, message, protocol, reliable, tell } from '@actor/core';
import { PGlite } from '@electric-sql/pglite';
import { afterAll, beforeEach, expect, test } from 'vitest';
import { type FakePostgres, fakePostgres, testCluster, type TestClusterOptions } from '../src/index.ts';

const Account = protocol('account', {
  pay: ask<number>(),
  payIn: ask<number>(),
  due: tell<number>(),
  paid: ask<void, number>(),
});
const pay = (ctx: Parameters<FakePostgres['onCommit']>[0], id: string, cents: number) =>
  db.onCommit(ctx, (tx) => tx.query('insert into payment (account, cents) values ($1, $2)', [id, cents]));
const account = durable(Account, {
  state: () => ({ paid: 0 }),
  on: {
    pay: (ctx, cents) => ((ctx.state.paid += cents), pay(ctx, ctx.entityId, cents)),
    payIn: (ctx, afterMs) => ctx.remind('due', { afterMs }, message('due', 7)),
    due: (ctx, cents) => pay(ctx, ctx.entityId, cents),
    paid: (ctx) => ctx.state.paid,
  },
});

const sql = new PGlite();
let db: FakePostgres;
async function reset() {
  await (db = fakePostgres({ sql })).query('drop table if exists payment');
  await db.query(`create table payment (account text, cents int check (cents > 0), at timestamptz default now(),
    unique (account, cents) deferrable initially deferred)`);
}
beforeEach(reset);
afterAll(() => sql.close());

const host = (cluster: Parameters<TestClusterOptions<unknown>['host']>[0]) =>
  cluster.entities(account, { store: db.state });
const readSum = async () =>
  (await db.query<{ sum: number }>('select coalesce(sum(cents), 0)::int as sum from payment')).rows[0]!.sum;

test('a statement that the database rejects rolls back the state, also for a deferred constraint', async () => {
  await testCluster({ host, standalone: true, expectedErrors: [/violates/] }, async (t) => {
    const { ask } = t.app.get('ada');
    await ask.pay(5);
    await expect(ask.pay(-1)).rejects.toThrow('violates check constraint');
    await expect(ask.pay(5)).rejects.toThrow('violates unique constraint');
    expect([await ask.paid(), await readSum()]).toEqual([5, 5]);
    expect((await db.query('update payment set cents = 6')).rowCount).toBe(1);
  });
});

test('a statement takes no simulated time, and sees the simulated date', async () => {
  await testCluster({ host, standalone: true, startAt: new Date('2030-01-01') }, async (t) => {
    await t.app.get('ada').ask.payIn(31 * 86_400_000);
    await t.skip(40 * 86_400_000);
    const { rows } = await db.query<{ at: Date }>('select at from payment');
    expect(rows.map(({ at }) => at.toISOString().slice(0, 19))).toEqual(['2030-02-01T00:00:00']);
  });
});

test.each([{ crashes: true }, { crashes: true, seeds: 1 }])(
  'concurrent transactions commit exactly with their states, wherever the node crashes, with %o',
  async (options) => {
    await testCluster({ host, standalone: true, beforeEach: reset, ...options }, async (t) => {
      const ids = ['ada', 'bob'];
      await t.withCrashes(() => Promise.all(ids.map((id) => reliable(t.app.get(id)).ask.pay(5))));
      const paid = await Promise.all(ids.map((id) => t.app.get(id).ask.paid()));
      expect(await readSum()).toBe(paid[0]! + paid[1]!);
    });
  },
);

test('a pool is refused, because a transaction needs one connection', () => {
  const pool = { query: sql.query.bind(sql), totalCount: 0 };
  expect(() => fakePostgres({ sql: pool })).toThrow('one connection');
});
