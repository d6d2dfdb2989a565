// The seats of one show. A seat belongs to at most one hold, which is either sold or expires.

import { collection, durable, message, refuse } from '@actor/core';
import { type Claim, heldSeatsMax, holdMs, seatCents, seatCount, Show } from './protocol.ts';

type Hold = { id: number; user: string | null; seats: readonly number[]; expiresAtMs: number };
type State = { lastId: number; seats: ('free' | 'held' | 'sold')[]; holds: Hold[] };

const Sales = collection<Hold>('sales');

/** Returns the buyer's hold, or refuses. It checks the time, because a reminder can be late. */
function claim({ holds }: State, { holdId, buyer }: Claim, nowMs: number): Hold {
  const hold = holds.find(({ id }) => id === holdId);
  if (hold?.user !== buyer || hold.expiresAtMs <= nowMs) throw refuse(Show, 'noSuchHold');
  return hold;
}

export const show = durable(Show, {
  state: (): State => ({ lastId: 0, seats: Array<'free'>(seatCount).fill('free'), holds: [] }),
  views: { seats: ({ state }) => state.seats },
  on: {
    hold(ctx, seats) {
      for (const seat of seats) {
        if (ctx.state.seats[seat] !== 'free') throw refuse(Show, 'taken');
        ctx.state.seats[seat] = 'held';
      }
      const { holds } = ctx.state;
      const user = ctx.headers?.['subject'] ?? null; // null is the box office: the server's own calls
      const held = holds.filter((hold) => hold.user === user).flatMap((hold) => hold.seats);
      if (user !== null && held.length + seats.length > heldSeatsMax) throw refuse(Show, 'tooMany');
      if (holds.length === 0) ctx.remind('expire', { afterMs: holdMs }, message('expire'));
      holds.push({ id: ++ctx.state.lastId, user, seats, expiresAtMs: ctx.now() + holdMs });
      return ctx.state.lastId;
    },
    price: (ctx, request) => claim(ctx.state, request, ctx.now()).seats.length * seatCents,
    sell(ctx, request) {
      const hold = claim(ctx.state, request, ctx.now());
      for (const seat of hold.seats) ctx.state.seats[seat] = 'sold';
      ctx.collection(Sales).put(`${hold.id}`, hold);
      ctx.state.holds.splice(ctx.state.holds.indexOf(hold), 1);
    },
    isSold: async (ctx, { holdId, buyer }) => (await ctx.collection(Sales).get(`${holdId}`))?.user === buyer,
    async release(ctx, holdId) {
      const sale = await ctx.collection(Sales).get(`${holdId}`);
      for (const seat of sale?.seats ?? []) ctx.state.seats[seat] = 'free';
      ctx.collection(Sales).delete(`${holdId}`);
    },
    expire(ctx) {
      const { holds, seats } = ctx.state;
      const next = holds.find((hold) => hold.expiresAtMs > ctx.now()); // the oldest holds come first
      const expired = holds.splice(0, next ? holds.indexOf(next) : holds.length);
      for (const seat of expired.flatMap((hold) => hold.seats)) seats[seat] = 'free';
      if (next) ctx.remind('expire', { at: next.expiresAtMs }, message('expire'));
    },
  },
});
