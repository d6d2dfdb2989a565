// A room. It records each line, and each word of the bot, before any page sees it. So what a page has shown outlives the room's node.

import { actor, FeedSource, type HandlerContext, refuse } from '@actor/core';
import { type Line, Room } from '../contract.ts';
import { asksBot, bot, homeBeatMs, pageLines } from '../rules.ts';
import { nowAndOnChange } from './changes.ts';
import type { Model } from './model.ts';
import { applied, lineOf, type RoomEvent } from './transcript.ts';

const answersMax = 3;
/** With the limits in rules.ts, this keeps a room below the million bytes that an entity may store. */
const answerMaxLength = 1_500;

interface Options {
  readonly node: string;
  readonly model: Model;
  /** Tells all pages the id of the last line. */
  readonly announce: (id: number) => void;
}

interface Local {
  readonly changes: FeedSource<void>;
  /** The calls to the model that are under way, by the id of their line. */
  readonly calls: Map<number, AbortController>;
}

type Context = HandlerContext<(typeof Room)['messages'], readonly Line[], Options, Local>;

export const room = actor(Room, {
  state: (_: Options): readonly Line[] => [],
  local: (): Local => ({ changes: new FeedSource(), calls: new Map() }),
  apply: applied,
  streamsMax: 5_000,
  onStart(ctx) {
    // The last node of this room was killed or replaced in the middle of these answers.
    for (const line of ctx.state) if (line.status === 'writing') write(ctx, line);
  },
  onStop(ctx) {
    for (const call of ctx.local.calls.values()) call.abort();
  },
  on: {
    async post(ctx, { key, text }) {
      const id = (ctx.state.at(-1)?.id ?? 0) + 1;
      const atMs = ctx.now();
      const line: Line = { id, key, by: ctx.headers?.['subject'] ?? '', atMs, text, status: 'done' };
      const answer: Line = { id: id + 1, by: bot, atMs, text: '', status: 'writing' };
      const isQuestion = asksBot(text);
      if (isQuestion && ctx.local.calls.size >= answersMax) throw refuse(Room, 'botIsBusy');
      // One write for both, so that no kill leaves a question without its answer.
      await record(ctx, { kind: 'posted', lines: isQuestion ? [line, answer] : [line] });
      ctx.args.announce(isQuestion ? answer.id : id);
      if (isQuestion) write(ctx, answer);
    },
    async *lines(ctx, { after = (ctx.state.at(-1)?.id ?? 0) - pageLines }) {
      for await (const _ of nowAndOnChange(ctx.local.changes, ctx.signal)) {
        const fresh = ctx.state.filter(({ id }) => id > after);
        after = fresh.at(-1)?.id ?? after;
        yield* fresh;
      }
    },
    history: (ctx, { before = Infinity }) => ctx.state.filter(({ id }) => id < before).slice(-pageLines),
    async *answer(ctx, { id, from }) {
      for await (const _ of nowAndOnChange(ctx.local.changes, ctx.signal)) {
        const { text, status } = lineOf(ctx.state, id) ?? { text: '', status: 'stopped' };
        if (text.length > from || status !== 'writing') yield { text: text.slice(from), status };
        if (status !== 'writing') return;
        from = Math.max(from, text.length);
      }
    },
    stop: (ctx, { id }) => end(ctx, id, 'stopped'),
    async *home(ctx) {
      yield ctx.args.node;
      for await (const _ of ctx.every(homeBeatMs)) yield ctx.args.node;
    },
  },
});

/** Records the event, and then wakes the streams. */
async function record(ctx: Context, event: RoomEvent): Promise<void> {
  await ctx.record(event);
  ctx.local.changes.publish();
}

/** Lets the model go on with a line. The room waits for the model beside its mailbox, so it takes posts and "stop" meanwhile. */
function write(ctx: Context, { id, text: written }: Line): void {
  const call = new AbortController();
  ctx.local.calls.set(id, call);
  const question = lineOf(ctx.state, id - 1)?.text ?? '';
  const words = ctx.args.model({ question, written, signal: call.signal })[Symbol.asyncIterator]();

  // A timer runs in turn with the handlers, and never after the room has left this node.
  const inTurn = (body: () => Promise<void>): void => {
    if (!call.signal.aborted) ctx.after(0, body);
  };
  const fail = (error: unknown) => async (): Promise<void> => {
    ctx.log.warn({ err: error }, 'the model has failed');
    await end(ctx, id, 'failed');
  };
  const take = (word: IteratorResult<string>) => async (): Promise<void> => {
    const line = lineOf(ctx.state, id);
    if (word.done || line?.status !== 'writing') return end(ctx, id, 'done');
    if (line.text.length + word.value.length > answerMaxLength) return end(ctx, id, 'stopped');
    await record(ctx, { kind: 'wrote', id, text: word.value });
    next();
  };
  const next = (): void => void words.next().then(take, fail).then(inTurn);
  next();
}

async function end(ctx: Context, id: number, status: Line['status']): Promise<void> {
  ctx.local.calls.get(id)?.abort();
  ctx.local.calls.delete(id);
  if (lineOf(ctx.state, id)?.status === 'writing') await record(ctx, { kind: 'ended', id, status });
}
