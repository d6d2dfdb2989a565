// The entity used in the rolling restart. It persists each line before replying, and streams its lines.
import { ask, durable, FeedSource, protocol, stream, type StandardSchema, tell } from '@actor/core';

export interface Line {
  /** A unique message id. */
  readonly id: string;
  /** The send time, on the clock of the client process. */
  readonly sentMs: number;
}

/**
 * Returns a schema that accepts anything. The gateway requires schemas, but validation is not being measured.
 */
const anySchema = <T>(): StandardSchema<T> => ({
  '~standard': { version: 1, vendor: 'bench', validate: (value) => ({ value: value as T }) },
});

export const Room = protocol('room', {
  say: ask(anySchema<Line>(), anySchema<number>()),
  post: tell(anySchema<Line>()),
  history: ask(undefined, anySchema<Line[]>()),
  lines: stream(anySchema<number>(), anySchema<Line & { readonly number: number }>()),
});

export const defineRoom = (streamsMax: number | undefined) =>
  durable(Room, {
    streamsMax,
    state: () => ({ lines: [] as Line[] }),
    local: () => ({ changes: new FeedSource<void>() }),
    apply(state, line: Line) {
      state.lines.push(line);
    },
    on: {
      say(ctx, line) {
        ctx.record(line);
        ctx.afterCommit(() => ctx.local.changes.publish());
        return ctx.state.lines.length;
      },
      post(ctx, line) {
        ctx.record(line);
        ctx.afterCommit(() => ctx.local.changes.publish());
      },
      history: (ctx) => ctx.state.lines,
      async *lines(ctx, after) {
        const { local, signal } = ctx;
        const changes = local.changes.open({ signal, bufferMax: 1 });
        for (let number = after; !signal.aborted;) {
          const line = ctx.state.lines[number];
          if (line === undefined) await changes.next();
          else yield { ...line, number: (number += 1) };
        }
      },
    },
  });
