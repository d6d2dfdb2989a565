// Answers one question. Each model call and each tool call is a step.

import { isActorError } from '@actor/core';
import { FinalError, type RunStepContext, workflow } from '@actor/workflow';
import type { LanguageModel } from 'ai';
import { callModel, maxOutputTokens } from './model.ts';
import { Budget, Conversation, type Exchange, interrupted, offsetOf, Turn } from './protocol.ts';

export interface Services {
  readonly model: LanguageModel;
  /** Calls an outside service, which must ignore a repeated idempotency key. It declines with a `FinalError`. */
  readonly runTool: (call: {
    toolName: string;
    input: unknown;
    user: string;
    key: string;
  }) => Promise<string>;
}

/** Continues the stored answer with one model call. */
async function streamAnswer(model: LanguageModel, id: string, { entities, signal }: RunStepContext) {
  const { ask } = entities(Conversation).get(id);
  const transcript = await ask.transcript();
  const latest = transcript.at(-1) as Exchange;
  let offset = offsetOf(latest);
  async function write(text: string) {
    // A refusal would end the step. This error retries it, from what is stored by then.
    await ask.append({ turn: latest.turn, offset, text }).catch((cause: unknown) => {
      throw isActorError(cause, 'ACTOR_REFUSED') ? new Error('The answer has changed.', { cause }) : cause;
    });
    offset += text.length;
  }
  return callModel(model, transcript, write, signal);
}

const describeFailure = (error: Error) =>
  `${error instanceof FinalError ? 'declined' : 'failed, and may have taken effect'}: ${error.message}`;

export const turn = workflow(
  Turn,
  async (run, { conversationId }, { model, runTool }: Services) => {
    const user = run.startedBy ?? 'server';
    const conversation = run.entities(Conversation).get(conversationId).ask;
    const budget = run.entities(Budget).get(user).ask;
    const options = { timeoutMs: 120_000, retry: { exhausted: 'throw' } } as const;

    for (let round = 0; round < 8; round += 1) {
      if (!(await budget.reserve(maxOutputTokens))) return 'no budget';
      const { calls, tokens } = await run
        .step('model', (step) => streamAnswer(model, conversationId, step), options)
        .catch(async (error: unknown) => {
          await budget.release(maxOutputTokens);
          throw error;
        });
      await budget.release(maxOutputTokens - tokens);
      if (calls.length === 0) return 'done';

      for (const call of calls) {
        const { toolCallId, toolName } = call;
        const needsApproval = toolName === 'refund';
        await conversation.addTool({ call, outcome: needsApproval ? 'needs approval' : 'started' });
        if (needsApproval && !(await run.until('decide')).payload) continue;
        const outcome = await run
          .step(toolName, ({ key }) => runTool({ ...call, user, key }), {
            ...options,
            undo: (result, { entities }) =>
              entities(Conversation)
                .get(conversationId)
                .ask.setOutcome({ toolCallId, outcome: result ?? interrupted }),
          })
          .catch(describeFailure);
        await conversation.setOutcome({ toolCallId, outcome });
      }
    }
    throw run.cancel('too many model calls');
  },
  { strict: true, deadlineMs: 86_400_000 },
);
