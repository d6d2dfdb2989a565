// The card with the outbox messages that wait for one entity.

import type { ConsoleEntity, ShownOutboxMessage } from '@actor/cluster';
import { pluralize } from '../format.ts';
import { type EntityActions, note } from './entity-actions.ts';
import { PagedCard } from './paged-card.ts';
import type { ConsoleSession } from './session.ts';
import { messageLine } from './value.ts';
import { button, createBox, formatTime, mutedText } from './widgets.ts';
import { entityLink } from './work-item.ts';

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
      entityActions.sendAction(retry, async (confirmed) => {
        const wasFound = await session.request('retryMessage', { ...confirmed, store, messageId });
        return [
          note(
            '',
            wasFound
              ? 'Requested another attempt.'
              : 'Nothing was changed: that message was no longer in the queue.',
          ),
        ];
      }),
    );
    return retry;
  };
  const renderMessage = (store: string, message: ShownOutboxMessage): HTMLElement => {
    const { messageId, message: content, sender, sentMs, attempts, dueMs } = message;
    const nextAttempt = dueMs === undefined ? 'is due now' : `is at ${formatTime(dueMs)}`;
    const text = createBox(
      'div',
      '',
      createBox('p', '', content === undefined ? 'A hidden or unreadable message' : messageLine(content)),
      mutedText('Sent by ', entityLink(sender), ` at ${formatTime(sentMs)}`),
      attempts > 0 &&
        createBox('p', 'trouble', `Failed ${pluralize(attempts, 'time')}. The next attempt ${nextAttempt}.`),
    );
    return createBox(
      'div',
      'step row',
      text,
      dueMs !== undefined && actions !== undefined && retryButton(store, messageId, actions),
    );
  };
  return new PagedCard(
    session,
    'Pending outbox messages',
    load,
    ({ store, messages }) => [
      ...messages.map((message) => renderMessage(store, message)),
      messages.length === 0 && mutedText('No pending messages.'),
    ],
    { isEmpty: ({ messages }) => messages.length === 0 },
  );
}
