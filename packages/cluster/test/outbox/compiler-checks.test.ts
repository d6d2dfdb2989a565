// The compiler checks this file. Each `@ts-expect-error` is a mistake that the types must reject.

import { ask, collection, durable, protocol, tell, type Undelivered } from '@actor/core';
import { expect, test } from 'vitest';

const Account = protocol('account', {
  balance: ask<void, number>(),
  credit: tell<number, { closed: void }>(),
});
const Shipping = protocol('shipping', { run: ask<{ order: string }>(), nudge: tell() });
const Order = protocol('order', {
  go: tell(),
  unpaid: tell<Undelivered<number, { closed: void }>>(),
  any: tell<{ to: string }>(),
  other: tell<Undelivered<string>>(),
  blind: tell<Undelivered<number>>(),
  picky: tell<unknown, { no: void }>(),
});
const Ledger = collection<{ to: string; sum: number }>('ledger');

export const order = durable(Order, {
  on: {
    go(ctx) {
      const [account, run] = [ctx.outbox(Account, 'a'), ctx.outbox(Shipping, 'o-7')];
      run.start({ order: '7' }, { onFailure: 'any' });
      run.tell.nudge();
      account.tell.credit(5, { onFailure: 'unpaid' });
      // @ts-expect-error the payload has the wrong type
      account.tell.credit('5', { onFailure: 'unpaid' });
      // @ts-expect-error a message that declares refusals needs onFailure
      account.tell.credit(5);
      // @ts-expect-error other options don't replace it
      account.tell.credit(5, { ignoreBacklog: true });
      // @ts-expect-error that handler can refuse too
      account.tell.credit(5, { onFailure: 'picky' });
      // @ts-expect-error an ask can't be queued
      account.tell.balance();
      // @ts-expect-error the sender has no such message
      account.tell.credit(5, { onFailure: 'refund' });
      // @ts-expect-error that handler expects another payload
      account.tell.credit(5, { onFailure: 'other' });
      // @ts-expect-error that handler doesn't know the refusal
      account.tell.credit(5, { onFailure: 'blind' });
      // @ts-expect-error an account is not a workflow
      account.start(5);
      // @ts-expect-error the input has the wrong type
      run.start({ order: 7 });
      // @ts-expect-error the item lacks a field
      ctx.collection(Ledger).append({ to: 'b' });
    },
    unpaid(_, { failure }) {
      if (failure.reason === 'refused') failure.name satisfies 'closed';
    },
    any() {},
    other() {},
    blind() {},
    picky() {},
  },
});

test('a collection name that could not be stored is rejected', () => {
  expect(() => collection('chat history')).toThrow('1 to 64 letters');
});
