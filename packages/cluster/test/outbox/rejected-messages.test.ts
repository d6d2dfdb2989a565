// Tests outbox messages that an interceptor of their receiver rejects.

import { type Interceptor, refuse } from '@actor/core';
import { expect, test } from 'vitest';
import { openWallets, Wallet } from './wallets.ts';

type Wallets = Awaited<ReturnType<typeof openWallets>>;

/** Opens wallets whose interceptor lets `check` handle each credit of 1. */
async function openCheckedWallets(check: (next: () => unknown, wallets: Wallets) => unknown) {
  const interceptor: Interceptor = {
    handle: async ({ name, payload }, next) =>
      name === 'credit' && payload === 1 ? check(next, wallets) : next(),
  };
  const wallets: Wallets = await openWallets(undefined, [interceptor]);
  return wallets;
}

test.each([
  ['throws', () => new Error('this tenant is suspended')],
  ['refuses', () => refuse(Wallet, 'declined')],
])('if an async interceptor %s, only that outbox message has no effect', async (_, createError) => {
  let rejections = 0;
  const { act, storedBalances } = await openCheckedWallets(async (__, { pause }) => {
    await pause(500);
    rejections += 1;
    throw createError();
  });
  await act('other', (ctx) => ctx.outbox(Wallet, 'from').tell.credit(1));
  await act('from', (ctx) => {
    ctx.state.balance -= 10;
    ctx.outbox(Wallet, 'to').tell.credit(10);
  });
  expect(await storedBalances('from', 'to')).toEqual([90, 110]);
  expect(rejections).toBeGreaterThan(0);
});

test('an outbox message is applied once if an interceptor calls its handler after rejecting it', async () => {
  let checks = 0;
  const wallets = await openCheckedWallets((next, { pause }) => {
    if ((checks += 1) > 1) return next();
    pause(100)
      .then(next)
      .catch(() => {});
    throw new Error('the check has timed out');
  });
  await wallets.act('other', (ctx) => ctx.outbox(Wallet, 'to').tell.credit(1));
  await wallets.simulation.advance(1_000);
  await wallets.act('to', (ctx) => (ctx.state.balance += 10));
  expect([await wallets.storedBalances('to'), checks]).toEqual([[111], 2]);
});
