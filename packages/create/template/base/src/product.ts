// A product knows its price and counts its sales. Every id exists, and starts with the initial state.

import { durable } from '@actor/core';
import { Product } from './protocol.ts';

export const product = durable(Product, {
  state: () => ({ cents: 500, soldCount: 0 }),
  views: { sales: ({ state }) => ({ sold: state.soldCount }) },
  on: {
    price: (ctx) => ctx.state.cents,
    sold(ctx) {
      ctx.state.soldCount += 1;
    },
    // #if workflow
    returned(ctx) {
      ctx.state.soldCount -= 1;
    },
    // #end
  },
});
