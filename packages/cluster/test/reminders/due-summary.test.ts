import { expect, test } from 'vitest';
import { farFutureMs, summarizeReminders } from '../../src/entity-engine/reminders/due-summary.ts';
import type { StoredReminder } from '../../src/entity-engine/reminders/reminder.ts';

test('a retry that was scheduled by a clock that was ahead stays marked for correction after a later write', () => {
  const dayMs = 86_400_000;
  const reminder = { course: { dueMs: 0, failures: 2, againMs: dayMs + 10_000 } } as StoredReminder;
  const wake = summarizeReminders(new Map([['ring', reminder]]), 1_000);
  expect(wake.setMs).toBe(farFutureMs);
});
