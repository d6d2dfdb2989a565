// Answers a question with the AI SDK's tool loop.

import { chat, stepOf } from '@actor/ai';
import { convertToModelMessages, type LanguageModel, stepCountIs, streamText, tool } from 'ai';
import { z } from 'zod';
import { withinBudget } from './budget.ts';

export interface Services {
  readonly model: LanguageModel;
  /** Calls an outside service, which must ignore a repeated idempotency key. It declines with a `FinalError`. */
  readonly callService: (name: string, input: object, key: string) => Promise<string>;
}

export const Support = chat('support', async (turn, { model, callService }: Services) => {
  const user = turn.run.startedBy;
  const ticket = tool({
    description: 'Opens a support ticket',
    inputSchema: z.object({ title: z.string() }),
    execute: ({ title }, call) => callService('ticket', { user, title }, stepOf(call).key),
  });
  const refund = tool({
    description: 'Refunds money',
    inputSchema: z.object({ cents: z.int().positive() }),
    execute: ({ cents }, call) => callService('refund', { user, cents }, stepOf(call).key),
  });
  return streamText({
    model: turn.model(model),
    tools: turn.tools({ ticket, refund }),
    toolApproval: { refund: 'user-approval' },
    messages: await convertToModelMessages(turn.messages),
    stopWhen: stepCountIs(8),
    ...withinBudget(turn),
  });
});
