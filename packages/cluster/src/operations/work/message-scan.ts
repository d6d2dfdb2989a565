// Finds and deletes a subject's outbox messages in one queue, and lists its dead letters. A queue has no index of subjects, so that
// a message without one costs nothing. The cursor is a receiver's position and a sequence number.

import type { QueuedMessage, StateQueue } from '@actor/core/plugin';
import { parseStoredName, type QueuedAsk, queuedAskName } from '@actor/core/internal';
import type { PendingWork, WorkPage, WorkScanRequest } from '../../entity-engine/context/pending-work.ts';
import {
  type DeadLetterContent,
  deadLetterReceiver,
  parseContent,
  subjectFieldsOf,
} from '../../entity-engine/outbox/message-codec.ts';
import { isPageFull, pageMaxBytes } from '../../entity-engine/outbox/queue-page.ts';
import { parseEntityKey } from '../../entity-engine/persistence/entity-key.ts';

/** One page reads one page each of this many receivers, and ends at the first that is full. */
const receiversMax = 100;
const previewMaxChars = 500;
const readOptions = { limit: 500, maxBytes: pageMaxBytes };

/** @param onDeleted - Called after messages of a receiver may have been deleted. */
export async function scanMessages(
  queue: StateQueue,
  { subject, after = '.0', erases }: WorkScanRequest,
  onDeleted: (receiver: string) => Promise<void>,
): Promise<WorkPage> {
  const [from = '', sequence] = after.split('.');
  // `heads` may read a local replica, which this read brings up to date.
  await queue.read(deadLetterReceiver, { limit: 1, maxBytes: 1 });
  // A prefix sorts just before the position, so the list includes the cursor's own receiver.
  const heads = await queue.heads(from.slice(0, -1), receiversMax + 1, { countMax: 1 });
  const items: PendingWork[] = [];
  for (const { receiver, position } of heads.slice(0, receiversMax)) {
    const page = await queue.read(receiver, {
      ...readOptions,
      after: position === from ? Number(sequence) : 0,
    });
    const found = page.flatMap((message) => match(message, subject) ?? []);
    const deletions = erases ? found.flatMap(({ deletion }) => deletion ?? []) : [];
    try {
      if (deletions.length > 0) await queue.update(receiver, deletions);
    } finally {
      if (deletions.length > 0) await onDeleted(receiver);
    }
    items.push(...found.map(({ item }) => item));
    if (isPageFull(page, readOptions.limit) || items.length >= readOptions.limit)
      return { items, next: `${position}.${page.at(-1)?.sequence}` };
  }
  const unread = heads[receiversMax];
  return { items, next: unread && `${unread.position}.0` };
}

/** Reads one page of dead letters, oldest first. The cursor is a sequence number. */
export async function scanDeadLetters(
  queue: StateQueue,
  store: string,
  { subject, after = '0' }: WorkScanRequest,
): Promise<WorkPage> {
  const page = await queue.read(deadLetterReceiver, { ...readOptions, after: Number(after) });
  const items = page.flatMap((letter) => {
    const { sequence, id, sender, sentMs } = letter;
    const found = match(letter, subject);
    if (found === undefined) return [];
    const { failure, payload } = found.content as DeadLetterContent;
    const error =
      failure.reason === 'refused'
        ? `refused: ${failure.name} ${Object.keys(failure.details ?? {}).length > 0 ? preview(failure.details) : ''}`.trim()
        : `${failure.code}: ${failure.message}`;
    const key = `${sequence}.${id}`;
    return {
      ...found.item,
      failure: { error, sinceMs: sentMs, key, store, sender, payload: preview(payload) },
    };
  });
  return { items, next: isPageFull(page, readOptions.limit) ? `${page.at(-1)?.sequence}` : undefined };
}

function preview(value: unknown): string | undefined {
  const json = value === undefined ? undefined : JSON.stringify(value);
  return json !== undefined && json.length > previewMaxChars ? `${json.slice(0, previewMaxChars)}…` : json;
}

function match({ receiver, content: bytes, sequence, id }: QueuedMessage, subject: string | undefined) {
  const content = parseContent(bytes);
  const stated = subjectFieldsOf(content);
  if (subject !== undefined && stated.subject !== subject) return undefined;
  const isDead = receiver === deadLetterReceiver;
  const item: PendingWork = {
    kind: isDead ? 'dead-letter' : 'message',
    ...parseEntityKey(isDead ? (content as DeadLetterContent).receiver : receiver),
    name:
      content.name === queuedAskName
        ? (content.payload as QueuedAsk).name
        : parseStoredName(content.name).name,
  };
  const mustArrive = stated.isAwaited === true && !isDead;
  return { item, content, deletion: mustArrive ? undefined : { kind: 'delete' as const, sequence, id } };
}
