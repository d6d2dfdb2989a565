// The Errors view: the most recent errors of each message, from all nodes. Similar errors are grouped.

import type { ConsoleQuestions, ShownError } from '@actor/cluster';
import { formatList } from '../format.ts';
import { groupBy } from '../group-by.ts';
import {
  actorLink,
  createBox,
  Card,
  type Content,
  mutedText,
  formatTime,
  type View,
  viewElement,
} from './widgets.ts';
import type { ConsoleSession } from './session.ts';

const errorsPerMessageMax = 20;

export function errorsView(session: ConsoleSession): View {
  const card = new Card(
    session,
    '',
    () => session.request('errors', {}),
    (answer) => errorList(answer, 'card'),
  );
  return { element: viewElement(createBox('h2', '', 'Errors'), card.element) };
}

export function errorList(
  { errors, missing }: ConsoleQuestions['errors']['answer'],
  className: string,
): Content {
  const byMessage = groupBy(
    errors,
    ({ protocol, message }) => `${protocol}: ${message ?? 'outside a message handler'}`,
  );
  return [
    missing.length > 0 &&
      createBox(
        'p',
        'caveat',
        `Errors from ${formatList(missing)} are missing because there was no response.`,
      ),
    errors.length === 0 && mutedText('No errors among the recent ones that the nodes retain.'),
    ...[...byMessage].map(([title, items]) => {
      const similar = groupBy(
        items.slice(0, errorsPerMessageMax),
        ({ name, text, stack = '' }) => `${name} ${text} ${/^ +at .*/m.exec(stack)?.[0]}`,
      );
      return createBox(
        'div',
        className,
        createBox(className === 'card' ? 'h3' : 'h4', '', title),
        ...[...similar.values()].map(renderErrorGroup),
      );
    }),
  ];
}

function renderErrorGroup(similar: readonly [ShownError, ...ShownError[]]): HTMLElement {
  const [{ name, text, stack }] = similar;
  const occurrences = similar.map(({ actor, nodeId, atMs }) =>
    createBox('li', '', `${formatTime(atMs)} `, actorLink(actor), ` on ${nodeId}`),
  );
  const title = createBox(
    'p',
    'trouble',
    createBox('strong', '', name),
    text === undefined ? ' (message hidden)' : `: ${text}`,
  );
  const summaryLabel =
    occurrences.length > 1 ? `Stack trace and ${occurrences.length - 1} similar` : 'Stack trace';
  const details = [
    createBox('summary', '', stack === undefined ? `${occurrences.length - 1} similar` : summaryLabel),
    stack !== undefined && createBox('pre', '', stack),
    createBox('ul', '', ...occurrences.slice(1)),
  ];
  return createBox(
    'div',
    'step',
    title,
    createBox('ul', '', occurrences[0]),
    (stack !== undefined || occurrences.length > 1) && createBox('details', '', ...details),
  );
}
