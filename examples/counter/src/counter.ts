// The counter entity. It replies only after a majority of the nodes has stored the new total.

import { durable } from '@actor/core';
import { Counter } from './contract.ts';

export const counter = durable(Counter, {
  state: (_: { node: string }) => ({ total: 0 }),
  on: {
    add(ctx, amount) {
      ctx.state.total += amount;
      return { total: ctx.state.total, node: ctx.args.node, epoch: ctx.epoch };
    },
    read: ({ state, args, epoch }) => ({ total: state.total, node: args.node, epoch }),
  },
});
