// The entity of the rolling restart: it records each line before it answers, and streams its lines.
import { actor, ask, FeedSource, protocol, stream, type StandardSchema, tell } from '@actor/core';

export interface Line {
  /** No two messages have the same. */
  readonly id: string;
  /** By the clock of the clients' process. */
  readonly sentMs: number;
}

/** A gateway takes no payload without a schema, and checking is not what is measured. */
const any = <T>(): StandardSchema<T> => ({
  '~standard': { version: 1, vendor: 'bench', validate: (value) => ({ value: value as T }) },
});

export const Room = protocol('room', {
  say: ask(any<Line>(), any<number>()),
  post: tell(any<Line>()),
  history: ask(undefined, any<Line[]>()),
  lines: stream(any<number>(), any<Line & { readonly number: number }>()),
});

export const roomOf = (streamsMax: number | undefined) =>
  actor(Room, {
    streamsMax,
    state: () => ({ lines: [] as Line[] }),
    local: () => ({ changes: new FeedSource<void>() }),
    apply(state, line: Line) {
      state.lines.push(line);
    },
    on: {
      async say(ctx, line) {
        await ctx.record(line);
        ctx.local.changes.publish();
        return ctx.state.lines.length;
      },
      async post(ctx, line) {
        await ctx.record(line);
        ctx.local.changes.publish();
      },
      history: (ctx) => ctx.state.lines,
      async *lines({ state, local, signal }, after) {
        const changes = local.changes.open({ signal, bufferMax: 1 });
        for (let number = after; !signal.aborted;) {
          const line = state.lines[number];
          if (line === undefined) await changes.next();
          else yield { ...line, number: (number += 1) };
        }
      },
    },
  });
