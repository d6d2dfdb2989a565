// Builds the message of an answer whose run has ended, from the answer's feed.

import { live, reliable } from '@actor/core';
import { messageOf } from '@actor/core/plugin';
import type { Feeds } from '@actor/patterns';
import type { ResultOf } from '@actor/workflow';
import { readUIMessageStream, type UIMessage, type UIMessageChunk } from 'ai';
import { isPreliminary, readAnswer } from './answer-feed.ts';
import { answerMaxBytes, sizeOf } from './answer-writer.ts';
import { AttemptParts } from './attempt-parts.ts';
import { pushMerged } from './durable-model.ts';
import { type LateResult, unknownOutcome, withEndedCalls } from './transcript.ts';
import { failureText, type TurnMessages } from './turn.ts';

type Failure = ResultOf<TurnMessages>;
export interface Written {
  readonly chunks: UIMessageChunk[];
  readonly lateResults: LateResult[];
  /** Whether the page executes a call's tool. It lacks the tools that haven't passed through `turn.tools`. */
  readonly isPageCall: Map<string, boolean>;
}

const closedFeedKeepMs = 86_400_000;
const notExecuted = { state: 'output-error', errorText: 'The tool was not executed.' };

/**
 * Reads the feed of an answer whose run has ended.
 * @param doneAnswer - The answer's revision if its run has succeeded, and so has no write in flight.
 */
export async function readWritten(
  feeds: Feeds<string>,
  id: string,
  ctx: { readonly signal: AbortSignal; now(): number },
  doneAnswer: number = -Infinity,
): Promise<Written> {
  const { signal } = ctx;
  const written: Written = { chunks: [], lateResults: [], isPageCall: new Map() };
  // The items of a recent answer can't expire meanwhile, so the read is sure to reach the last one.
  const isComplete = ctx.now() < doneAnswer + closedFeedKeepMs / 2;
  const last = isComplete ? (await live(feeds.get(id)).head().get({ signal })).position : undefined;
  if (last === undefined) {
    // Closing is safe to repeat. Each attempt has its own key, because the feed may have expired and started again since the last.
    // It renews the expiry, which is overdue after an outage. That stays long, because the write that stores the answer can fail.
    const options = { key: `close ${ctx.now()}`, signal, timeoutMs: 5_000 };
    await reliable(feeds.get(id)).tell.end({ keepMs: closedFeedKeepMs }, options);
  }
  const [parts, shown] = [new AttemptParts({ showsRepeats: true }), [] as UIMessageChunk[]];
  for await (const { position, chunks, item } of readAnswer(feeds.read(id, { signal }), parts)) {
    for (const chunk of chunks) if (!isPreliminary(chunk)) shown.push(chunk);
    if ('toolCallId' in item) written.lateResults.push(item);
    else for (const call of item.calls ?? []) written.isPageCall.set(call.toolCallId, call.isPageTool);
    if (position === last) break;
  }
  for (const chunk of parts.withoutFailed(shown)) pushMerged(written.chunks, chunk);
  return written;
}

/** @param continued - The stored message, if the answer has continued one. */
export async function buildAnswer(
  { chunks, lateResults, isPageCall }: Written,
  continued: UIMessage | undefined,
  failure: Failure,
): Promise<{ answer: UIMessage | undefined; failure: Failure }> {
  // The limit applies to each execution of the run, and repeated tools can have added more.
  const maxBytes = sizeOf(continued) + answerMaxBytes * 1.05;
  let answer = continued;
  const onError = (error: unknown) => (failure ??= { text: failureText, cause: messageOf(error) });
  for await (answer of readUIMessageStream({
    ...(answer && { message: answer }),
    stream: ReadableStream.from(chunks),
    onError,
  }));
  // The feed of a new answer has at least its `start` chunk, unless it has expired in a long outage or before a restore.
  if (answer === undefined)
    return { answer, failure: failure ?? { text: failureText, cause: 'The feed is gone.' } };
  for (let excess = sizeOf(answer) - maxBytes; excess > 0 && answer.parts.length > 0;) {
    excess -= sizeOf(answer.parts.pop()) - 1;
    onError(new Error(`The answer is larger than ${answerMaxBytes} bytes.`));
  }
  if (failure) {
    const results = sizeOf([answer, lateResults]) <= maxBytes ? lateResults : [];
    const ended = withEndedCalls(withPlainLastText(answer), ({ toolCallId, approval }) => {
      const result = results.findLast((one) => one.toolCallId === toolCallId);
      if (result) return { ...result, state: 'output-available' };
      // The SDK fails a request that has only the approval of a page's tool. Its output can still follow.
      return approval?.approved && isPageCall.get(toolCallId) ? undefined : unknownOutcome;
    });
    return { answer: ended, failure };
  }

  // The SDK executes no tool of a response that was cut short. After any other, an open call has no `execute`.
  const { finishReason = 'stop' } = chunks.findLast((chunk) => chunk.type === 'finish') ?? {};
  const hasExecuted = finishReason === 'stop' || finishReason === 'tool-calls';
  const ended = withEndedCalls(answer, ({ toolCallId, providerExecuted }) =>
    providerExecuted || (isPageCall.get(toolCallId) ?? hasExecuted) ? undefined : notExecuted,
  );
  return { answer: ended, failure };
}

/**
 * Keeps only the text of an aborted response, because its metadata refers to items that the provider has not
 * completed. The SDK would send the ids of those items instead of the text.
 */
function withPlainLastText(message: UIMessage): UIMessage {
  // A tool call has its whole input only when its response is complete.
  const whole = message.parts.filter((part) => !('toolCallId' in part && part.state === 'input-streaming'));
  const completeIndex = whole.findLastIndex((part) => part.type === 'step-start' || 'toolCallId' in part);
  const parts = whole.flatMap((part, index): UIMessage['parts'] => {
    if (index <= completeIndex || !('text' in part)) return [part];
    return part.text.trim() === '' ? [] : [{ type: part.type, text: part.text, state: 'done' }];
  });
  return { ...message, parts };
}
