// Removes the collection items of deleted entities in the background. The write that deletes an entity also
// queues a cleanup request, as an outbox message to the internal receiver `$cleanup`. The request holds the
// key range of the entity's items. It is stored, so the cleanup survives a crash. The deletion itself takes
// the same time however many items the entity has.
//
// Expired deduplication keys are removed in the same way. Their requests go to the receiver `$cleanup/<dueMs>`, and
// wait there until that time. Only the node whose scan covers such a receiver runs its cleanups.

import type { Runtime } from '@actor/core';
import { newMessageId, yieldIfDue } from '@actor/core/internal';
import { type ItemRange, type NewMessage, pause } from '@actor/core/plugin';
import type { QueueStore } from '../persistence/store-adapter.ts';

const cleanupReceiver = '$cleanup';

const deletedItemsPerBatch = 1_000;
/** The pause after each full batch, which leaves the store time for other work. */
const batchPauseMs = 20;
/**
 * The number of item ranges that are cleared at once. Sequential clears would be limited by the commit latency, and
 * more would take all connections of a database pool.
 */
const concurrentCleanupsMax = 8;

/** Returns true if the receiver is a list of cleanups that may run now. */
export const isCleanupDue = (receiver: string, nowMs: number): boolean =>
  receiver === cleanupReceiver ||
  (receiver.startsWith(`${cleanupReceiver}/`) && Number(receiver.slice(cleanupReceiver.length + 1)) <= nowMs);

/** Returns the message that removes a range of items, at once or at `dueMs`. */
export function cleanupMessage({ from, to }: ItemRange, runtime: Runtime, dueMs?: number): NewMessage {
  const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');
  return {
    id: newMessageId(runtime),
    receiver: dueMs === undefined ? cleanupReceiver : `${cleanupReceiver}/${dueMs}`,
    sender: cleanupReceiver,
    sentMs: Math.floor(runtime.wallMs()),
    content: Buffer.from(JSON.stringify({ from: hex(from), to: hex(to) })),
  };
}

/**
 * Deletes the collection items named by one page of the cleanup requests that are queued for `receiver`. Returns
 * false if there were none.
 */
export async function runCleanupPage(
  { queue, items }: QueueStore,
  receiver: string,
  runtime: Runtime,
  signal: AbortSignal,
): Promise<boolean> {
  async function clearEach(requests: Iterable<NewMessage>): Promise<void> {
    for (const { content } of requests) {
      await yieldIfDue(runtime);
      const { from, to } = JSON.parse(Buffer.from(content).toString()) as Record<keyof ItemRange, string>;
      const range = { from: Buffer.from(from, 'hex'), to: Buffer.from(to, 'hex') };
      while (!(await items.clear(range, deletedItemsPerBatch))) await pause(runtime, batchPauseMs, signal);
      signal.throwIfAborted();
    }
  }

  const messages = await queue.read(receiver, { limit: 100, maxBytes: 100_000 });
  if (messages.length === 0) return false;
  // The loops share one iterator. All of them must end before a failure lets the next scan start this again.
  const requests = messages.values();
  const loops = Array.from({ length: concurrentCleanupsMax }, () => clearEach(requests));
  await Promise.allSettled(loops);
  await Promise.all(loops);
  await queue.update(
    receiver,
    messages.map(({ sequence, id }) => ({ kind: 'delete', sequence, id })),
  );
  return true;
}
