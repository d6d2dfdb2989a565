// Lists the outbox messages that wait for a retry, for all receivers of a store. The cursor is a receiver's position
// and a sequence number. A failed attempt changes neither, so a scan meets each message once.

import type { StateQueue } from '@actor/core/plugin';
import { isPageFull, pageMaxBytes } from '../../entity-engine/outbox/queue-page.ts';
import { isNonEntityKey, parseEntityKey } from '../../entity-engine/persistence/entity-key.ts';
import {
  cacheVisibility,
  invalidFieldError,
  type OutboxRequestContext,
  toShownOutboxMessage,
} from './outbox-messages.ts';
import { readPageSize } from './page-size.ts';
import type { ConsoleReply, ConsoleRequest, ShownOutboxMessage } from './questions.ts';

/** One request reads one page each of this many receivers, and ends at the first page that is full. */
const receiversMax = 100;
const readOptions = { limit: 1_000, maxBytes: pageMaxBytes };

export async function listPostponedMessages(
  queue: Pick<StateQueue, 'heads' | 'read'>,
  lookUpVisibility: OutboxRequestContext['visibilityOf'],
  { after: cursor = '.0', limit }: ConsoleRequest<'postponedMessages'>,
): Promise<ConsoleReply<'postponedMessages'>> {
  const [, from, sequence] = /^([\da-f]{0,64})\.(\d{1,15})$/.exec(cursor) ?? [];
  if (from === undefined) throw invalidFieldError('after', 'must be the "next" field of a page');
  const pageSize = readPageSize(limit);
  const visibilityOf = cacheVisibility(lookUpVisibility);
  const messages: ShownOutboxMessage[] = [];
  // A prefix sorts just before the position, so the list includes the cursor's own receiver.
  const heads = await queue.heads(from.slice(0, -1), receiversMax + 1, { countMax: 1 });
  for (const { receiver, position } of heads.slice(0, receiversMax)) {
    if (isNonEntityKey(receiver) || (await visibilityOf(parseEntityKey(receiver).type)) === 'nothing')
      continue;
    const page = await queue.read(receiver, {
      ...readOptions,
      after: position === from ? Number(sequence) : 0,
    });
    for (const message of page.filter(({ dueMs }) => dueMs > 0))
      if (messages.push(await toShownOutboxMessage(message, visibilityOf)) === pageSize)
        return { messages, next: `${position}.${message.sequence}` };
    if (isPageFull(page, readOptions.limit))
      return { messages, next: `${position}.${page.at(-1)?.sequence}` };
  }
  const unread = heads[receiversMax];
  return { messages, next: unread && `${unread.position}.0` };
}
