// The seats of one show. A seat belongs to at most one hold, which is either sold or expires.

import { durable, message, refuse } from '@actor/core';
import { type Claim, holdMs, seatCents, seatCount, Show } from './protocol.ts';

type Hold = {
  id: number;
  user: string;
  seats: readonly number[];
  expiresAtMs: number;
  status: 'held' | 'sold';
};

const statusOf = (holds: readonly Hold[], seat: number) =>
  holds.find(({ seats }) => seats.includes(seat))?.status ?? 'free';

const nextExpiry = (holds: readonly Hold[]) =>
  Math.min(...holds.filter(({ status }) => status === 'held').map(({ expiresAtMs }) => expiresAtMs));

/** Returns the buyer's unsold hold, or refuses. It checks the time, because a reminder can be late. */
function claim(holds: readonly Hold[], { holdId, buyer }: Claim, nowMs: number): Hold {
  const hold = holds.find(({ id, user }) => id === holdId && user === buyer);
  if (hold?.status !== 'held' || hold.expiresAtMs <= nowMs) throw refuse(Show, 'noSuchHold');
  return hold;
}

export const show = durable(Show, {
  state: () => ({ lastId: 0, holds: [] as Hold[] }),
  views: {
    seats: ({ state }) => Array.from({ length: seatCount }, (_, seat) => statusOf(state.holds, seat)),
  },
  on: {
    hold(ctx, seats) {
      const { holds } = ctx.state;
      if (seats.some((seat) => statusOf(holds, seat) !== 'free')) throw refuse(Show, 'taken');
      const id = ++ctx.state.lastId;
      const user = ctx.headers?.['subject'] ?? 'box-office'; // only the server's own calls have no subject
      holds.push({ id, user, seats: [...new Set(seats)], expiresAtMs: ctx.now() + holdMs, status: 'held' });
      ctx.remind('expire', { at: nextExpiry(holds) }, message('expire'));
      return id;
    },
    price: (ctx, request) => claim(ctx.state.holds, request, ctx.now()).seats.length * seatCents,
    sell(ctx, request) {
      claim(ctx.state.holds, request, ctx.now()).status = 'sold';
    },
    release(ctx, holdId) {
      ctx.state.holds = ctx.state.holds.filter(({ id }) => id !== holdId);
    },
    expire(ctx) {
      ctx.state.holds = ctx.state.holds.filter(
        (hold) => hold.status === 'sold' || hold.expiresAtMs > ctx.now(),
      );
      const at = nextExpiry(ctx.state.holds);
      if (at < Infinity) ctx.remind('expire', { at }, message('expire'));
    },
  },
});
