// The view of a store's dead letters: lists those that match a filter, and retries or deletes them.

import type { OutboxMessagePage, OutboxPageRequest, ShownOutboxMessage } from '@actor/cluster';
import { idsWithResult, summarizeResults } from '../bulk.ts';
import {
  type DeadLetterFilter,
  deadLettersPerPage,
  describeDeadLetterFilter,
  describeRetryResult,
  incompleteDeadLettersNote,
  listAllDeadLetters,
  listDeadLetters,
  retryDeadLetters,
} from '../dead-letters.ts';
import { parseTimeRange } from '../failure-filter.ts';
import { pluralize } from '../format.ts';
import type { ConsoleRoute } from '../route.ts';
import { BulkPanel, renderResultList } from './bulk-panel.ts';
import { outcomeBox } from './call-form.ts';
import { createFilterForm, createMatchCount } from './filter-form.ts';
import { messageNotFoundText, messageRow } from './outbox-messages.ts';
import { PagedCard } from './paged-card.ts';
import type { ConsoleSession } from './session.ts';
import { inlineValue } from './value.ts';
import {
  button,
  type Content,
  createBox,
  describeRequestError,
  formatTime,
  mutedText,
  type View,
} from './widgets.ts';

const actions = {
  retryDeadLetter: {
    label: 'Retry',
    question: 'Send this message again',
    done: 'Queued the message again.',
  },
  deleteDeadLetter: {
    label: 'Delete',
    question: 'Permanently delete this message',
    done: 'Deleted the message.',
  },
};

export function deadLettersView(session: ConsoleSession, store: string, route: ConsoleRoute): View {
  const { receiverType, message, error } = route;
  const range = parseTimeRange(route, Date.now());
  const list =
    typeof range === 'string'
      ? { content: [createBox('p', 'trouble', range)], refresh: () => {} }
      : createLetterList(session, { store, receiverType, message, error, ...range });
  const filterForm = createFilterForm(
    route,
    ['receiverType', 'message', 'error'],
    typeof range === 'string' ? {} : range,
  );
  const title = createBox('h2', '', `Failed outbox messages in the store of ${store}`);
  const header = createBox('div', 'row', title, button('Refresh', list.refresh));
  return { element: createBox('div', 'stack', header, filterForm, ...list.content) };
}

function createLetterList(
  session: ConsoleSession,
  filter: DeadLetterFilter,
): { readonly content: Content; readonly refresh: () => unknown } {
  const read = (question: OutboxPageRequest) => session.request('deadLetters', question);
  const isFiltered = describeDeadLetterFilter(filter) !== '';
  const refresh = (): Promise<unknown> => Promise.all([card.refresh(), total?.refresh()]);
  const outcome = outcomeBox();
  const renderLetter = createLetterRenderer(session, filter.store, outcome, refresh);
  const card: PagedCard<number, OutboxMessagePage> = new PagedCard(
    session,
    'Dead letters',
    (after) => listDeadLetters(read, filter, { limit: deadLettersPerPage, after }),
    ({ messages }) => [...messages.map(renderLetter), messages.length === 0 && mutedText('No dead letters.')],
  );
  const listAll = () => listAllDeadLetters(read, filter);
  const countMatches = async () => {
    const { messages, next } = await listAll();
    return { count: messages.length, caveat: next === undefined ? undefined : incompleteDeadLettersNote };
  };
  const total = isFiltered ? createMatchCount(session, 'dead letter', countMatches) : undefined;
  const retryAll = createBulkRetry(session, filter, listAll, () =>
    Promise.all([card.showFirstPage(), total?.refresh()]),
  );
  // Without a filter, the button comes after the letters, so that the operator sees their reasons first.
  const content = isFiltered
    ? [total?.element, retryAll, outcome, card.element]
    : [outcome, card.element, retryAll];
  return { content, refresh };
}

/** Creates the button that retries all matching dead letters after a confirmation. */
function createBulkRetry(
  session: ConsoleSession,
  filter: DeadLetterFilter,
  listAll: () => Promise<OutboxMessagePage>,
  onFinished: () => Promise<unknown>,
): HTMLElement {
  const conditions = describeDeadLetterFilter(filter);
  const retry = async (letters: readonly ShownOutboxMessage[]): Promise<void> => {
    const results = await retryDeadLetters(
      (question) => session.request('retryDeadLetter', question),
      filter.store,
      letters,
      panel.showProgress(letters.length),
    );
    const hasFailures = idsWithResult(results, 'failed').length > 0;
    panel.show(
      createBox('p', hasFailures ? 'trouble' : 'fine', summarizeResults(results, 'retry')),
      renderResultList(
        results.filter(({ is }) => is !== 'applied'),
        (result) => [`${result.id}: ${describeRetryResult(result)}`],
      ),
    );
    await onFinished();
  };
  const askForConfirmation = async (): Promise<Content> => {
    const { messages, next } = await listAll();
    const caveat = next !== undefined && createBox('p', 'caveat', incompleteDeadLettersNote);
    if (messages.length === 0) return [caveat, mutedText('There is nothing to retry.')];
    return [
      caveat,
      panel.createConfirmation(
        () => retry(messages),
        createBox('p', '', `Retry ${pluralize(messages.length, 'dead letter')}?`),
        conditions !== '' && mutedText(`Only letters ${conditions}.`),
      ),
    ];
  };
  const panel: BulkPanel = new BulkPanel(
    button(conditions === '' ? 'Retry all' : 'Retry all matching', () =>
      panel.showWhenCounted(askForConfirmation),
    ),
  );
  return panel.element;
}

/** Returns a function that renders a dead letter with its Retry and Delete buttons, which report to `outcome`. */
function createLetterRenderer(
  session: ConsoleSession,
  store: string,
  outcome: HTMLElement,
  refresh: () => Promise<unknown>,
): (letter: ShownOutboxMessage) => HTMLElement {
  const actionButton = (
    name: keyof typeof actions,
    { messageId, receiver }: ShownOutboxMessage,
  ): HTMLElement =>
    button(actions[name].label, async () => {
      if (!window.confirm(`${actions[name].question} to ${receiver}?`)) return;
      try {
        const wasFound = await session.request(name, { store, messageId, confirm: messageId });
        outcome.replaceChildren(createBox('p', 'fine', wasFound ? actions[name].done : messageNotFoundText));
      } catch (error) {
        outcome.replaceChildren(createBox('p', 'trouble', describeRequestError(error)));
      }
      await refresh();
    });
  return (letter) => {
    const { name = 'unknown', details } = letter.failure ?? {};
    const reason = `Failed at ${formatTime(letter.sentMs)}: ${name} `;
    return messageRow(
      letter,
      [createBox('p', 'trouble', reason, details !== undefined && inlineValue(details))],
      [
        createBox(
          'div',
          'inline',
          actionButton('retryDeadLetter', letter),
          actionButton('deleteDeadLetter', letter),
        ),
      ],
    );
  };
}
