// Tests that a message which an entity() rejects leaves the entity's background work alone.

import { type Interceptor, refuse } from '@actor/core';
import { describe, expect, test } from 'vitest';
import { openWallets, Wallet } from './wallets.ts';

type Wallets = Awaited<ReturnType<typeof openWallets>>;

/** Makes the wallet "from" credit 10 in the background, 200 ms from now. Resolves with the outcome of its save. */
async function payInBackground({ act, pause }: Wallets, debit = 10): Promise<{ outcome: Promise<string> }> {
  let outcome = Promise.resolve('not started');
  await act('from', (ctx) => {
    const pay = async (): Promise<string> => {
      await pause(200);
      ctx.state.balance -= debit;
      ctx.outbox(Wallet, 'to').tell.credit(10);
      await ctx.save();
      return 'saved';
    };
    ctx.work((outcome = pay().catch(() => 'failed')));
  });
  return { outcome };
}

/** Opens wallets whose interceptor lets `check` handle each credit of 1. */
async function openCheckedWallets(check: (next: () => unknown, wallets: Wallets) => unknown) {
  const interceptor: Interceptor = {
    handle: async ({ name, payload }, next) =>
      name === 'credit' && payload === 1 ? check(next, wallets) : next(),
  };
  const wallets: Wallets = await openWallets(undefined, [interceptor]);
  return wallets;
}

describe.each([
  ['throws', () => new Error('this tenant is suspended')],
  ['refuses', () => refuse(Wallet, 'declined')],
])('if an async interceptor %s', (_, createError) => {
  test.each([
    [
      'an outbox message',
      ({ act }: Wallets) => act('other', (ctx) => ctx.outbox(Wallet, 'from').tell.credit(1)),
    ],
    ['a plain message', async ({ wallets }: Wallets) => wallets.get('from').tell.credit(1)],
  ])('for %s, background work still stores its change and its message', async (__, send) => {
    const wallets = await openCheckedWallets(async (___, { pause }) => {
      await pause(500);
      throw createError();
    });
    const { outcome } = await payInBackground(wallets);
    await send(wallets);
    expect(await wallets.simulation.settle(outcome)).toBe('saved');
    expect(await wallets.storedBalances('from', 'to')).toEqual([90, 110]);
  });
});

test('a handler that refuses without a change keeps the message of a save that waits for it', async () => {
  const wallets = await openWallets();
  const { outcome } = await payInBackground(wallets, 0);
  await wallets.act('other', (ctx) => ctx.outbox(Wallet, 'from').tell.refuseAfter(500));
  expect(await wallets.simulation.settle(outcome)).toBe('saved');
  expect(await wallets.storedBalances('to')).toEqual([110]);
});

test('the save of background work fails if a refusing handler discards the messages of both', async () => {
  const wallets = await openWallets();
  const { outcome } = await payInBackground(wallets, 0);
  const refused = wallets.act('from', async (ctx) => {
    ctx.outbox(Wallet, 'to').tell.credit(5);
    await wallets.pause(500);
    throw refuse(Wallet, 'declined');
  });
  await expect(refused).rejects.toMatchObject({ code: 'ACTOR_REFUSED' });
  expect(await wallets.simulation.settle(outcome)).toBe('failed');
  expect(await wallets.storedBalances('to')).toEqual([100]);
});

test('an outbox message is applied once if an interceptor calls its handler after rejecting it', async () => {
  let isFirst = true;
  const wallets = await openCheckedWallets((next, { pause }) => {
    if (!isFirst) return next();
    isFirst = false;
    pause(100)
      .then(next)
      .catch(() => {});
    throw new Error('the check has timed out');
  });
  await wallets.act('other', (ctx) => ctx.outbox(Wallet, 'to').tell.credit(1));
  await wallets.simulation.advance(1_000);
  await wallets.act('to', (ctx) => ctx.save());
  expect(await wallets.storedBalances('to')).toEqual([101]);
});
