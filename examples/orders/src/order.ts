// The order entity. An order expires if its checkout doesn't start in time.

import { durable, message } from '@actor/core';
import { Checkout, Order } from './protocols.ts';

interface OrderState {
  status: 'empty' | 'placed' | 'accepted' | 'shipped' | 'cancelled' | 'expired';
  customer: string;
  cents: number;
  placedMs: number;
}

/** How long an expired order stays visible before it is deleted. */
const expiredRetentionMs = 30 * 86_400_000;

/** The index that `find` and the SQL reports use to query orders. */
export const orderIndex = {
  fields: ({ placedMs, ...order }: OrderState) => ({ ...order, placedAt: new Date(placedMs) }),
  lists: [['customer', 'placedAt']],
} as const;
export type OrderFields = ReturnType<typeof orderIndex.fields>;

export const order = durable(Order, {
  state: (): OrderState => ({ status: 'empty', customer: '', cents: 0, placedMs: 0 }),
  on: {
    place(ctx, { customer, cents, payWithinMs }) {
      if (ctx.state.status !== 'empty') return;
      ctx.state = { status: 'placed', customer, cents, placedMs: ctx.now() };
      ctx.remind('payment', { afterMs: payWithinMs }, message('expire'));
    },
    checkOut(ctx) {
      if (ctx.state.status !== 'placed') return;
      ctx.state.status = 'accepted';
      ctx.forget('payment');
      // The handler is one transaction, so a crash can't leave an accepted order without a checkout.
      ctx.outbox(Checkout, ctx.entityId).start({ cents: ctx.state.cents });
    },
    close(ctx, status) {
      if (ctx.state.status === 'accepted') ctx.state.status = status;
    },
    expire(ctx) {
      if (ctx.state.status !== 'placed') return;
      ctx.state.status = 'expired';
      ctx.deleteAfter(expiredRetentionMs);
    },
  },
});
