// Chats whose model repeats the question. For the question `Locate`, it first calls a tool that the user approves and the
// page executes.

import { chat, type Chats } from '@actor/ai';
import type { ClusterManager } from '@actor/cluster';
import { convertToModelMessages, stepCountIs, streamText, tool } from 'ai';
import { MockLanguageModelV4 } from 'ai/test';
import { z } from 'zod';
import type { ModelCall, ModelPart } from '../../../../packages/ai/test/scripted-model.ts';

const usage = {
  inputTokens: { total: 1, noCache: 1, cacheRead: 0, cacheWrite: 0 },
  outputTokens: { total: 1, text: 1, reasoning: 0 },
};

function* respond({ prompt }: ModelCall): Iterable<ModelPart> {
  const [part] = prompt.findLast((one) => one.role === 'user')?.content ?? [];
  const question = part?.type === 'text' ? part.text : '';
  const callsTool = question === 'Locate' && prompt.at(-1)?.role !== 'tool';
  yield { type: 'text-start', id: '0' };
  yield { type: 'text-delta', id: '0', delta: `Re: ${question}` };
  yield { type: 'text-end', id: '0' };
  if (callsTool) yield { type: 'tool-call', toolCallId: 'call', toolName: 'locate', input: '{}' };
  yield {
    type: 'finish',
    usage,
    finishReason: { unified: callsTool ? 'tool-calls' : 'stop', raw: undefined },
  };
}

export function hostChats(cluster: ClusterManager): Chats {
  const Support = chat('support', async (turn) => {
    const model = new MockLanguageModelV4({
      doStream: async (call) => ({ stream: ReadableStream.from(respond(call)) }),
    });
    return streamText({
      model: turn.model(model),
      tools: turn.tools({ locate: tool({ inputSchema: z.object({}) }) }),
      toolApproval: { locate: 'user-approval' },
      messages: await convertToModelMessages(turn.messages),
      stopWhen: stepCountIs(2),
    });
  });
  return Support.host(cluster, undefined, { shards: 2 });
}
