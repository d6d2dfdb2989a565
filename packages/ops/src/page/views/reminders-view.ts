// Renders the reminders of one entity, or of all entities of one type.

import type { ConsoleQuestions, ShownReminder } from '@actor/cluster';
import { pluralize } from '../format.ts';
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
import { messageLine } from './value.ts';

/**
 * Renders a list of reminders.
 * @param renderExtra - Returns extra content for a reminder's row, such as a button or a link.
 */
export function reminderList(
  { reminders, isCut }: ConsoleQuestions['reminders']['answer'],
  renderExtra: (reminder: ShownReminder) => Node | string | false,
): Content {
  const items = reminders.map((reminder) => {
    const { name, message, dueMs, cron, timezone = 'UTC', failures, failure } = reminder;
    const due =
      dueMs === undefined
        ? 'failed'
        : failures > 0
          ? `was due at ${formatTime(dueMs)} and will be retried`
          : `is due at ${formatTime(dueMs)}`;
    return createBox(
      'div',
      'step row',
      createBox(
        'div',
        '',
        createBox(
          'p',
          '',
          createBox('strong', '', name),
          ` ${due}`,
          cron !== undefined && `, on the schedule "${cron}" (${timezone})`,
        ),
        createBox('p', '', 'Message: ', messageLine(message)),
        failures > 0 &&
          createBox(
            'p',
            'trouble',
            `Failed ${pluralize(failures, 'time')}${failure === undefined ? '.' : `: ${failure}`}`,
          ),
      ),
      renderExtra(reminder),
    );
  });
  return [
    ...items,
    items.length === 0 && mutedText('No reminders.'),
    isCut && mutedText('More reminders exist than are shown.'),
  ];
}

export function remindersView(session: ConsoleSession, kind: string): View {
  const card = new Card(
    session,
    'Failed and upcoming reminders',
    () => session.request('reminders', { kind }),
    (answer) => reminderList(answer, ({ id }) => actorLink(`entity://${kind}/${id}`)),
  );
  return { element: viewElement(createBox('h2', '', `Reminders of ${kind}`), card.element) };
}
