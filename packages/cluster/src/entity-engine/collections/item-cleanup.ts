// The requests that remove items in the background. The write that deletes an entity also queues a cleanup request, as
// an outbox message to an internal receiver. The request holds the key range of the entity's items. It is stored, so
// the cleanup survives a crash. The deletion itself takes the same time however many items the entity has. Expired
// deduplication keys and replies are removed in the same way, by requests that wait until they are due.
//
// The receiver is `$cleanup/<dueMs>.<list>`, with the time 0 for a deletion. This is a stored format. Each time has 16
// lists, and a list is run by the node whose scan covers it. Older data also has the receivers `$cleanup` and
// `$cleanup/<dueMs>`.

import type { Runtime } from '@actor/core';
import { newMessageId, shortHash } from '@actor/core/internal';
import type { ItemRange, NewMessage, StateItems } from '@actor/core/plugin';

const cleanupReceiver = '$cleanup';

/** Several lists let nodes share the work. This many outpace one database server, and more would only slow each scan. */
const listsPerDueTime = 16;

/** Returns true if the receiver is a list of cleanups that may run now. */
export const isCleanupDue = (receiver: string, nowMs: number): boolean =>
  receiver === cleanupReceiver ||
  (receiver.startsWith(`${cleanupReceiver}/`) &&
    Math.floor(Number(receiver.slice(cleanupReceiver.length + 1))) <= nowMs);

interface Cleanup extends ItemRange {
  /** If set, the range is removed only if the value of the item `from` has this hash. */
  readonly ifHash?: string;
}

const hashValue = (value: Uint8Array): string => shortHash(Buffer.from(value).toString('base64'));

/** Returns the message that removes a range of items, at once or at `dueMs`. */
export function cleanupMessage({ from, to, ifHash }: Cleanup, runtime: Runtime, dueMs = 0): NewMessage {
  const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');
  // The name of an item starts with the hash of its entity's key.
  const list = Math.floor(((from[0] ?? 0) * listsPerDueTime) / 256);
  return {
    id: newMessageId(runtime),
    receiver: `${cleanupReceiver}/${Math.ceil(dueMs)}.${list}`,
    sender: cleanupReceiver,
    sentMs: Math.floor(runtime.wallMs()),
    content: Buffer.from(JSON.stringify({ from: hex(from), to: hex(to), ifHash })),
  };
}

/**
 * Returns the message that removes an item at `dueMs`, unless it has been replaced. The check and the removal are not
 * atomic, so a value that is written between them is lost.
 */
export const itemExpiryMessage = (
  { name, value }: { readonly name: Uint8Array; readonly value: Uint8Array },
  runtime: Runtime,
  dueMs: number,
): NewMessage =>
  cleanupMessage(
    { from: name, to: Buffer.concat([name, Uint8Array.of(0)]), ifHash: hashValue(value) },
    runtime,
    dueMs,
  );

/** Removes up to `limit` of the items that a cleanup message names. Resolves with true if the cleanup is finished. */
export async function runCleanup(
  { content }: NewMessage,
  items: StateItems,
  limit: number,
): Promise<boolean> {
  const { from, to, ifHash } = JSON.parse(Buffer.from(content).toString()) as {
    [K in keyof Cleanup]: string;
  };
  const range = { from: Buffer.from(from, 'hex'), to: Buffer.from(to, 'hex') };
  if (ifHash !== undefined) {
    const [value] = await items.get([range.from]);
    if (value === undefined || hashValue(value) !== ifHash) return true;
  }
  return items.clear(range, limit);
}
