// The stored form of a reminder, and the changes that are applied to the reminders of an entity.

import { ActorError, type Headers } from '@actor/core';
import { reminderKey } from '@actor/core/internal';
import type { ScheduleState, Recurrence } from './schedule-state.ts';

export interface StoredReminder extends Recurrence {
  /** A random id that distinguishes this reminder from earlier and later ones with the same name. */
  readonly token: string;
  /**
   * A random id that changes when the application sets this reminder again but its due time is kept. Deleting
   * an entity removes only reminders whose id is unchanged, so a reminder that was set again after the
   * deletion survives.
   */
  readonly renewal?: string | undefined;
  /** The stored name of the message, which includes its version. */
  readonly message: string;
  readonly payload?: unknown;
  /** The headers of the message whose handler set the reminder. */
  readonly headers?: Headers | undefined;
  /** Whose data the reminder is. */
  readonly subject?: string | undefined;
  /** The stored size of the reminder. */
  readonly bytes: number;
  readonly course: ScheduleState;
  /**
   * The pending replacement: a reminder that was set under the same name while this one was already due. It
   * takes effect once this occurrence has been handled.
   */
  readonly next?: StoredReminder | undefined;
}

/** The reminders of one entity, by name. */
export type RemindersByName = ReadonlyMap<string, StoredReminder>;

export type ReminderEntry = readonly [id: string, name: string, reminder: StoredReminder];

/**
 * The name and message of the internal reminder that implements `deleteAt`. Applications can't use the empty
 * name. The message only makes the entity check whether it has expired; see expiry-rule.ts.
 */
export const expiryReminder = { name: '', message: '$delete' } as const;

/**
 * A change to an entity's reminders. It sets, reschedules or removes one reminder, or removes all of them.
 */
export interface ReminderChange {
  readonly id: string;
  /** The name of the reminder. Undefined drops all reminders of the entity. */
  readonly name?: string | undefined;
  /** If set, the change applies only while the reminder has this token. */
  readonly token?: string | undefined;
  /**
   * If set, the change applies only if the reminder has not been set again since this token was read from it.
   */
  readonly renewal?: string | undefined;
  /** If set, the change applies only while this is the reminder's {@link occurrenceKeyOf}. It is never stored. */
  readonly occurrence?: string | undefined;
  readonly set?: StoredReminder | undefined;
  readonly course?: ScheduleState | undefined;
  /**
   * Present if the application is setting the reminder. It decides whether an occurrence that is already due
   * is preserved. `resolveReminderChange` removes it, so it is never stored.
   */
  readonly setting?: SetReminderContext | undefined;
}

/** The circumstances in which the application sets a reminder. */
export interface SetReminderContext {
  readonly nowMs: number;
  /** True if the reminder is set in the entity's `onStart` hook. */
  readonly isStarting: boolean;
}

export interface ReminderCounts {
  readonly reminders: number;
  readonly failedReminders: number;
}

/**
 * Returns the deduplication key of the reminder's current occurrence. An entity that saves its state uses it
 * to handle the occurrence only once.
 */
export const occurrenceKeyOf = ({ token, course }: Pick<StoredReminder, 'token' | 'course'>): string =>
  reminderKey(token, course.knownMs ?? course.dueMs);

/** Returns the result of {@link occurrenceKeyOf} that a stored deduplication key contains, if any. */
export const occurrenceKeyIn = (receipt: string): string | undefined =>
  /^\S+ (\$reminder [\w-]{8} [\d.]+)$/.exec(receipt)?.[1];

export const renewalTokenOf = ({ token, renewal = token }: StoredReminder): string => renewal;

/**
 * Returns the changes that remove the reminders which the given tokens identify. A reminder gets a new token
 * whenever it is set again, so such a reminder is kept.
 */
export const createRemovalChanges = (
  id: string,
  reminders: RemindersByName,
  renewals: ReadonlySet<string>,
): readonly ReminderChange[] =>
  Array.from(reminders)
    .filter(([, reminder]) => renewals.has(renewalTokenOf(reminder)))
    .map(([name, reminder]) => ({ id, name, token: reminder.token, renewal: renewalTokenOf(reminder) }));

/** Returns the changes that remove a subject's reminders, and keep a due occurrence or a replacement of another subject. */
export const createErasureChanges = (
  id: string,
  reminders: RemindersByName,
  subject: string,
): readonly ReminderChange[] =>
  [...reminders].flatMap(([name, reminder]) => {
    const { next, ...current } = reminder;
    if (current.subject !== subject && next?.subject !== subject) return [];
    const alone = { ...current, bytes: current.bytes - (next?.bytes ?? 0) };
    const set = [alone, next].find((one) => one?.subject !== subject);
    return { id, name, token: reminder.token, renewal: renewalTokenOf(reminder), set };
  });

export function applyChange(
  reminders: Map<string, StoredReminder>,
  { name, token, renewal, set, course }: ReminderChange,
): void {
  if (name === undefined) {
    reminders.clear();
    return;
  }
  const known = reminders.get(name);
  if (token !== undefined && known?.token !== token) return;
  if (renewal !== undefined && known !== undefined && renewalTokenOf(known) !== renewal) return;
  if (set !== undefined) reminders.set(name, preserveRecurringSchedule(known, set));
  else if (course !== undefined && known !== undefined) reminders.set(name, { ...known, course });
  else reminders.delete(name);
}

/**
 * Preserves the schedule state when a recurring reminder is set again with the same cron expression, as
 * applications do on each start. Otherwise an occurrence that is currently due would be lost.
 */
function preserveRecurringSchedule(known: StoredReminder | undefined, set: StoredReminder): StoredReminder {
  const isSame = set.cron !== undefined && known?.cron === set.cron && known.timezone === set.timezone;
  return isSame && known.course.end === undefined
    ? { ...set, token: known.token, renewal: renewalTokenOf(set), course: known.course }
    : set;
}

/**
 * The fraction of the total space for reminders (see `remindersMaxFraction`) that a single reminder may use.
 */
export const spaceFractionPerReminderMax = 0.25;

export function reminderLimitError(why: string, bytes: number, limitBytes: number): ActorError {
  const text = `${why}: the size is ${bytes} bytes, and the limit is ${limitBytes} bytes. Store less, or raise valueMaxBytes.`;
  return new ActorError('ACTOR_STORAGE_FULL', text, {
    details: { bytes, limitBytes, isValueTooLarge: true },
  });
}
