// Renders outbox messages, and the card with those that wait for one entity.

import type { ConsoleEntity, ShownOutboxMessage } from '@actor/cluster';
import { pluralize } from '../format.ts';
import { type EntityActions, outcomeBox } from './call-form.ts';
import { PagedCard } from './paged-card.ts';
import type { ConsoleSession } from './session.ts';
import { messageLine } from './value.ts';
import { actorLink, button, type Content, createBox, formatTime, mutedText } from './widgets.ts';

export const messageNotFoundText = 'That message is no longer in the queue.';

/** Links to a sender or a receiver, unless it is not an entity, like `$sql`. */
const senderOrReceiverLink = (key: string): Node | string =>
  key.startsWith('$') ? key : actorLink(`entity://${key}`);

export const messageRow = (
  { message, sender, receiver }: ShownOutboxMessage,
  details: Content,
  buttons: Content,
): HTMLElement =>
  createBox(
    'div',
    'step row',
    createBox(
      'div',
      '',
      createBox('p', '', message === undefined ? 'A hidden or unreadable message' : messageLine(message)),
      createBox('p', '', 'From ', senderOrReceiverLink(sender), ' to ', senderOrReceiverLink(receiver)),
      ...details,
    ),
    ...buttons,
  );

/** A position in the messages of an entity, which may be in several stores. */
interface PendingCursor {
  readonly store: string;
  readonly after: number | undefined;
}

interface PendingPage {
  readonly store: string;
  readonly messages: readonly ShownOutboxMessage[];
  readonly next?: PendingCursor | undefined;
}

/**
 * Creates the card with an entity's pending messages. It is hidden while there are none.
 * @param listStores - Returns the stores that have messages for the entity's type.
 */
export function pendingMessagesCard(
  session: ConsoleSession,
  entity: ConsoleEntity,
  actions: EntityActions | undefined,
  listStores: () => readonly string[],
): PagedCard<PendingCursor, PendingPage> {
  const outcome = outcomeBox();
  const load = async (cursor: PendingCursor | undefined): Promise<PendingPage> => {
    const stores = listStores()
      .filter((store) => store >= (cursor?.store ?? ''))
      .sort();
    for (const [at, store] of stores.entries()) {
      const after = store === cursor?.store ? cursor.after : undefined;
      const { messages, next } = await session.request('pendingMessages', { ...entity, store, after });
      if (messages.length === 0) continue;
      const nextStore = next === undefined ? stores[at + 1] : store;
      return {
        store,
        messages,
        next: nextStore === undefined ? undefined : { store: nextStore, after: next },
      };
    }
    return { store: '', messages: [] };
  };
  const retryButton = (store: string, messageId: string, entityActions: EntityActions): HTMLElement => {
    const retry = button('Retry now', () =>
      entityActions.sendAction(retry, outcome, async (confirmed) => {
        const wasFound = await session.request('retryMessage', { ...confirmed, store, messageId });
        return [createBox('p', 'fine', wasFound ? 'The message is being retried.' : messageNotFoundText)];
      }),
    );
    return retry;
  };
  const renderMessage = (store: string, message: ShownOutboxMessage): HTMLElement => {
    const { messageId, sentMs, attempts, dueMs } = message;
    const nextAttempt = dueMs === undefined ? 'is due now' : `is at ${formatTime(dueMs)}`;
    return messageRow(
      message,
      [
        mutedText(`Sent at ${formatTime(sentMs)}`),
        attempts > 0 &&
          createBox(
            'p',
            'trouble',
            `Failed ${pluralize(attempts, 'time')}. The next attempt ${nextAttempt}.`,
          ),
      ],
      [dueMs !== undefined && actions !== undefined && retryButton(store, messageId, actions)],
    );
  };
  const card = new PagedCard(
    session,
    'Pending outbox messages',
    load,
    ({ store, messages }) => [
      ...messages.map((message) => renderMessage(store, message)),
      messages.length === 0 && mutedText('No pending messages.'),
    ],
    ({ messages }) => messages.length === 0,
  );
  card.element.append(outcome);
  return card;
}
