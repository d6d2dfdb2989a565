// Encodes the reminders of an entity as the `notes` that the store holds beside their due time. They are a list of
// names and reminders, or from cluster version 9 its compact form. The table is a stored format: never change or
// reorder a field or its choices.

import { forms, fromCompactForm, toCompactForm } from '@actor/core/internal';
import type { Wake } from '@actor/core/plugin';
import type { StateFormat } from '../persistence/state-format.ts';
import { summarizeReminders } from './due-summary.ts';
import type { RemindersByName, StoredReminder } from './reminder.ts';

const { any, time, list, record } = forms;
const optional = [undefined, any];

const notesForm = list(
  record({
    name: ['wake', '', any],
    message: ['workflow-wake', '$delete', any],
    payload: [time, undefined, any],
    token: [any],
    bytes: [any],
    course: [record({ setMs: [time], dueMs: [time], lastMs: [undefined, time] })],
    headers: optional,
    subject: optional,
    cron: optional,
    timezone: optional,
    renewal: optional,
  }),
);

/** The times in the compact form count from the due time. */
const baseOf = ({ dueMs }: Pick<Wake, 'dueMs'>): number => Math.max(0, dueMs);

type PayloadFormat = Pick<StateFormat, 'encodePayload' | 'decodeEvent'>;

export class ReminderNotes {
  readonly #format: PayloadFormat;
  readonly #isCompact: () => boolean;

  constructor(format: PayloadFormat, isCompact: () => boolean) {
    this.#format = format;
    this.#isCompact = isCompact;
  }

  encode(reminders: RemindersByName, shard: number, nowMs: number): Wake {
    const summary = summarizeReminders(reminders, nowMs);
    const content = this.#isCompact()
      ? toCompactForm(
          notesForm,
          Array.from(reminders, ([name, reminder]) => ({ name, ...reminder })),
          baseOf(summary),
        )
      : [...reminders];
    return { shard, ...summary, notes: this.#format.encodePayload(content) };
  }

  decode(wake: Wake): RemindersByName {
    const content = this.#format.decodeEvent(wake.notes);
    const named = fromCompactForm(notesForm, content, baseOf(wake)) as (StoredReminder & { name: string })[];
    if (named === content) return new Map(content as RemindersByName);
    return new Map(named.map(({ name, ...reminder }) => [name, reminder]));
  }
}
