// Makes one model call with the AI SDK.

import { type LanguageModel, type ModelMessage, streamText } from 'ai';
import { z } from 'zod';
import type { Exchange, Part } from './protocol.ts';

export const maxOutputTokens = 4_000;

// The tools have no `execute`: the SDK would run it inside the model's step, and again when that step repeats.
const tools = {
  ticket: { description: 'Opens a support ticket', inputSchema: z.object({ title: z.string() }) },
  refund: { description: 'Refunds money', inputSchema: z.object({ cents: z.int().positive() }) },
};

function toMessages(part: Part): ModelMessage[] {
  if (typeof part === 'string') return [{ role: 'assistant', content: part }];
  const output = { type: 'text', value: part.outcome } as const;
  return [
    { role: 'assistant', content: [{ type: 'tool-call', ...part.call }] },
    { role: 'tool', content: [{ type: 'tool-result', ...part.call, output }] },
  ];
}

/** Continues the last answer through `write`, and returns the tool calls that the model wants. */
export async function callModel(
  model: LanguageModel,
  transcript: readonly Exchange[],
  write: (text: string) => Promise<void>,
  signal: AbortSignal,
) {
  const messages = transcript.flatMap(({ question, answer }): ModelMessage[] => [
    { role: 'user', content: question },
    ...answer.flatMap(toMessages),
  ]);
  if (messages.at(-1)?.role === 'assistant')
    messages.push({ role: 'user', content: 'You were interrupted. Continue exactly where you stopped.' });
  const options = { maxOutputTokens, maxRetries: 0, onError() {} }; // the step retries and reports errors
  const request = new AbortController();
  const abortSignal = AbortSignal.any([signal, request.signal]);
  const result = streamText({ ...options, model, messages, tools, abortSignal });
  const calls = [];
  try {
    for await (const part of result.stream) {
      if (part.type === 'error' || (part.type === 'tool-call' && part.invalid)) throw part.error;
      if (part.type === 'text-delta') await write(part.text);
      if (part.type === 'tool-call')
        calls.push({ toolCallId: part.toolCallId, toolName: part.toolName, input: part.input });
    }
    // The SDK doesn't throw if a stream is cut off. It reports the reason `other`, which no provider has given.
    const [reason, raw] = await Promise.all([result.finishReason, result.rawFinishReason]);
    if (reason === 'error' || (reason === 'other' && raw === undefined))
      throw new Error(`The model's stream ended early, with the reason "${raw ?? reason}".`);
    return { calls, tokens: (await result.usage).totalTokens ?? maxOutputTokens };
  } finally {
    request.abort(); // after an error, the provider must stop too
  }
}
