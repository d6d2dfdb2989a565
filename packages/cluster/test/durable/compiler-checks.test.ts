// The compiler checks this file. Each `@ts-expect-error` is a mistake that the types must reject.

import { ask, durable, message, protocol, resume, stream, tell, view } from '@actor/core';
import { expect, test } from 'vitest';

const Cart = protocol('cart', {
  add: ask<string, string[]>(),
  expire: tell(),
  follow: stream<void, string[]>(),
  count: view<void, number>(),
});
const Tally = protocol('tally', { add: tell<number>() });

export const cart = durable(Cart, {
  state: ({ limit }: { limit: number }) => ({ skus: [] as string[], limit }),
  local: () => ({ hits: 0 }),
  migrate: { 1: { state: (old: { skus: string[] }) => ({ ...old, limit: 10 }) } },
  views: { count: ({ state }) => state.skus.length },
  onStart: (ctx) => void (ctx.state.limit = ctx.args.limit),
  // @ts-expect-error onStop can't change the state
  onStop: (ctx) => void (ctx.state.limit = 0),
  on: {
    add(ctx, sku) {
      ctx.state.skus.push(sku + ctx.entityId.charAt(ctx.local.hits));
      ctx.remind('expire', { afterMs: 1 }, message('expire'));
      return ctx.state.skus;
    },
    expire(ctx) {
      // @ts-expect-error there is no save
      ctx.save();
      // @ts-expect-error a timer sends a message
      ctx.after(1, () => {});
      // @ts-expect-error the protocol has no such message
      ctx.remind('expire', { afterMs: 1 }, message('close'));
      // @ts-expect-error the definition has no apply
      ctx.record('emptied');
    },
    async *follow(ctx) {
      // @ts-expect-error a stream can't change the state
      ctx.state.skus.push('tea');
      yield ctx.state.skus;
    },
  },
});

export const tally = durable(Tally, {
  state: () => ({ sum: 0 }),
  apply: (state, event: { added: number }) => void (state.sum += event.added),
  on: {
    add(ctx, added) {
      ctx.record({ added });
      // @ts-expect-error the event has the wrong type
      ctx.record({ removed: added });
    },
  },
});

export const mistakes = () => [
  // @ts-expect-error nothing restarts
  durable(Tally, { on: { add() {} }, supervise: resume() }),
  // @ts-expect-error the view has no function
  durable(Cart, { on: cart.definition.on as never }),
  durable(Tally, {
    state: () => ({ sum: 0 }),
    // @ts-expect-error the migration doesn't produce the state
    migrate: { 1: { state: () => ({ total: 0 }) } },
    on: { add() {} },
  }),
];

test('the definitions that the compiler accepts are valid at run time', () => {
  expect([cart.isDurable, tally.protocol.name]).toEqual([true, 'tally']);
});
