// A node with stuck runs, for the tests of bulk actions. The console knows a run only by its messages and its
// index, so a plain entity replaces the workflow and lets a test control each reply.

import { ask, durable, memoryStateStore, protocol } from '@actor/core';
import { authenticate, startShopNode } from './shop.int.ts';

interface Run {
  state: string;
  sinceMs: number;
  error: string;
  step?: string;
  stepsAfterFailure?: readonly string[];
  oldSteps?: readonly string[];
  cancelled?: string | undefined;
  /** If set, a retry fails with this error message. */
  retryError?: string;
  /** If set, a retry makes the run stuck again, at this time. */
  stuckAgainMs?: number;
}

const Invoice = protocol('invoice', {
  set: ask<Partial<Run>, void>(),
  'workflow-status': ask<void, Run>(),
  'workflow-retry': ask<void, Run>(),
  'workflow-cancel': ask<{ why?: string } | undefined, Run>(),
});

/**
 * Starts a node with the stuck runs `0` to `count - 1`, of which the last is the newest. Every third run has
 * the error "Bank is down". The even runs are at the step "pay", and the odd ones at "pay later".
 */
export async function startNodeWithStuckRuns(count: number, inspect?: () => unknown) {
  const node = await startShopNode({ authenticate });
  const retried: string[] = [];
  const invoice = durable(Invoice, {
    state: (): Run => ({ state: 'stuck', sinceMs: 0, error: '' }),
    on: {
      set: ({ state }, fields) => void Object.assign(state, fields),
      'workflow-status': (ctx) => ctx.state,
      'workflow-retry'(ctx) {
        if (ctx.state.retryError !== undefined) throw new Error(ctx.state.retryError);
        retried.push(ctx.entityId);
        if (ctx.state.stuckAgainMs === undefined) ctx.state.state = 'running';
        else ctx.state.sinceMs = ctx.state.stuckAgainMs;
        return ctx.state;
      },
      'workflow-cancel'(ctx, request) {
        Object.assign(ctx.state, { state: 'cancelled', cancelled: request?.why });
        return ctx.state;
      },
    },
  });
  const invoices = node.cluster.entities(invoice, {
    store: memoryStateStore(),
    stateLoss: 'accepted',
    inspect,
    index: {
      fields: ({ state, sinceMs, error, step }) => ({ state, since: new Date(sinceMs), error, step }),
      lists: [['state', 'since']],
    },
  });
  await Promise.all(
    Array.from({ length: count }, (_, index) =>
      invoices.get(`${index}`).ask.set({
        sinceMs: index,
        step: index % 2 === 0 ? 'pay' : 'pay later',
        error: index % 3 === 0 ? 'Bank is down' : 'no paper',
      }),
    ),
  );
  return { ...node, invoices, retried };
}
