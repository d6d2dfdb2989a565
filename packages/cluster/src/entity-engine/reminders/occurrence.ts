// Ensures that a reminder that is already due still fires when the application sets it again. This decision
// is made before the change is stored, and the stored change is a simple set or remove. Old and new library
// versions therefore get the same result when they replay it.

import { isDeepStrictEqual } from 'node:util';

import {
  applyChange,
  occurrenceKeyOf,
  type RemindersByName,
  type ReminderChange,
  type StoredReminder,
  type SetReminderContext,
} from './reminder.ts';
import { scheduleExtraAttempt } from './schedule-state.ts';

/** Returns the change to apply and store, given the entity's current reminders. */
function resolveReminderChange(
  reminders: RemindersByName,
  { setting, ...change }: ReminderChange,
): ReminderChange {
  const { id, name, token, renewal, set, course } = change;
  const known = name === undefined ? undefined : reminders.get(name);
  if (known === undefined) return change;
  if (set !== undefined)
    return setting === undefined ? change : { ...change, set: mergeReminder(known, set, setting) };
  // If the application sets a reminder again while it is due, the new setting is kept in
  // `next` until the due occurrence has been handled. So `next` may replace the reminder only when this
  // change records the outcome of that delivery. Any other change is applied as it is. In particular,
  // `forget` (which has no `token`) and the deletion of the entity (which has a `renewal`) remove `next` too.
  if (known.next === undefined || token !== known.token || renewal !== undefined) return change;
  const isOccurrenceDone =
    course === undefined ||
    course.end !== undefined ||
    (course.lastMs === known.course.dueMs && course.heldUp === undefined);
  return isOccurrenceDone ? { id, name, set: known.next } : change;
}

/** Returns a copy of the reminders with the changes applied. */
export function remindersAfter(stored: RemindersByName, changes: readonly ReminderChange[]): RemindersByName {
  const reminders = new Map(stored);
  for (const change of changes) {
    const known = change.name === undefined ? undefined : reminders.get(change.name);
    if (change.occurrence === undefined || (known && occurrenceKeyOf(known)) === change.occurrence)
      applyChange(reminders, resolveReminderChange(reminders, change));
  }
  return reminders;
}

function mergeReminder(
  known: StoredReminder,
  set: StoredReminder,
  { nowMs, isStarting }: SetReminderContext,
): StoredReminder {
  // If the cron schedule is unchanged, `applyChange` preserves the current occurrence, unless it has ended.
  const isSameCron = set.cron !== undefined && set.cron === known.cron && set.timezone === known.timezone;
  if (known.course.end !== undefined && isSameCron) {
    const course = scheduleExtraAttempt(known.course, nowMs) ?? set.course;
    return { ...set, token: known.token, renewal: set.token, course };
  }
  if (known.course.end !== undefined || isSameCron) return set;
  const isSameTime = hasSameAbsoluteTime(set, known);
  if (isSameTime && set.message === known.message && isDeepStrictEqual(set.payload, known.payload))
    return { ...set, token: known.token, renewal: set.token, course: known.course };
  const keepsOccurrence =
    isStarting || isSameTime || (known.next !== undefined && hasSameAbsoluteTime(set, known.next));
  if (!keepsOccurrence || known.course.dueMs > nowMs) return set;
  const bytes = known.bytes - (known.next?.bytes ?? 0) + set.bytes;
  return { ...known, renewal: set.token, next: set, bytes };
}

/**
 * Returns true if both reminders are one-time reminders with the same due time, and the new one (`set`) was
 * given an absolute time.
 */
const hasSameAbsoluteTime = (set: StoredReminder, known: StoredReminder): boolean =>
  set.cron === undefined &&
  known.cron === undefined &&
  set.course.setMs === undefined &&
  set.course.dueMs === known.course.dueMs;
