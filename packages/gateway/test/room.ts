// The chat room protocol and actor that the tests expose.
import { actor, ask, FeedSource, protocol, refusals, refuse, stream, tell, topic } from '@actor/core';
import { z } from 'zod';

const line = z.object({ id: z.number(), by: z.string(), text: z.string() });
export type Line = z.infer<typeof line>;

export const Room = protocol('room', {
  say: ask(z.string().min(1), z.number(), refusals({ tooLoud: z.object({ atMost: z.number() }) })),
  post: tell(z.string()),
  lines: stream(z.object({ after: z.number() }), line),
  history: ask(undefined, z.array(line)),
  echo: ask(z.unknown(), z.unknown()),
  me: ask(undefined, z.object({ name: z.string() })),
  raw: ask(undefined, z.unknown()),
  wait: ask(z.number(), z.number()),
  fail: ask(),
  secret: ask<void, string>(),
});
export const exposed = ['say', 'post', 'lines', 'history', 'echo', 'me', 'raw', 'wait', 'fail'] as const;

export const prices = topic('prices', z.object({ cents: z.number(), pad: z.string().optional() }));

/** The state of the rooms that a test can inspect and control. */
export interface RoomControls {
  readonly lines: Line[];
  readonly changes: FeedSource<void>;
  readonly signals: AbortSignal[];
  raw: unknown;
  pause(ms: number): Promise<void>;
}

export const createRoomControls = (pause: RoomControls['pause']): RoomControls => ({
  lines: [],
  changes: new FeedSource(),
  signals: [],
  raw: undefined,
  pause,
});

export function createRoom(controls: RoomControls) {
  const add = (by: string | undefined, text: string): number => {
    controls.lines.push({ id: controls.lines.length + 1, by: by ?? '', text });
    controls.changes.publish();
    return controls.lines.length;
  };
  return actor(Room, {
    streamsMax: 1_000,
    on: {
      say(ctx, text) {
        if (text.length > 3 && text === text.toUpperCase() && /[A-Z]/.test(text))
          throw refuse(Room, 'tooLoud', { atMost: 3 });
        return add(ctx.headers?.['subject'], text);
      },
      post: (ctx, text) => void add(ctx.headers?.['subject'], text),
      async *lines(ctx, { after }) {
        controls.signals.push(ctx.signal);
        await using changes = controls.changes.open({ signal: ctx.signal, bufferMax: 1 });
        for (let at = after; !ctx.signal.aborted;) {
          const next = controls.lines[at];
          if (next === undefined) await changes.next();
          else yield ((at += 1), next);
        }
      },
      history: () => controls.lines,
      echo: (_, value) => value,
      me: (ctx) => ({ name: ctx.headers?.['subject'] ?? '', passwordHash: 'argon2id$secret' }),
      raw: () => controls.raw,
      async wait(ctx, ms) {
        controls.signals.push(ctx.signal);
        await controls.pause(ms);
        return ms;
      },
      fail() {
        throw new Error('postgres://user:password@db is away');
      },
      secret: () => 'secret',
    },
  });
}
