// Tests background work that stages a message while handlers run.

import { expect, test } from 'vitest';
import { type Action, openWallets, Wallet } from './wallets.ts';

type Case = { claim: string; handle: Action; outcome: string; balances: number[] };

test.each([
  {
    claim: 'succeeds if a handler has stored its message',
    handle: (ctx) => ctx.outbox(Wallet, 'from').tell.credit(1),
    outcome: 'saved',
    balances: [91, 110],
  },
  {
    claim: 'succeeds if a handler has refused without a change',
    handle: (ctx) => ctx.outbox(Wallet, 'from').tell.credit(-1),
    outcome: 'saved',
    balances: [90, 110],
  },
  {
    claim: 'fails if a rollback has discarded its message',
    handle: (ctx) => ctx.outbox(Wallet, 'from').tell.debit(1_000),
    outcome: 'failed',
    balances: [100, 100],
  },
] satisfies Case[])('the save of background work $claim', async ({ handle, outcome, balances }) => {
  const { simulation, act, storedBalances, pause } = await openWallets();
  let paying = Promise.resolve('not started');
  await act('from', (ctx) => {
    const pay = async (): Promise<string> => {
      await pause(10);
      ctx.state.balance -= 10;
      ctx.outbox(Wallet, 'to').tell.credit(10);
      await pause(500);
      await ctx.save();
      return 'saved';
    };
    paying = pay().catch(() => 'failed');
    ctx.work(paying);
  });
  await simulation.advance(100);
  await act('other', handle);
  expect(await simulation.settle(paying)).toBe(outcome);
  expect(await storedBalances('from', 'to')).toEqual(balances);
});
