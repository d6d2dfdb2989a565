// The application: a shopping cart entity that persists each added item before it replies.

import { defineApp } from '@actor/cluster';
import { ask, durable, protocol } from '@actor/core';

export const Cart = protocol('cart', { add: ask<string, number>(), items: ask<void, readonly string[]>() });

const cart = durable(Cart, {
  state: () => ({ items: [] as string[] }),
  apply: (state, item: string) => void state.items.push(item),
  on: {
    add(ctx, item) {
      ctx.record(item);
      return ctx.state.items.length;
    },
    items: (ctx) => ctx.state.items,
  },
});

export const app = defineApp((cluster) => cluster.entities(cart));
