// The catalogue of open auctions, which runs as a cluster singleton.

import { ask, durable, protocol, tell } from '@actor/core';

export interface Lot {
  readonly id: string;
  readonly endsAtMs: number;
}

export const Catalogue = protocol('catalogue', { add: tell<Lot>(), open: ask<void, readonly Lot[]>() });

export const catalogue = durable(Catalogue, {
  state: () => ({ lots: [] as readonly Lot[] }),
  on: {
    add(ctx, lot) {
      const others = ctx.state.lots.filter(({ id, endsAtMs }) => id !== lot.id && endsAtMs > ctx.now());
      ctx.state.lots = [...others, lot];
    },
    open: (ctx) => ctx.state.lots.filter(({ endsAtMs }) => endsAtMs > ctx.now()),
  },
});
