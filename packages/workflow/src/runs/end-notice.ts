// Sends the `onEnd` message to the entity that started a run. The write that ends the run also queues the message and
// removes the entity's address, so the message is sent exactly once.
//
// The address is stored as the run's parent, under a name that no workflow can have.

import type { RunEnded } from '@actor/core';
import { stageQueuedMessage, type TakenMessage } from '@actor/core/internal';
import { hasEnded, messageOriginOf, type ParentRunAddress } from '../history/history.ts';
import type { ValueCodec } from '../history/values.ts';
import type { Journal, RunContext } from './journal.ts';
import { buildRunStatus } from './run-status.ts';

/** Returns the parent to store for a start from an outbox, or undefined if the start has no `onEnd`. */
export function toEndListener(
  { sender, startOptions }: TakenMessage,
  key: string,
): ParentRunAddress | undefined {
  const name = startOptions?.onEnd;
  if (name === undefined || sender === undefined) return undefined;
  const workflow = 'onEnd, which needs a newer @actor/workflow';
  return { workflow, id: sender.id, key, onEnd: { type: sender.kind, name } };
}

/**
 * Stages the message for the write that starts next, if it is due. Returns true if it did. After a failure, the run's
 * reminder causes another write.
 */
export function stageEndNotice(ctx: RunContext, journal: Journal, values: ValueCodec): boolean {
  const { parent, summary } = journal.history;
  if (parent?.onEnd === undefined || !hasEnded(summary)) return false;
  const id = ctx.entityId ?? '';
  const { type, name } = parent.onEnd;
  try {
    const {
      state,
      result,
      cancelled = '',
      error,
    } = buildRunStatus(journal.history, { values, nowMs: ctx.now() }, undefined);
    const payload: RunEnded =
      state === 'done'
        ? { id, state, result }
        : { id, state: 'cancelled', cancelled, ...(error && { error }) };
    stageQueuedMessage(ctx, { type, id: parent.id }, { name, payload, ...messageOriginOf(journal.history) });
  } catch (error) {
    ctx.log.warn({ err: error }, 'failed to queue the onEnd message of a run; it will be retried later');
    return false;
  }
  journal.applyChange({ is: 'end-notice' });
  return true;
}
