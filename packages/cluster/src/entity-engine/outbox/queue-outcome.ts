// Stores the outcome of a message in its queue instead of in the receiver's state. This is for a receiver whose
// events can't be turned into a snapshot: it has no write that could carry the outcome.
//
// An update of a queue is not fenced, so three steps keep a new owner from applying a message that is reported
// as failed:
// 1. The message is marked as out of attempts. An owner that reads it afterwards doesn't run its handler.
// 2. The store confirms that no other owner has loaded the entity, so none has read the message without the mark.
// 3. The message is replaced by its failure report.

import { attemptsMax } from './retry-policy.ts';
import type { QueuedDelivery } from './queued-delivery.ts';
import { type DequeueContext, dequeueFromSource } from './dequeue.ts';

/** @param failure - the reason why the message was not applied, or undefined if it was handled without effect */
export async function storeOutcomeInQueue(
  context: DequeueContext,
  { source, message: { receiver, sequence, id } }: QueuedDelivery,
  failure: string | undefined,
  confirmOwnership: () => Promise<void>,
): Promise<void> {
  if (failure !== undefined)
    await context
      .queueOf(source)
      .update(receiver, [{ kind: 'postpone', sequence, id, attempts: attemptsMax, dueMs: 0 }]);
  await confirmOwnership();
  await dequeueFromSource(context, receiver, source, [{ source, sequence, id, failure }]);
}
