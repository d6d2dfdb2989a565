// Tests `withCrashes` and `fakePostgres` with entities that are defined with `durable()`.

import { ClusterManager } from '@actor/cluster';
import {
  ask,
  collection,
  durable,
  message,
  protocol,
  refuse,
  silentLogger,
  type StateStoreFactory,
  tell,
  type Undelivered,
} from '@actor/core';
import { Simulation } from '@actor/core/testkit';
import { memory, memoryFabric } from '@actor/transport-memory';
import { describe, expect, test } from 'vitest';
import { type FakeConnection, type FakePostgres, fakePostgres, testCluster } from '../src/index.ts';

describe('withCrashes', () => {
  const Ledger = collection<number>('ledger');
  const Account = protocol('account', {
    transfer: ask<{ to: string; sum: number }, void, { tooLow: void }>(),
    transferWithPlainTell: ask<string>(),
    lend: ask<number>(),
    credit: tell<number, { closed: void }>(),
    refund: tell<Undelivered<number, { closed: void }>>(),
    balance: ask<void, number>(),
    debits: ask<void, number[]>(),
  });
  const account = durable(Account, {
    state: () => ({ balance: 100 }),
    apply: (state, sum: number) => void (state.balance += sum),
    on: {
      transfer(ctx, { to, sum }) {
        ctx.record(-sum);
        ctx.collection(Ledger).append(sum);
        ctx.outbox(Account, to).tell.credit(sum, { onFailure: 'refund' });
        if (ctx.state.balance < 0) throw refuse(Account, 'tooLow');
      },
      transferWithPlainTell(ctx, to) {
        ctx.record(-30);
        ctx.afterCommit(() => ctx.entities(Account).get(to).as(Account).tell.credit(30));
      },
      lend(ctx, sum) {
        ctx.record(-sum);
        ctx.remind('repay', { afterMs: 20_000 }, message('credit', sum));
      },
      credit(ctx, sum) {
        ctx.record(sum);
        if (ctx.entityId === 'closed') throw refuse(Account, 'closed');
      },
      refund: (ctx, { payload }) => ctx.record(payload),
      balance: (ctx) => ctx.state.balance,
      debits: async (ctx) => (await ctx.collection(Ledger).range()).items.map(({ value }) => value),
    },
  });

  const host = (cluster: ClusterManager, store: StateStoreFactory) => cluster.entities(account, { store });
  const options = { host, standalone: true, crashes: true };

  test('a transfer is applied whole or not at all, with a crash before and after each write', async () => {
    const seen: unknown[] = [];
    await testCluster(options, async (t) => {
      const { crash } = await t.withCrashes(() => t.app.get('ada').ask.transfer({ to: 'bob', sum: 30 }));
      const [ada, bob] = [t.app.get('ada').ask, t.app.get('bob').ask];
      seen.push([crash, await ada.balance(), await bob.balance(), await ada.debits()]);
    });
    expect(seen).toEqual([
      [undefined, 70, 130, [30]],
      ['before write 1 of 2 (save of account/ada)', 100, 100, []],
      ['after write 1 of 2 (save of account/ada)', 70, 130, [30]],
      ['before write 2 of 2 (save of account/bob)', 70, 130, [30]],
      ['after write 2 of 2 (save of account/bob)', 70, 130, [30]],
    ]);
  });

  test('calls that share writes lose no money, although senders and receivers refuse after a change', async () => {
    const transfers = [
      { to: 'bob', sum: 10 },
      { to: 'bob', sum: 500 },
      { to: 'closed', sum: 20 },
      { to: 'bob', sum: 30 },
    ];
    const outcomes = new Set<string>();
    await testCluster(options, async (t) => {
      const { deadLetters } = await t.withCrashes(() =>
        Promise.allSettled(transfers.map((one) => t.app.get('ada').ask.transfer(one))),
      );
      const balances = await Promise.all(['ada', 'bob', 'closed'].map((id) => t.app.get(id).ask.balance()));
      outcomes.add(`${balances.join()} after ${(await t.app.get('ada').ask.debits()).join()}`);
      expect(deadLetters).toBe(0);
    });
    // The first call is written at once, and the others share the second write.
    expect([...outcomes]).toEqual(['60,140,100 after 10,20,30', '100,100,100 after ', '90,110,100 after 10']);
  });

  test('a reminder is stored with its change, and is applied once', async () => {
    let crashes = 0;
    await testCluster(options, async (t) => {
      const { crash } = await t.withCrashes(() => t.app.get('ada').ask.lend(30), { waitMs: 60_000 });
      if (crash !== undefined) crashes += 1;
      expect(await t.app.get('ada').ask.balance()).toBe(100);
    });
    expect(crashes).toBe(4);
  });

  test('a plain tell that a crash loses after the commit fails the test', async () => {
    const result = testCluster(options, async (t) => {
      await t.withCrashes(() => t.app.get('ada').ask.transferWithPlainTell('bob'));
      const total = (await t.app.get('ada').ask.balance()) + (await t.app.get('bob').ask.balance());
      if (total !== 200) throw new Error(`the total is ${total}`);
    });
    await expect(result).rejects.toThrow(
      /a crash after write 1 of 2 \(save of account\/ada\), .*: the total is 170/,
    );
  });
});

describe('fakePostgres', () => {
  const Order = protocol('order', {
    pay: ask<string[], void, { declined: void }>(),
    note: tell(),
    count: ask<void, number>(),
  });
  const order = durable(Order, {
    state: (_: { db: FakePostgres }) => ({ count: 0 }),
    on: {
      pay(ctx, texts) {
        const { db } = ctx.args;
        const run = (tx: FakeConnection, text: string): Promise<unknown> => {
          if (text === 'notify') return db.outbox(tx, Order, 'audit').tell.note();
          const result = tx.query(text, [ctx.state.count]);
          return text === 'bad, but caught' ? result.catch(() => {}) : result;
        };
        for (const text of texts) db.onCommit(ctx, (tx) => run(tx, text));
        ctx.state.count += 1;
        if (texts.includes('decline')) throw refuse(Order, 'declined');
      },
      note: (ctx) => void (ctx.state.count += 1),
      count: (ctx) => ctx.state.count,
    },
  });

  const failingDatabase = () =>
    fakePostgres({
      answer({ text }) {
        if (text.startsWith('bad')) throw new Error('no such table');
      },
    });

  async function start(db: FakePostgres, store = db.state) {
    const simulation = new Simulation({ seed: 1 });
    const cluster = new ClusterManager({
      enableConsensus: false,
      clusterName: 'test',
      nodeName: 'one',
      logger: silentLogger,
      runtime: simulation.runtime('one'),
      transport: memory({ fabric: memoryFabric() }),
    });
    const orders = cluster.entities(order, { store, args: () => ({ db }) });
    await simulation.settle(cluster.start());
    return {
      simulation,
      ask: orders.get('7').ask,
      pay: (...texts: string[]) => simulation.settle(orders.get('7').ask.pay(texts)),
      count: (id = '7') => simulation.settle(orders.get(id).ask.count()),
      stop: () => simulation.settle(cluster.stop()),
    };
  }

  test('db.onCommit commits its statement with the state, which a restarted node loads', async () => {
    const db = fakePostgres();
    const first = await start(db);
    await first.pay('insert');
    expect(db.committed).toEqual([{ text: 'insert', values: [1] }]);
    await first.stop();
    expect(await (await start(db)).count()).toBe(1);
  });

  test('several calls of db.onCommit in one handler run in order, and may queue messages', async () => {
    const db = fakePostgres();
    const { simulation, pay, count } = await start(db);
    await pay('first', 'notify', 'second');
    await simulation.advance(5_000);
    expect(db.committed.map(({ text }) => text)).toEqual(['first', 'second']);
    expect([await count(), await count('audit')]).toEqual([1, 1]);
  });

  test.each([
    ['bad', 'no such table'],
    ['bad, but caught', 'rolled back'],
    ['decline', 'declined'],
  ])('after "%s", no state, statement or message is stored, and the next call works', async (last, error) => {
    const db = failingDatabase();
    const { simulation, pay, count } = await start(db);
    await expect(pay('insert', 'notify', last)).rejects.toThrow(error);
    await simulation.advance(5_000);
    expect([await count(), await count('audit'), db.committed]).toEqual([0, 0, []]);
    await pay('insert');
    expect(db.committed).toEqual([{ text: 'insert', values: [1] }]);
  });

  test('a failed statement fails only its own call among concurrent ones', async () => {
    const db = failingDatabase();
    const { simulation, ask, count } = await start(db);
    const calls = [[], ['first'], ['bad'], [], ['second']].map((texts) => ask.pay(texts));
    const results = await simulation.settle(Promise.allSettled(calls));
    expect(results.map(({ status }) => status === 'fulfilled')).toEqual([true, true, false, true, true]);
    expect(db.committed).toEqual([
      { text: 'first', values: [2] },
      { text: 'second', values: [4] },
    ]);
    expect(await count()).toBe(4);
  });

  test('db.onCommit fails for an entity whose state is in another database', async () => {
    const db = fakePostgres();
    const { pay, count } = await start(db, fakePostgres().state);
    await expect(pay('insert')).rejects.toThrow('stores its state in a different database');
    expect([await count(), db.committed]).toEqual([0, []]);
  });
});
