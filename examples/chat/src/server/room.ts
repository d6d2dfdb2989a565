// The room entity. Its views show only what the store has acknowledged, so displayed text survives a node failure.

import { type ContextOf, durable, refuse } from '@actor/core';
import { type Line, Room } from '../contract.ts';
import { bot, mentionsBot } from '../rules.ts';
import { archiveOldLines, readPageBefore } from './history.ts';
import type { Model } from './model.ts';
import { applyEvent, lastIdOf, type RoomEvent } from './transcript.ts';

const answersMax = 3;
// An answer is stopped at this length, or when this many lines follow it. That keeps the state under its 1 MB limit.
const answerMaxLength = 1_500;
const linesAfterAnswerMax = 150;

interface Options {
  readonly node: string;
  readonly model: Model;
}

/** `calls` holds the model calls in flight, by line id. */
const local = () => ({ node: '', calls: new Map<number, AbortController>() });
type Context = ContextOf<
  typeof Room,
  { state: readonly Line[]; args: Options; local: ReturnType<typeof local>; event: RoomEvent }
>;

export const room = durable(Room, {
  state: (_: Options): readonly Line[] => [],
  local,
  apply: applyEvent,
  views: {
    recent: ({ state }) => state,
    lastId: ({ state }) => lastIdOf(state),
    host: ({ local }) => local.node,
  },
  onStart(ctx) {
    ctx.local.node = ctx.args.node;
    // Resume the answers that were interrupted when the room's previous node was killed or replaced.
    for (const answer of openAnswers(ctx.state)) ctx.afterCommit(() => writeAnswer(ctx, answer));
  },
  on: {
    post(ctx, { key, text }) {
      const id = lastIdOf(ctx.state) + 1;
      const atMs = ctx.now();
      const lines: Line[] = [{ id, key, by: ctx.headers?.['subject'] ?? '', atMs, text, status: 'done' }];
      if (mentionsBot(text)) {
        if (openAnswers(ctx.state).length >= answersMax) throw refuse(Room, 'botIsBusy');
        const answer: Line = { id: id + 1, by: bot, atMs, text: '', status: 'writing' };
        lines.push(answer);
        ctx.afterCommit(() => writeAnswer(ctx, answer));
      }
      ctx.record({ kind: 'posted', lines, archived: archiveOldLines(ctx) });
      for (const old of openAnswers(ctx.state.slice(0, -linesAfterAnswerMax)))
        endAnswer(ctx, old.id, 'stopped');
    },
    extendAnswer: (ctx, { id, text }) => ctx.record({ kind: 'wrote', id, text }),
    endAnswer: (ctx, { id, status }) => endAnswer(ctx, id, status),
    stop: (ctx, { id }) => endAnswer(ctx, id, 'stopped'),
    history: async (ctx, { before }) => readPageBefore(ctx, before),
  },
});

const openAnswers = (lines: readonly Line[]) => lines.filter(({ status }) => status === 'writing');

/** Sends the room the rest of an answer. It runs in the background, so the room handles posts and `stop` meanwhile. */
async function writeAnswer(ctx: Context, { id, text: written }: Line): Promise<void> {
  const call = new AbortController();
  ctx.local.calls.set(id, call);
  // A room that is moving handles no more messages. Its answer stays unfinished, and the next node resumes it.
  const signal = AbortSignal.any([call.signal, ctx.stopping]);
  const question = ctx.state.find((line) => line.id === id - 1)?.text ?? '';
  let [length, status]: [number, Line['status']] = [written.length, 'done'];
  try {
    for await (const text of ctx.args.model({ question, written, signal })) {
      if ((length += text.length) > answerMaxLength) status = 'stopped';
      if (status === 'stopped') break;
      await ctx.self.ask.extendAnswer({ id, text }, { signal });
    }
  } catch (error) {
    if (signal.aborted) return;
    ctx.log.warn({ err: error }, 'the answer failed');
    status = 'failed';
  }
  await ctx.self.ask.endAnswer({ id, status }, { signal: ctx.stopping });
}

function endAnswer(ctx: Context, id: number, status: Line['status']): void {
  if (!openAnswers(ctx.state).some((answer) => answer.id === id)) return;
  ctx.record({ kind: 'ended', id, status });
  ctx.afterCommit(() => {
    ctx.local.calls.get(id)?.abort();
    ctx.local.calls.delete(id);
  });
}
