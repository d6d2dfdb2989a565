import {
  ask,
  durable,
  entity,
  message,
  protocol,
  refuse,
  reliable,
  tell,
  type Undelivered,
} from '@actor/core';
import { expect, test } from 'vitest';
import { type CrashReport, testCrashes, type TestCrashesOptions } from '../src/index.ts';

const Account = protocol('account', {
  transfer: ask<{ style: Style; to: string }>(),
  credit: tell<number, { closed: void }>(),
  refund: tell<Undelivered<number, { closed: void }>>(),
  balance: ask<void, number>(),
});
const Unhosted = protocol('unhosted', { credit: tell<number>() });
type Style = 'outbox' | 'no refund' | 'save, then reliable' | 'record, then stage' | 'reminder' | 'unhosted';

const account = entity(Account, {
  state: () => ({ balance: 100 }),
  apply: (state, sum: number) => void (state.balance += sum),
  on: {
    async transfer(ctx, { style, to }) {
      if (style === 'record, then stage') await ctx.record(-30);
      else ctx.state.balance -= 30;
      if (style === 'save, then reliable') {
        await ctx.save();
        await reliable(ctx.entities(Account).get(to)).tell.credit(30, { key: 'transfer-1' });
      } else if (style === 'reminder')
        await ctx.save({
          remind: { name: 'undo', time: { afterMs: 20_000 }, message: message('credit', 30) },
        });
      else if (style === 'unhosted') ctx.outbox(Unhosted, to).tell.credit(30);
      else ctx.outbox(Account, to).tell.credit(30, style === 'no refund' ? {} : { onFailure: 'refund' });
    },
    async credit(ctx, sum) {
      if (ctx.entityId === 'closed') throw refuse(Account, 'closed');
      ctx.state.balance += sum;
      await ctx.save();
    },
    refund: (ctx, { payload }) => void (ctx.state.balance += payload),
    balance: (ctx) => ctx.state.balance,
  },
});

/** Tests one transfer from "ada". `seen` gets the crash and the two balances of each repetition. */
function testTransfer(
  style: Style,
  to: string,
  options: Pick<TestCrashesOptions<unknown>, 'rerun' | 'waitMs'> = {},
) {
  const seen: [CrashReport['crash'], number, number][] = [];
  const result = testCrashes({
    ...options,
    host: (cluster, store) => cluster.entities(account, { store }),
    run: (accounts) => accounts.get('ada').ask.transfer({ style, to }),
    async invariant(accounts, { crash, deadLetters }) {
      const [from, other] = [await accounts.get('ada').ask.balance(), await accounts.get(to).ask.balance()];
      seen.push([crash, from, other]);
      if (from + other !== 200)
        throw new Error(`the total is ${from + other}, with ${deadLetters} dead letters`);
    },
  });
  return { result, seen };
}

test('testCrashes passes a money transfer that uses the outbox, after crashing before and after each write', async () => {
  const { result, seen } = testTransfer('outbox', 'bob');
  expect(await result).toEqual({ crashes: 4 });
  expect(seen).toEqual([
    [undefined, 70, 130],
    ['before write 1 of 2 (save of account/ada)', 100, 100],
    ['after write 1 of 2 (save of account/ada)', 70, 130],
    ['before write 2 of 2 (save of account/bob)', 70, 130],
    ['after write 2 of 2 (save of account/bob)', 70, 130],
  ]);
});

test('testCrashes passes a reliable ask, without waiting for its reply to expire', async () => {
  const Counter = protocol('counter', { next: ask<void, number>() });
  const counter = durable(Counter, { state: () => ({ n: 0 }), on: { next: (ctx) => (ctx.state.n += 1) } });
  const result = await testCrashes({
    host: (cluster, store) => reliable(cluster.entities(counter, { store }).get('x')).ask,
    run: (calls) => calls.next(undefined, { key: 'a' }),
    async invariant(calls) {
      expect([await calls.next(undefined, { key: 'a' }), await calls.next()]).toEqual([1, 2]);
    },
  });
  expect(result).toEqual({ crashes: 2 });
});

test('a refused transfer is refunded once, even if the node crashes just after it updates the outbox queue', async () => {
  const { result, seen } = testTransfer('outbox', 'closed');
  await result;
  expect(seen).toContainEqual([expect.stringMatching(/^after .*queue update of account\/closed/), 100, 100]);
});

test.each([
  ['save, then reliable', /^With a crash after write 1 of \d \(save of account\/ada\): the total is 170/],
  ['record, then stage', /^With a crash after write 2 of 4 \(event of account\/ada\): the total is 170/],
] as const)(
  'testCrashes detects that a transfer written as "%s" loses money, and names the write at which the node crashed',
  async (style, expected) => {
    await expect(testTransfer(style, 'bob').result).rejects.toThrow(expected);
  },
);

test("testCrashes rethrows the invariant's error unchanged if the invariant fails without any crash", async () => {
  await expect(testTransfer('no refund', 'closed').result).rejects.toThrow(/^the total is 170, with 1 dead/);
});

test("with the rerun option, testCrashes repeats the test's calls after each crash", async () => {
  const { result, seen } = testTransfer('outbox', 'bob', { rerun: true });
  await result;
  expect(seen.map(([, from]) => from)).toEqual([70, 70, 40, 40, 40]);
});

test('testCrashes also injects crashes at the write of a reminder that fires within waitMs', async () => {
  await expect(testTransfer('reminder', 'bob').result).rejects.toThrow(/^the total is 170/);
  const { crashes } = await testTransfer('reminder', 'bob', { waitMs: 30_000 }).result;
  expect(crashes).toBeGreaterThanOrEqual(4);
});

test('a message that no entity can receive fails the test, and the error names the receiver', async () => {
  await expect(testTransfer('unhosted', 'bob').result).rejects.toThrow('still waiting for unhosted/bob');
});

test('a test whose repetitions make different writes rejects with ACTOR_NOT_DETERMINISTIC', async () => {
  let runs = 0;
  const result = testCrashes({
    host: (cluster, store) => cluster.entities(account, { store }),
    run: (accounts) => accounts.get(`ada-${(runs += 1)}`).ask.transfer({ style: 'outbox', to: 'bob' }),
    invariant() {},
  });
  await expect(result).rejects.toMatchObject({ code: 'ACTOR_NOT_DETERMINISTIC' });
});

test('a missing invariant rejects with ACTOR_CONFIG_INVALID', async () => {
  // @ts-expect-error The invariant is required.
  const result = testCrashes({ host() {}, run() {} });
  await expect(result).rejects.toMatchObject({
    code: 'ACTOR_CONFIG_INVALID',
    details: { path: 'invariant' },
  });
});
