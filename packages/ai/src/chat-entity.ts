// The entity that stores a chat's messages. It starts one run at a time, and moves each answer from its feed
// to the transcript when the run has ended. An answer's run and feed have the same id.

import { Buffer } from 'node:buffer';
import {
  ask,
  durable,
  type DurableContext,
  type Entity,
  live,
  message,
  type Protocol,
  protocol,
  refuse,
  type RunEnded,
  type StandardSchema,
  stream,
  tell,
  type TellSpec,
  type Undelivered,
  view,
} from '@actor/core';
import { messageOf } from '@actor/core/plugin';
import type { Feeds } from '@actor/patterns';
import type { ResultOf } from '@actor/workflow';
import { readUIMessageStream, type UIMessage, type UIMessageChunk } from 'ai';
import { z } from 'zod/v4';
import { followAnswer, maxBytes, readAnswer, sizeOf } from './answer-feed.ts';
import { pushMerged } from './durable-model.ts';
import {
  type ChatMessages,
  type ChatRequest,
  interrupted,
  type LateResult,
  type Transcript,
  withRequest,
} from './transcript.ts';
import { failureText, sliceBytes, type SliceMessages, type TurnMessages } from './turn.ts';

type Messages = ChatMessages &
  SliceMessages & {
    ended: TellSpec<RunEnded<ResultOf<TurnMessages>>>;
    notStarted: TellSpec<Undelivered<unknown>>;
    deleteFeed: TellSpec<string>;
  };
/**
 * The messages are JSON, so that every store preserves the order of their keys. `answer` is the revision of
 * the latest answer, and `ending` its last chunk if it has failed or was stopped.
 */
type State = { json: string; revision: number; answer?: number; ending?: Ending | undefined };
type Ending = { type: 'error'; errorText: string } | { type: 'finish'; finishReason: 'interrupted' };
type Args = { feeds: Feeds<string>; Turn: Protocol<TurnMessages>; keepMs: number };

/** A feed is deleted this long after its answer has ended. Readers may start during the first half. */
const feedKeepMs = 120_000;

/** Declares that a client may see all of a value. A gateway warns about a value without a schema. */
const whole = <T>() => z.unknown() as StandardSchema<T>;
const toolCallId = z.string();
const body = z.unknown().optional();
// Only `data:` URLs are allowed, because the SDK would download any other URL on the server.
const file = z.object({
  type: z.literal('file'),
  mediaType: z.string(),
  filename: z.string().optional(),
  url: z.string().startsWith('data:'),
});
const parts = z
  .array(z.discriminatedUnion('type', [z.object({ type: z.literal('text'), text: z.string() }), file]))
  .min(1);
const response = z.discriminatedUnion('state', [
  z.object({
    toolCallId,
    state: z.literal('approval-responded'),
    approved: z.boolean(),
    reason: z.string().optional(),
  }),
  z.object({ toolCallId, state: z.literal('output-available'), output: body }),
  z.object({ toolCallId, state: z.literal('output-error'), errorText: z.string() }),
]);
const request = z.object({
  message: z.object({ id: z.string().min(1), role: z.literal('user'), parts, metadata: body }).optional(),
  responses: z.array(response).optional(),
  body,
});

export const chatProtocol = (name: string): Protocol<Messages> =>
  protocol<Messages>(name, {
    send: ask(request as StandardSchema<ChatRequest>, z.int()),
    stop: ask(z.int(), z.void()),
    follow: stream(
      z.object({ revision: z.int(), after: z.int().optional() }),
      whole<{ count: number; chunks: UIMessageChunk[] }>(),
    ),
    transcript: view(undefined, whole<Transcript>()),
    slice: view<number, Uint8Array>(),
    ended: tell<RunEnded<ResultOf<TurnMessages>>>(),
    notStarted: tell<Undelivered<unknown>>(),
    deleteFeed: tell<string>(),
  });

const messagesOf = ({ json }: State) => JSON.parse(json) as UIMessage[];
const isAnswering = ({ answer, revision }: State) => answer === revision;
const answerId = (ctx: { entityId: string; state: State }) => `${ctx.entityId}/${ctx.state.answer}`;

/** A revision is a time, so a chat that is deleted and used again doesn't repeat the id of a run. */
function store(ctx: DurableContext<Messages, State, Args>, messages: UIMessage[]): void {
  ctx.state.json = JSON.stringify(messages);
  ctx.state.revision = Math.max(ctx.state.revision + 1, Math.floor(ctx.now()));
}

export const chatEntity = (Chat: Protocol<Messages>): Entity<Messages, State, Args> =>
  durable(Chat, {
    state: (_: Args): State => ({ json: '[]', revision: 0 }),
    views: {
      transcript: ({ state }) => ({
        revision: state.revision,
        isAnswering: isAnswering(state),
        messages: messagesOf(state),
      }),
      slice: ({ state }, from) => new TextEncoder().encode(state.json).slice(from, from + sliceBytes),
    },
    on: {
      send(ctx, request) {
        const { state, entityId: chatId } = ctx;
        if (isAnswering(state)) throw refuse(Chat, 'busy');
        const messages = withRequest(messagesOf(state), request);
        if (messages === undefined) throw refuse(Chat, 'mismatch');
        store(ctx, messages);
        const bytes = Buffer.byteLength(state.json);
        if (bytes > maxBytes.transcript) throw refuse(Chat, 'full');
        state.answer = state.revision;
        state.ending = undefined;
        const input = {
          chatId,
          bytes,
          body: request.body,
          messageId: request.message && `answer-${state.answer}`,
        };
        const subject = ctx.headers?.['subject'];
        ctx
          .outbox(ctx.args.Turn, answerId(ctx))
          .start(input, { subject, onEnd: 'ended', onFailure: 'notStarted' });
        ctx.deleteAfter(null);
        return state.answer;
      },
      stop(ctx, revision) {
        if (!isAnswering(ctx.state) || revision !== ctx.state.answer || ctx.state.ending) return;
        // This reason keeps `sendAutomaticallyWhen` from continuing the answer in another tab.
        ctx.state.ending = { type: 'finish', finishReason: 'interrupted' };
        ctx.outbox(ctx.args.Turn, answerId(ctx)).cancel('stopped');
      },
      async *follow(ctx, { revision, after = 0 }) {
        if (revision !== ctx.state.answer) return;
        if (isAnswering(ctx.state) || ctx.now() < ctx.state.revision + feedKeepMs / 2)
          yield* followAnswer(ctx.args.feeds, answerId(ctx), after, ctx.signal);
        for await (const transcript of live(ctx.self).transcript())
          if (transcript.revision !== revision) break;
        if (revision === ctx.state.answer && ctx.state.ending)
          yield { count: Number.MAX_SAFE_INTEGER, chunks: [{ ...ctx.state.ending }] };
      },
      ended: async (ctx, end) =>
        endAnswer(
          ctx,
          end.id,
          end.state === 'done' ? end.result : { text: failureText, cause: end.cancelled },
        ),
      notStarted: async (ctx, { to, failure }) =>
        endAnswer(ctx, to, { text: failureText, cause: failure.message }),
      deleteFeed: async (ctx, id) => ctx.args.feeds.delete(id),
    },
  });

async function endAnswer(
  ctx: DurableContext<Messages, State, Args>,
  id: string,
  failure: ResultOf<TurnMessages>,
): Promise<void> {
  const { state, args, signal } = ctx;
  await args.feeds.get(id).ask.close();
  ctx.remind(`feed ${id.split('/').at(-1)}`, { afterMs: feedKeepMs }, message('deleteFeed', id));
  if (id !== answerId(ctx)) return;
  const chunks: UIMessageChunk[] = [];
  const results: LateResult[] = [];
  for await (const added of readAnswer(args.feeds.read(id, { signal }), (result) => results.push(result)))
    for (const chunk of added.chunks) pushMerged(chunks, chunk);

  const messages = messagesOf(state);
  let answer = messages.at(-1)?.role === 'assistant' ? messages.pop() : undefined;
  const onError = (error: unknown) => (failure ??= { text: failureText, cause: messageOf(error) });
  for await (answer of readUIMessageStream({
    ...(answer && { message: answer }),
    stream: ReadableStream.from(chunks),
    onError,
  }));
  if (answer && failure)
    answer = interrupted(answer, sizeOf([chunks, results]) <= maxBytes.answer ? results : []);
  if (answer?.parts.some(({ type }) => type !== 'step-start')) messages.push(answer);
  store(ctx, messages);
  if (args.keepMs < Infinity) ctx.deleteAfter(args.keepMs);
  if (failure === undefined || state.ending) return;
  state.ending = { type: 'error', errorText: failure.text };
  ctx.log[failure.text === failureText ? 'error' : 'warn'](
    { runId: id, why: failure.cause },
    'an answer failed',
  );
}
