// One entity per user that stores read positions. All of the user's devices watch it, so a line read on one
// device is read on all.

import { durable } from '@actor/core';
import { type Marks, Reader } from '../contract.ts';
import { tokenTtlMs } from './guests.ts';

export const reader = durable(Reader, {
  state: (): Marks => ({}),
  views: { marks: ({ state }) => state },
  on: {
    read(ctx, { room, id }) {
      // A guest can't return after their token expires.
      if (Object.keys(ctx.state).length === 0) ctx.deleteAfter(tokenTtlMs);
      if (id > (ctx.state[room] ?? 0)) ctx.state[room] = id;
    },
  },
});
