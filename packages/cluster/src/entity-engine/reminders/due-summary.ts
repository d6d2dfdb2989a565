// Summarizes an entity's reminders for the store's index: the next due time, and the counts.

import type { Wake } from '@actor/core/plugin';
import { hasFailed, nextSendMs } from './schedule-state.ts';
import { type RemindersByName, expiryReminder, type StoredReminder } from './reminder.ts';

export const farFutureMs: number = Number.MAX_SAFE_INTEGER;

export function summarizeReminders(reminders: RemindersByName, nowMs: number): Omit<Wake, 'shard' | 'notes'> {
  let [dueMs, setMs, count, failed] = [farFutureMs, -farFutureMs, 0, 0];
  for (const [name, reminder] of reminders) {
    dueMs = Math.min(dueMs, Math.floor(nextSendMs(reminder.course) ?? farFutureMs));
    setMs = Math.max(setMs, Math.floor(scheduledAtMs(reminder, nowMs)));
    if (name !== expiryReminder.name) count += 1;
    if (hasFailed(reminder.course)) failed += 1;
  }
  return { dueMs, setMs, count, failed };
}

/**
 * Returns the wall-clock time at which a reminder was scheduled. If the owner's clock later shows an earlier
 * time than this, the clock was wrong or has been set back, and the due time may need correcting.
 */
function scheduledAtMs({ course, cron }: StoredReminder, nowMs: number): number {
  // A shard's next owner rechecks every reminder that appears to have been scheduled in the future. Return
  // the latest possible time to force that check in three cases:
  // - The reminder was moved earlier after a clock change, and may have to be moved back.
  // - The actor had no handler for the reminder's message, and a deployment may have added one.
  // - The handler has failed, and a deployment may have fixed it.
  if (course.before !== undefined || course.end === 'unknown' || course.againMs !== undefined)
    return farFutureMs;
  const occurrenceSetMs = cron === undefined ? -farFutureMs : Math.max(nowMs, course.lastMs ?? -farFutureMs);
  return Math.max(course.setMs ?? -farFutureMs, occurrenceSetMs);
}
