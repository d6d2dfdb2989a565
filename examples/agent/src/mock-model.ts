// A model that needs no API key. It counts to the number in the question, or calls the tools that the question names.

import { randomUUID } from 'node:crypto';
import { ReadableStream as NodeStream } from 'node:stream/web';
import { MockLanguageModelV4 } from 'ai/test';

type Call = Parameters<MockLanguageModelV4['doStream']>[0];
type Stream = Awaited<ReturnType<MockLanguageModelV4['doStream']>>['stream'];
type Chunk = Stream extends ReadableStream<infer C> ? C : never;
type Message = Call['prompt'][number];

const textOf = ({ content }: Message) =>
  typeof content === 'string' ? content : content.map((part) => ('text' in part ? part.text : '')).join('');

function planReply(prompt: readonly Message[]): { text: string; tools: readonly string[] } {
  const last = prompt.map(textOf).at(-1) ?? '';
  if (prompt.at(-1)?.role === 'tool') return { text: 'Is there anything else?', tools: [] };
  const tools = last.toLowerCase().match(/ticket|refund/g) ?? [];
  if (tools.length > 0) return { text: 'I can do that.', tools };
  const length = Math.min(Number(/\d+/.exec(last)?.[0] ?? 0), 4_000);
  const numbers = Array.from({ length }, (_, index) => index + 1).join(' ');
  return { text: numbers || 'Ask me to count to 200, to open a ticket, or for a refund.', tools };
}

/** @param pause - Is awaited before each word. */
export function mockModel(pause: () => Promise<unknown>): MockLanguageModelV4 {
  async function* reply({ prompt, abortSignal }: Call): AsyncGenerator<Chunk> {
    const { text, tools } = planReply(prompt);
    const words = text.match(/\s*\S+/g) ?? [];
    yield { type: 'text-start', id: 'text' };
    for (const delta of words) {
      await pause();
      abortSignal?.throwIfAborted();
      yield { type: 'text-delta', id: 'text', delta };
    }
    yield { type: 'text-end', id: 'text' };
    for (const toolName of tools) {
      const input = JSON.stringify(toolName === 'refund' ? { cents: 500 } : { title: 'Broken lamp' });
      // Like a real model, it invents a new id each time.
      yield { type: 'tool-call', toolCallId: randomUUID(), toolName, input };
    }
    yield {
      type: 'finish',
      finishReason: { unified: tools.length > 0 ? 'tool-calls' : 'stop', raw: undefined },
      usage: {
        inputTokens: { total: 0, noCache: 0, cacheRead: 0, cacheWrite: 0 },
        outputTokens: { total: words.length, text: words.length, reasoning: 0 },
      },
    };
  }
  return new MockLanguageModelV4({
    doStream: (call) => Promise.resolve({ stream: NodeStream.from(reply(call)) as Stream }),
  });
}
