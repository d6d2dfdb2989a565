// Removes the outbox messages that an entity has handled from their senders' queues. A message that succeeded
// is deleted. A message that failed is replaced by its `onFailure` message or a dead letter. Deleting and
// replacing are both idempotent.

import type { Runtime } from '@actor/core';
import type { QueueUpdate } from '@actor/core/plugin';
import type { EntityChanges } from './entity-changes.ts';
import { createFailureMessage } from './message-codec.ts';
import type { HandledMessage } from '../persistence/outbox-marker.ts';
import type { SourceQueue } from './queue-source.ts';

export interface DequeueContext {
  readonly runtime: Runtime;
  queueOf(source: string): SourceQueue;
  /** Tells the owner of the receiver that messages wait in the queue named `source`. */
  notify(receiver: string, source: string): void;
}

/**
 * Removes the outbox messages that an entity has handled from their senders' queues. If a queue is
 * unavailable, its messages stay there, and the entity keeps them in its list of handled messages. Resolves
 * with the error of each queue that failed, by queue name.
 */
export async function dequeueHandledMessages(
  context: DequeueContext,
  receiver: string,
  changes: Pick<EntityChanges, 'durablyHandledMessages' | 'forgetHandledMessage'>,
): Promise<ReadonlyMap<string, unknown>> {
  const handled = changes.durablyHandledMessages;
  const errors = new Map<string, unknown>();
  const dequeue = async (source: string): Promise<void> => {
    const messages = handled.filter((message) => message.source === source);
    try {
      await dequeueFromSource(context, receiver, source, messages);
      for (const { id } of messages) changes.forgetHandledMessage(id);
    } catch (error) {
      errors.set(source, error);
    }
  };
  await Promise.all([...new Set(handled.map(({ source }) => source))].map(dequeue));
  return errors;
}

/** Deletes handled messages from one queue, and replaces the failed ones with their reports. */
export async function dequeueFromSource(
  context: DequeueContext,
  receiver: string,
  source: string,
  messages: readonly HandledMessage[],
): Promise<void> {
  const queue = context.queueOf(source);
  const updates: QueueUpdate[] = [];
  for (const { sequence, id, failure } of messages) {
    if (failure === undefined) {
      updates.push({ kind: 'delete', sequence, id });
      continue;
    }
    const [stored] = await queue.read(receiver, { after: sequence - 1, limit: 1, maxBytes: 1 });
    if (stored?.id === id)
      updates.push({
        kind: 'replace',
        sequence,
        id,
        message: createFailureMessage(stored, failure, context.runtime),
      });
    // A read can show a removal before it is durable, so the removal is repeated.
    else updates.push({ kind: 'delete', sequence, id });
  }
  if (updates.length > 0) await queue.update(receiver, updates);
  for (const update of updates)
    if (update.kind === 'replace') context.notify(update.message.receiver, source);
}
