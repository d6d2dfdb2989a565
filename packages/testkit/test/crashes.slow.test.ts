// Tests what `withCrashes` finds, and how its options choose the crash points.

import type { ClusterManager } from '@actor/cluster';
import {
  ask,
  durable,
  message,
  protocol,
  refuse,
  reliable,
  type StateStoreFactory,
  tell,
  type Undelivered,
} from '@actor/core';
import { expect, test } from 'vitest';
import { type CrashReport, testCluster, type WithCrashesOptions } from '../src/index.ts';

const Account = protocol('account', {
  transfer: ask<{ style: Style; to: string }>(),
  credit: tell<number, { closed: void }>(),
  refund: tell<Undelivered<number, { closed: void }>>(),
  balance: ask<void, number>(),
});
const WithoutRefusals = protocol('account', { credit: tell<number>() });
const Unhosted = protocol('unhosted', { credit: tell<number>() });
type Style = 'outbox' | 'no refund' | 'reliable after the commit' | 'reminder' | 'unhosted';

const account = durable(Account, {
  state: () => ({ balance: 100 }),
  on: {
    transfer(ctx, { style, to }) {
      ctx.state.balance -= 30;
      if (style === 'reliable after the commit') {
        const receiver = reliable(ctx.entities(Account).get(to));
        ctx.afterCommit(() => receiver.tell.credit(30, { key: 'transfer-1' }));
      } else if (style === 'reminder') ctx.remind('undo', { afterMs: 20_000 }, message('credit', 30));
      else if (style === 'unhosted') ctx.outbox(Unhosted, to).tell.credit(30);
      else if (style === 'no refund') ctx.outbox(WithoutRefusals, to).tell.credit(30);
      else ctx.outbox(Account, to).tell.credit(30, { onFailure: 'refund' });
    },
    credit(ctx, sum) {
      if (ctx.entityId === 'closed') throw refuse(Account, 'closed');
      ctx.state.balance += sum;
    },
    refund: (ctx, { payload }) => void (ctx.state.balance += payload),
    balance: (ctx) => ctx.state.balance,
  },
});
const host = (cluster: ClusterManager, store: StateStoreFactory) => cluster.entities(account, { store });
const settings = { standalone: true, crashes: true };

/** Tests one transfer from "ada". `seen` gets the crash and the two balances of each repetition. */
function testTransfer(style: Style, to: string, options?: WithCrashesOptions) {
  const seen: [CrashReport['crash'], number, number][] = [];
  const result = testCluster({ ...settings, host }, async (t) => {
    const { crash, deadLetters } = await t.withCrashes(
      () => t.app.get('ada').ask.transfer({ style, to }),
      options,
    );
    const [from, other] = [await t.app.get('ada').ask.balance(), await t.app.get(to).ask.balance()];
    seen.push([crash, from, other]);
    if (from + other !== 200)
      throw new Error(`the total is ${from + other}, with ${deadLetters} dead letters`);
  });
  return { result, seen };
}

test('a money transfer that uses the outbox passes, after a crash before and after each write', async () => {
  const { result, seen } = testTransfer('outbox', 'bob');
  await result;
  expect(seen).toEqual([
    [undefined, 70, 130],
    ['before write 1 of 2 (save of account/ada)', 100, 100],
    ['after write 1 of 2 (save of account/ada)', 70, 130],
    ['before write 2 of 2 (save of account/bob)', 70, 130],
    ['after write 2 of 2 (save of account/bob)', 70, 130],
  ]);
});

test('a reliable ask passes, without waiting for its reply to expire', async () => {
  const Counter = protocol('counter', { next: ask<void, number>() });
  const counter = durable(Counter, { state: () => ({ n: 0 }), on: { next: (ctx) => (ctx.state.n += 1) } });
  let repetitions = 0;
  await testCluster(
    { ...settings, host: (cluster, store) => reliable(cluster.entities(counter, { store }).get('x')) },
    async (t) => {
      await t.withCrashes(() => t.app.ask.next(undefined, { key: 'a' }));
      expect([await t.app.ask.next(undefined, { key: 'a' }), await t.app.ask.next()]).toEqual([1, 2]);
      repetitions += 1;
    },
  );
  expect(repetitions).toBe(3);
});

test('a refused transfer is refunded once, even if the node crashes just after it updates the outbox queue', async () => {
  const { result, seen } = testTransfer('outbox', 'closed');
  await result;
  expect(seen).toContainEqual([expect.stringMatching(/^after .*queue update of account\/closed/), 100, 100]);
});

test('a transfer that is sent after the commit loses money, and the error names the write at which the node crashed', async () => {
  await expect(testTransfer('reliable after the commit', 'bob').result).rejects.toThrow(
    /^With seed 1 and a crash after write 1 of \d \(save of account\/ada\), .*: the total is 170/,
  );
});

test('a test that fails without any crash names none, and the report counts the dead letters', async () => {
  await expect(testTransfer('no refund', 'closed').result).rejects.toThrow(
    /^With seed 1, after \d+ simulated ms: the total is 170, with 1 dead/,
  );
});

test('with the option rerun, the action is repeated after each crash', async () => {
  const { result, seen } = testTransfer('outbox', 'bob', { rerun: true });
  await result;
  expect(seen.map(([, from]) => from)).toEqual([70, 70, 40, 40, 40]);
});

test('the write of a reminder that fires within waitMs is a crash point too', async () => {
  await expect(testTransfer('reminder', 'bob').result).rejects.toThrow(/^With seed 1, .*: the total is 170/);
  const { result, seen } = testTransfer('reminder', 'bob', { waitMs: 30_000 });
  await result;
  expect(seen).toContainEqual([expect.stringMatching(/^after write 2 .*account\/ada/), 100, 100]);
});

test('a message that no entity can receive fails the test, and the error names the receiver', async () => {
  await expect(testTransfer('unhosted', 'bob').result).rejects.toThrow('still waiting for unhosted/bob');
});

test('a test whose repetitions make different writes rejects with ACTOR_NOT_DETERMINISTIC', async () => {
  let runs = 0;
  const result = testCluster({ ...settings, host }, (t) =>
    t.withCrashes(() => t.app.get(`ada-${(runs += 1)}`).ask.transfer({ style: 'outbox', to: 'bob' })),
  );
  await expect(result).rejects.toMatchObject({ code: 'ACTOR_NOT_DETERMINISTIC' });
});
