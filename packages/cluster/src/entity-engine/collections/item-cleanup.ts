// The requests that remove items in the background. The write that deletes an entity also queues a cleanup request, as
// an outbox message to an internal receiver. The request holds the key range of the entity's items. It is stored, so
// the cleanup survives a crash. The deletion itself takes the same time however many items the entity has. Expired
// deduplication keys and replies are removed in the same way, by requests that wait until they are due.
//
// The receiver is `$cleanup/<dueMs>.<list>`, with the time 0 for a deletion. This is a stored format. Each time has 16
// lists, and a list is run by the node whose scan covers it. Earlier releases write `$cleanup` and `$cleanup/<dueMs>`.
// They read the list's number as a fraction of a millisecond, and so run all of these lists too.

import type { Runtime } from '@actor/core';
import { newMessageId } from '@actor/core/internal';
import type { ItemRange, NewMessage } from '@actor/core/plugin';

const cleanupReceiver = '$cleanup';

/** Several lists let nodes share the work. This many outpace one database server, and more would only slow each scan. */
const listsPerDueTime = 16;

/** Returns true if the receiver is a list of cleanups that may run now. */
export const isCleanupDue = (receiver: string, nowMs: number): boolean =>
  receiver === cleanupReceiver ||
  (receiver.startsWith(`${cleanupReceiver}/`) &&
    Math.floor(Number(receiver.slice(cleanupReceiver.length + 1))) <= nowMs);

/** Returns the message that removes a range of items, at once or at `dueMs`. */
export function cleanupMessage({ from, to }: ItemRange, runtime: Runtime, dueMs = 0): NewMessage {
  const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');
  // The name of an item starts with the hash of its entity's key.
  const list = Math.floor(((from[0] ?? 0) * listsPerDueTime) / 256);
  return {
    id: newMessageId(runtime),
    receiver: `${cleanupReceiver}/${Math.ceil(dueMs)}.${list}`,
    sender: cleanupReceiver,
    sentMs: Math.floor(runtime.wallMs()),
    content: Buffer.from(JSON.stringify({ from: hex(from), to: hex(to) })),
  };
}

/** Returns the items that a cleanup message removes. */
export function rangeOfCleanup({ content }: NewMessage): ItemRange {
  const { from, to } = JSON.parse(Buffer.from(content).toString()) as Record<keyof ItemRange, string>;
  return { from: Buffer.from(from, 'hex'), to: Buffer.from(to, 'hex') };
}
