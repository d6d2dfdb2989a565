// Searches an outbox queue for messages that wait for one entity. It only reads, so it may run beside the
// entity's inbox.

import { parseStoredName } from '@actor/core/internal';
import type { QueuedMessage } from '@actor/core/plugin';
import type { MessageCodec } from './message-codec.ts';
import { isPageFull, pageMaxBytes } from './queue-page.ts';
import type { SourceQueue } from './queue-source.ts';

/** Matches messages by their name, or by the time of sending. */
export type QueueSearch = {
  /** The entity's key, `type/id`. */
  readonly receiver: string;
  /** The messages to skip, such as those that the entity has handled but that may still be in their queues. */
  readonly exceptIds: readonly string[];
} & ({ readonly name: string } | { readonly sentBeforeMs: number });

const messagesMax = 100;

/** Resolves with true if the queue has a matching message, or has too many messages to search them all. */
export async function searchQueue(
  queue: SourceQueue,
  codec: MessageCodec,
  search: QueueSearch,
): Promise<boolean> {
  const { receiver, exceptIds } = search;
  if ('sentBeforeMs' in search) {
    // Only the first message counts. The others were stored after it, regardless of their senders' clocks.
    const first = await readFirstExcept(queue, receiver, exceptIds);
    return first !== undefined && first.sentMs < search.sentBeforeMs;
  }
  const page = await queue.read(receiver, { limit: messagesMax, maxBytes: pageMaxBytes });
  if (isPageFull(page, messagesMax)) return true;
  return page.some(({ id, content }) => {
    try {
      return !exceptIds.includes(id) && parseStoredName(codec.decode(content).name).name === search.name;
    } catch {
      // A message that can't be decoded never reaches a handler.
      return false;
    }
  });
}

async function readFirstExcept(
  queue: SourceQueue,
  receiver: string,
  exceptIds: readonly string[],
): Promise<QueuedMessage | undefined> {
  const limit = Math.min(exceptIds.length + 1, messagesMax);
  for (let after: number | undefined; ;) {
    const page = await queue.read(receiver, { after, limit, maxBytes: pageMaxBytes });
    const first = page.find(({ id }) => !exceptIds.includes(id));
    if (first !== undefined || page.length === 0) return first;
    after = page.at(-1)?.sequence;
  }
}
