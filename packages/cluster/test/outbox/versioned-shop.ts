// An application whose message `credit` changes its payload type: a number in version 1, `{ amount }` in version 2 and
// `{ cents }` in version 3. A handler that gets another version's payload makes a balance NaN.

import { ask, durable, message, protocol, refuse, tell, type TellSpec, type Undelivered } from '@actor/core';

type Returned = Undelivered<unknown, { closed: void }>;

export interface Version {
  readonly credit: TellSpec<unknown, { closed: void }>;
  readonly toPayload: (sum: number) => unknown;
  readonly toSum: (payload: never) => number;
  readonly refund?: TellSpec<Returned>;
}

export const first: Version = {
  credit: tell<unknown, { closed: void }>(),
  toPayload: (sum) => sum,
  toSum: (sum: number) => sum * 1,
};
export const second: Version = {
  credit: tell({ version: 2, migrate: (amount: number) => ({ amount }) }),
  toPayload: (amount) => ({ amount }),
  toSum: ({ amount }: { amount: number }) => amount * 1,
};
export const third: Version = {
  credit: tell({
    version: 3,
    migrate: (old: number | { amount: number }, version) => ({
      cents: 100 * (version === 1 ? (old as number) : (old as { amount: number }).amount),
    }),
  }),
  toPayload: (sum) => ({ cents: 100 * sum }),
  toSum: ({ cents }: { cents: number }) => cents / 100,
};

export function defineShop({ credit, toPayload, toSum, refund = tell<Returned>() }: Version) {
  const Shop = protocol('shop', { credit, creditLater: ask<number>(), balance: ask<void, number>() });
  const ShopWithoutRefusals = protocol('shop', {
    credit: tell<unknown>({ version: credit.version, migrate: credit.migrate }),
  });
  const Payer = protocol('payer', {
    pay: ask<{ to: string; sum: number; isAnonymous?: boolean }>(),
    refund,
    balance: ask<void, number>(),
  });
  const shop = durable(Shop, {
    state: () => ({ balance: 0 }),
    on: {
      credit(ctx, payload) {
        if (ctx.entityId === 'closed') throw refuse(Shop, 'closed');
        ctx.state.balance += toSum(payload as never);
      },
      creditLater(ctx, sum) {
        for (const name of ['one', 'other'])
          ctx.remind(name, { afterMs: 60_000 }, message('credit', toPayload(sum)));
      },
      balance: (ctx) => ctx.state.balance,
    },
  });
  const payer = durable(Payer, {
    state: () => ({ balance: 0 }),
    on: {
      pay(ctx, { to, sum, isAnonymous }) {
        ctx.state.balance -= sum;
        if (isAnonymous) ctx.outbox(ShopWithoutRefusals, to).tell.credit(toPayload(sum));
        else ctx.outbox(Shop, to).tell.credit(toPayload(sum), { onFailure: 'refund' });
      },
      refund: (ctx, { payload }) => void (ctx.state.balance += toSum(payload as never)),
      balance: (ctx) => ctx.state.balance,
    },
  });
  return { Shop, Payer, shop, payer };
}
