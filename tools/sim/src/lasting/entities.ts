// The entities and the singleton of `pnpm sim lasting`. Each keeps the numbers of the calls that took effect.
import { ask, durable, message, protocol, tell } from '@actor/core';

const messages = {
  /** Replies with the position of the call in the list. */
  add: ask<number, number>(),
  read: ask<void, number[]>(),
  tick: tell(),
};
const Journal = protocol('journal', messages);
const Chief = protocol('chief', messages);

export const journal = durable(Journal, {
  // The padding makes a few calls per second fill the buffer of a stalled replica.
  state: () => ({ calls: [] as number[], padding: 'x'.repeat(400) }),
  on: { add: (ctx, call) => ctx.state.calls.push(call) - 1, read: (ctx) => ctx.state.calls, tick() {} },
});

/** Creates the singleton, which reports its epoch whenever it acts, and at least twice per second. */
export const createChief = (onAct: (epoch: number | undefined) => void) =>
  durable(Chief, {
    state: () => ({ calls: [] as number[] }),
    onStart: (ctx) => void ctx.every(500, message('tick')),
    on: {
      add(ctx, call) {
        onAct(ctx.epoch);
        return ctx.state.calls.push(call) - 1;
      },
      read: (ctx) => ctx.state.calls,
      tick: (ctx) => onAct(ctx.epoch),
    },
  });
