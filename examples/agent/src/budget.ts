// The tokens that a user has left, for all conversations together.

import type { Turn } from '@actor/ai';
import { ask, durable, protocol, view } from '@actor/core';
import { FinalError } from '@actor/workflow';
import type { LanguageModelUsage } from 'ai';
import { z } from 'zod';

export const Budget = protocol('budget', {
  reserve: ask<number, boolean>(),
  release: ask<number>(),
  tokens: view(undefined, z.int()),
});

export const budget = durable(Budget, {
  state: () => ({ tokens: 20_000 }),
  views: { tokens: ({ state }) => state.tokens },
  on: {
    reserve(ctx, tokens) {
      if (tokens > ctx.state.tokens) return false;
      ctx.state.tokens -= tokens;
      return true;
    },
    // The amount is negative if a long prompt has made the call cost more than was reserved.
    release: (ctx, tokens) => void (ctx.state.tokens += tokens),
  },
});

/**
 * Returns options for `streamText` that reserve tokens before each model call, because a user's chats run concurrently.
 * A stopped call reports no usage, so it costs its whole reservation. A failed call costs nothing, so that an outage
 * doesn't use up the budget. The prompt's tokens are not reserved, and repeated attempts are not counted.
 */
export function withinBudget({ run }: Turn) {
  const { ask } = run.entities(Budget).get(run.startedBy ?? 'server');
  const maxOutputTokens = 4_000;
  let isReserved = false;
  async function settle(usedTokens = maxOutputTokens) {
    if (!isReserved) return;
    isReserved = false;
    await ask.release(maxOutputTokens - usedTokens);
  }
  return {
    maxOutputTokens,
    async prepareStep(): Promise<undefined> {
      isReserved = await ask.reserve(maxOutputTokens);
      if (!isReserved) throw new FinalError('You have too few tokens left.');
    },
    onStepEnd: ({ usage }: { usage: LanguageModelUsage }) => settle(usage.totalTokens),
    onError: () => settle(0),
  };
}
