// The History card: an entity's events, newest first, with the state changes that each one caused.

import type { ConsoleEntity, EntityHistory, HistoryStep } from '@actor/cluster';
import { formatCount } from '../format.ts';
import {
  createBox,
  button,
  Card,
  type Content,
  mutedText,
  compactContent,
  formatTime,
  describeRequestError,
} from './widgets.ts';
import type { ConsoleSession } from './session.ts';
import { inlineValue, stateBlock } from './value.ts';

const eventsPerPage = 20;

export function historyCard(session: ConsoleSession, entity: ConsoleEntity): Card<EntityHistory> {
  const fetchHistory = (before?: number, limit = eventsPerPage): Promise<EntityHistory> =>
    session.request('history', { ...entity, before, limit });
  /** Creates a button that is replaced by the content it loads. */
  const createLoadButton = (text: string, fetch: () => Promise<Content>): HTMLElement => {
    const loadButton = button(text, async () => {
      try {
        container.replaceChildren(...compactContent(await fetch()));
        container.focus({ preventScroll: true });
      } catch (error) {
        container.replaceChildren(loadButton, createBox('p', 'trouble', describeRequestError(error)));
      }
    });
    loadButton.className = 'quiet';
    const container = createBox('div', 'fetched', loadButton);
    container.tabIndex = -1;
    return container;
  };
  const renderStep = (step: HistoryStep): HTMLElement =>
    createBox(
      'div',
      'step',
      ...renderEvent(step),
      createLoadButton('Show state after this event', async () => [
        stateBlock((await fetchHistory(step.number + 1, 1)).after),
      ]),
    );
  const renderPage = ({ steps, since }: EntityHistory): Content => {
    const first = steps[0]?.number ?? 1;
    const originLabel = since === 'start' ? 'Show initial state' : 'Show last saved state';
    return [
      ...steps.toReversed().map(renderStep),
      first > 1
        ? createLoadButton(`Show earlier events (${formatCount(first - 1)})`, async () =>
            renderPage(await fetchHistory(first)),
          )
        : steps.length > 0 &&
          createBox(
            'div',
            'step',
            createLoadButton(originLabel, async () => [stateBlock((await fetchHistory(1)).after)]),
          ),
    ];
  };
  const render = (history: EntityHistory): Content => {
    const { steps, since, caveat, after } = history;
    const sinceSaved =
      'since the full state was last saved. Earlier events are available only from a store with keepEvents.';
    if (caveat === undefined && steps.length === 0)
      return [
        mutedText('why' in after ? after.why : `No events${since === 'start' ? '.' : ` ${sinceSaved}`}`),
      ];
    return [
      caveat !== undefined && createBox('p', 'caveat', caveat),
      since === 'saved' && mutedText(`Showing the events ${sinceSaved}`),
      ...renderPage(history),
    ];
  };
  // The entity's view refreshes the card when the state's version changes.
  return new Card(session, 'History', fetchHistory, render, { isPolled: false });
}

function renderEvent({ number, name = 'event', atMs, event, changes, isCut }: HistoryStep): Content {
  const lines = changes.map(({ path, before, after }) =>
    createBox(
      'li',
      '',
      createBox('code', 'path', path === '' ? 'state' : path),
      before === undefined ? ' added ' : after === undefined ? ' removed ' : ' ',
      before !== undefined && createBox('del', '', inlineValue(before)),
      before !== undefined && after !== undefined && ' → ',
      after !== undefined && createBox('ins', '', inlineValue(after)),
    ),
  );
  const footnote = isCut ? 'Some changes may not be shown.' : changes.length === 0 && 'No visible changes.';
  return [
    createBox(
      'p',
      '',
      createBox('strong', '', `${formatCount(number)}. ${name}`),
      atMs !== undefined && createBox('span', 'muted', ` ${formatTime(atMs)}`),
    ),
    createBox('p', '', inlineValue(event)),
    createBox('ul', 'changes', ...lines, footnote && createBox('li', 'muted', footnote)),
  ];
}
