// The workflow function that runs the application's `streamText` for one answer.

import { Buffer } from 'node:buffer';
import type { AskSpec, Logger, Protocol, ViewSpec } from '@actor/core';
import { messageOf } from '@actor/core/plugin';
import {
  FinalError,
  type InputOf,
  isInOrder,
  type ResultOf,
  type Run,
  guardEffects,
  type RunStepContext,
} from '@actor/workflow';
import {
  type LanguageModel,
  type TextStreamPart,
  type ToolSet,
  toUIMessageStream,
  type UIMessageChunk,
} from 'ai';
import { type AnswerWriter, answerMaxBytes, sizeOf } from './answer-writer.ts';
import { type AttachmentOptions, withAttachments } from './attachments.ts';
import { DeferredOutputs } from './deferred-outputs.ts';
import { type ModelStepOptions, observedModel } from './durable-model.ts';
import { observedTools, type ToolStepOptions } from './durable-tools.ts';
import type { PrefixReference } from './shared-prefix.ts';
import { ToolErrorFilter } from './tool-error-filter.ts';
import { withoutSdkContent } from './redaction.ts';
import type { LateResult, StoredMessage, ToolResponse } from './transcript.ts';

/**
 * The protocol of an answer's run. If the answer has failed, its result has a `text` for the user, and a
 * `cause` for the log.
 */
export type TurnMessages = {
  run: AskSpec<
    {
      chatId: string;
      messageId: string | undefined;
      bytes: number;
      prefix?: PrefixReference | undefined;
      body: unknown;
      deferred?: Exclude<ToolResponse, { state: 'approval-responded' }>[] | undefined;
    },
    { text: string; cause: string } | undefined
  >;
};

/** The context in which the application writes one answer. */
export interface Turn {
  /** The answer's run. `run.startedBy` is the user. */
  readonly run: Run<TurnMessages>;
  readonly chatId: string;
  /** The newest stored messages, up to 500 kB, for `convertToModelMessages`. */
  readonly messages: StoredMessage[];
  /** The `body` option of the page's `sendMessage`. Validate it before you use it. */
  readonly body: unknown;
  /** Works like {@link durableModel}, and shows the model's text to the user while it arrives. */
  readonly model: (
    model: LanguageModel,
    options?: ModelStepOptions & AttachmentOptions,
  ) => Exclude<LanguageModel, string>;
  /** Works like {@link durableTools}, and shows each call and its progress. Pass the page's tools too. */
  readonly tools: <T extends ToolSet>(tools: T, options?: ToolStepOptions) => T;
}

/**
 * The result of `streamText`, or a UI message stream. Only the former shows reasoning while it arrives, and
 * the result of a tool that finishes after Stop.
 */
export type Answer = { readonly stream: AsyncIterable<{ type: string }> } | ReadableStream<UIMessageChunk>;

/** A run stores the part of the transcript that follows its `prefix`. It reads slices, each of which fits into an entity's reply to a run. */
export const sliceBytes = 60_000;
export const failureText = 'The answer failed. Try again.';
export type SliceMessages = { slice: ViewSpec<number, Uint8Array, object, false> };

/** The options of the `show` steps. One loop requests them all, in the order of its chunks. */
const inOrder: object = { [isInOrder]: () => true };

interface TurnParts {
  readonly Chat: Protocol<SliceMessages>;
  readonly writer: AnswerWriter;
  readonly log: Logger;
  readonly addLateResult: (result: LateResult) => Promise<void>;
}

export async function runTurn(
  run: Run<TurnMessages>,
  { chatId, messageId, bytes, prefix, body, deferred = [] }: InputOf<TurnMessages>,
  { Chat, writer, log, addLateResult }: TurnParts,
  answer: (turn: Turn) => Answer | PromiseLike<Answer>,
): Promise<ResultOf<TurnMessages>> {
  const outputs = new DeferredOutputs(await readMessages(run, Chat, { chatId, bytes, prefix }), deferred);

  const { step, toolStep } = guardSteps(run, writer);
  const modelStep: Run['step'] = (name, work, options) => {
    outputs.requireVerified();
    return step(name, work, options);
  };
  let failure: ResultOf<TurnMessages>;
  const fail = (error: unknown): void => {
    const cause = messageOf(withoutSdkContent(error)).slice(0, 1_000);
    failure ??= { text: error instanceof FinalError ? cause : failureText, cause };
  };
  const toolErrors = new ToolErrorFilter(log);
  const flushes: Promise<void>[] = [];
  const flush = () => flushes.push(step('show', () => {}, inOrder).then(() => writer.endReplayable(), fail));

  // An answer that continues after an approval keeps its message, and has no id of its own.
  if (messageId !== undefined) writer.add({ type: 'start', messageId });
  try {
    const result = await answer({
      run,
      chatId,
      body,
      messages: outputs.messages,
      model: (model, { loadAttachment, attachmentsMaxBytes, ...options } = {}) => {
        const loading = withAttachments(model, { loadAttachment, attachmentsMaxBytes }, log);
        return observedModel({ step: modelStep }, loading, options, writer.draft);
      },
      tools(tools, options) {
        writer.declareTools(tools);
        outputs.verify(tools, writer);
        return observedTools({ step: toolStep }, tools, options, {
          onError: (toolCallId, error) => toolErrors.record(toolCallId, error, 'step'),
          // If this write fails, the outcome stays unknown.
          onLateResult: async (late) => (writer.showsAll ? addLateResult(late).catch(() => {}) : undefined),
        });
      },
    });
    writer.showsAll = 'stream' in result;
    for await (const chunk of 'stream' in result ? chunksOf(result.stream, fail, toolErrors) : result) {
      if (chunk.type === 'error') fail(new FinalError(chunk.errorText));
      else if (chunk.type !== 'start') writer.add(toolErrors.filter(chunk));
      else if (chunk.messageMetadata)
        writer.add({ type: 'message-metadata', messageMetadata: chunk.messageMetadata });
      // Write a tool's output at once. Otherwise it would wait for the next model call, which starts only
      // after the slowest tool. A chunk that a replay lacks must not start a step.
      if (chunk.type.startsWith('tool-output') && writer.isReplayable(chunk)) flush();
    }
  } catch (error) {
    fail(error);
  }
  flush();
  await Promise.all(flushes);
  return failure;
}

/**
 * Makes the application's own effects wait until the chunks before them are written, and returns the functions that
 * request the steps of this package.
 */
function guardSteps(run: Pick<Run, 'step'>, writer: AnswerWriter): Record<'step' | 'toolStep', Run['step']> {
  // A tool that hasn't passed through `turn.tools`, such as a sub-agent, has its effects through `turn.run`, and a stopped
  // answer must not lack its call.
  const ownBodies = new WeakSet<object>();
  guardEffects(run, {
    isNeeded: () => writer.hasUnwrittenCall,
    wrap(body) {
      const confirmStored = writer.mark();
      return async (context) => {
        confirmStored();
        if (ownBodies.has(body)) return body(context);
        await writer.flushCalls(context);
        return writer.asAttempt(context, () => body(context));
      };
    },
  });
  // A user is waiting, so a step fails in the cases that would make another run stuck.
  const ownStep: Run['step'] = (name, work, options) => {
    async function attempt(context: RunStepContext) {
      const result = await work(context);
      const bytes = sizeOf(result);
      if (bytes <= answerMaxBytes) return result;
      throw new FinalError(
        `"${name}" has run, but its result is larger than ${answerMaxBytes} bytes: it has ${bytes}.`,
      );
    }
    ownBodies.add(attempt);
    const confirmStored = writer.mark();
    return run
      .step(name, attempt as typeof work, { ...options, retry: { exhausted: 'throw', ...options?.retry } })
      .finally(confirmStored);
  };
  const step: Run['step'] = (name, work, options) =>
    ownStep(name, ((context) => writer.flush(context).then(() => work(context))) as typeof work, options);
  const toolStep: Run['step'] = (name, work, options) =>
    ownStep(name, ((context) => writer.runTool(context, () => work(context))) as typeof work, options);
  return { step, toolStep };
}

async function readMessages(
  run: Run<TurnMessages>,
  Chat: Protocol<SliceMessages>,
  { chatId, bytes, prefix }: Pick<InputOf<TurnMessages>, 'chatId' | 'bytes' | 'prefix'>,
): Promise<StoredMessage[]> {
  if (prefix !== undefined && prefix.text === undefined)
    throw new FinalError('The messages of this answer are gone, because its chat was deleted or restored.');
  const start = Buffer.from(prefix?.text ?? '');
  const slices: Uint8Array[] = [start];
  for (let from = start.length; from < bytes; from += sliceBytes)
    slices.push(await run.entities(Chat).get(chatId).read.slice(from, { name: 'transcript' }));
  return JSON.parse(Buffer.concat(slices).toString()) as StoredMessage[];
}

function chunksOf(
  parts: AsyncIterable<unknown>,
  fail: (error: unknown) => void,
  toolErrors: ToolErrorFilter,
): ReadableStream<UIMessageChunk> {
  async function* withoutErrors() {
    for await (const part of parts as AsyncIterable<TextStreamPart<ToolSet>>) {
      if (part.type === 'tool-error') toolErrors.record(part.toolCallId, part.error, 'stream');
      if (part.type === 'error') fail(part.error);
      else yield part;
    }
  }
  return toUIMessageStream({ stream: ReadableStream.from(withoutErrors()) });
}
