// Tests the parts of a handler that keep running after the handler was rolled back.

import { refuse } from '@actor/core';
import { expect, test } from 'vitest';
import { openWallets, Wallet } from './wallets.ts';

test('a branch of Promise.all cannot send a message after another branch has caused a rollback', async () => {
  const { simulation, act, storedBalances, pause } = await openWallets();
  const paying = act('from', (ctx) =>
    Promise.all(
      [10, 20, 30].map(async (checkMs) => {
        ctx.state.balance -= 10;
        await pause(checkMs);
        if (checkMs === 20) throw refuse(Wallet, 'declined');
        ctx.outbox(Wallet, 'to').tell.credit(10);
      }),
    ),
  );
  await expect(paying).rejects.toMatchObject({ code: 'ACTOR_REFUSED' });
  await simulation.advance(100);
  await act('from', (ctx) => (ctx.state.balance += 1));
  expect(await storedBalances('from', 'to')).toEqual([101, 100]);
});

test('a branch of Promise.all cannot change the state after another branch has caused a rollback', async () => {
  const { act, storedBalances, pause } = await openWallets();
  const paying = act('from', (ctx) => {
    ctx.outbox(Wallet, 'to').tell.credit(10);
    const debit = async (): Promise<void> => {
      await pause(30);
      ctx.state.balance -= 10;
    };
    return Promise.all([debit(), Promise.reject(refuse(Wallet, 'declined'))]);
  });
  await expect(paying).rejects.toMatchObject({ code: 'ACTOR_REFUSED' });
  expect(await storedBalances('from', 'to')).toEqual([100, 100]);
});
