// Tests the outbox together with statements that join the write, as `db.onCommit` adds them.

import { memoryStateStore, type StateStore } from '@actor/core';
import { expect, test } from 'vitest';
import { openWallets, Wallet } from './wallets.ts';

function storeWithTransactions(): StateStore {
  const store: StateStore = memoryStateStore()();
  const extension: Partial<StateStore> = { saveWithin: (_, ...write) => store.save(...write) };
  return Object.assign(store, extension);
}

const runTransaction = (body: (connection: object, transaction: object) => Promise<void>) => body({}, {});

test('a handler can add outbox messages before and after its statements', async () => {
  const { act, storedBalances } = await openWallets(storeWithTransactions());
  let statements = 0;
  await act('from', (ctx) => {
    ctx.state.balance -= 10;
    ctx.outbox(Wallet, 'to').tell.credit(10);
    ctx.joinCommit(runTransaction, () => (statements += 1));
    ctx.state.balance -= 1;
    ctx.outbox(Wallet, 'to').tell.credit(1);
  });
  expect([await storedBalances('from', 'to'), statements]).toEqual([[89, 111], 1]);
});

test('adding an outbox message inside the statements fails the call, and nothing is stored', async () => {
  const { act, storedBalances } = await openWallets(storeWithTransactions());
  const paying = act('from', (ctx) => {
    ctx.state.balance -= 10;
    ctx.joinCommit(runTransaction, () => ctx.outbox(Wallet, 'to').tell.credit(10));
  });
  await expect(paying).rejects.toThrow('The handler has ended');
  expect(await storedBalances('from', 'to')).toEqual([100, 100]);
});
