// Defines the messages and items that a store commits atomically with a state or an event.

import type { ItemChange } from './state-items.ts';
import type { MessageRef, NewMessage } from './state-queue.ts';

/**
 * The changes to the queue and the items that belong to one fenced write. They are applied if and only if the
 * write is accepted, and are not applied again if the write is repeated. The store needn't compare them to recognize
 * a repeated write, because the caller puts a random token into the value of each write that has changes.
 *
 * The changes don't count towards the size of the state. The caller limits them to about 1,000, and their total size
 * to about `valueMaxBytes`. The Base64 of binary data may add a third.
 */
export interface WriteChanges {
  /** The messages to insert. They get increasing sequence numbers in this order. */
  readonly send: readonly NewMessage[];
  /** The messages to delete, whose receiver is the key that is written. A message that doesn't exist is ignored. */
  readonly consume: readonly MessageRef[];
  /** The items to store or delete. No name occurs twice. */
  readonly items: readonly ItemChange[];
}

/** The option of `save`, `saveWithin` and `append` that only a store with `queue` and `items` receives. */
export interface ChangeOptions {
  /** See {@link WriteChanges}. Unlike the value, these bytes are never reused by the caller. */
  readonly changes?: WriteChanges | undefined;
}
