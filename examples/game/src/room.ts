// A room. Seats and scores are in the state, which survives a crash. The world changes with every tick, so it is
// in `local`, which costs no write, and is handed over when the room moves.

import { type ContextOf, durable, message } from '@actor/core';
import { once } from 'node:events';
import { type Match, Room } from './protocol.ts';
import { bots, createWorld, setPlayers, step, tickMs } from './world.ts';

/** A disconnected player keeps their seat and score for this long. */
export const returnWithinMs = 10_000;
const seatsMax = 8;

export type Settings = { matchMs: number };

const local = () => ({ world: createWorld(), connections: new Set<{ name: string }>() });
type Context = ContextOf<typeof Room, { state: Match; args: Settings; local: ReturnType<typeof local> }>;

/** Seats the connected players, and frees the seats of those who have not returned in time. */
function updateSeats(ctx: Context): void {
  const { seats } = ctx.state;
  const present = new Set([...bots, ...Array.from(ctx.local.connections, ({ name }) => name)]);
  for (const [index, seat] of [...seats.entries()].toReversed()) {
    if (ctx.now() >= (seat.leavesAtMs ?? Infinity)) seats.splice(index, 1);
    else if (present.has(seat.name)) seat.leavesAtMs = null;
    else seat.leavesAtMs ??= ctx.now() + returnWithinMs;
  }
  for (const name of present)
    if (seats.length < seatsMax && !seats.some((seat) => seat.name === name))
      seats.push({ name, score: 0, leavesAtMs: null });
}

function startMatch(ctx: Context): void {
  const [best] = ctx.state.seats.toSorted((a, b) => b.score - a.score);
  ctx.state.lastWinner = best?.score ? best.name : null;
  ctx.state.endsAtMs = ctx.now() + ctx.args.matchMs;
  for (const seat of ctx.state.seats) seat.score = 0;
  for (const comet of ctx.local.world.comets) comet.tail = [];
  ctx.deleteAfter(ctx.args.matchMs + 3_600_000);
}

export const room = durable(Room, {
  state: (_: Settings): Match => ({ seats: [], endsAtMs: 0, lastWinner: null }),
  local,
  handover: ['world'],
  views: { world: (ctx) => ctx.local.world, match: (ctx) => ctx.state },
  onStart: (ctx) => void ctx.every(tickMs, message('tick')),
  on: {
    // Each tab holds this stream open, so its end is the disconnect.
    async *play(ctx) {
      const connection = { name: ctx.headers?.['subject'] ?? '' };
      ctx.local.connections.add(connection);
      try {
        yield 'connected';
        if (!ctx.signal.aborted) await once(ctx.signal, 'abort');
      } finally {
        ctx.local.connections.delete(connection);
      }
    },
    steer(ctx, target) {
      const comet = ctx.local.world.comets.find(({ name }) => name === ctx.headers?.['subject']);
      if (comet) comet.target = target;
    },
    tick(ctx) {
      updateSeats(ctx);
      const names = ctx.state.seats.map(({ name }) => name);
      setPlayers(ctx.local.world, names);
      if (names.length === bots.length) return;
      if (ctx.now() >= ctx.state.endsAtMs) startMatch(ctx);
      const points = step(ctx.local.world);
      for (const seat of ctx.state.seats) seat.score += points.get(seat.name) ?? 0;
    },
  },
});
