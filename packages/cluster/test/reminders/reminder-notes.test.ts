// The compact form is stored, so these texts must never change.

import { expect, test } from 'vitest';
import type { StoredReminder } from '../../src/entity-engine/reminders/reminder.ts';
import { ReminderNotes } from '../../src/entity-engine/reminders/reminder-notes.ts';

const format = {
  encodePayload: (value: unknown) => Buffer.from(JSON.stringify(value)),
  decodeEvent: (bytes: Uint8Array): unknown => JSON.parse(bytes.toString()),
};
const [previous, compact] = [new ReminderNotes(format, () => false), new ReminderNotes(format, () => true)];
const dueMs = 1_800_000_000_000;
const expiry = { token: 'DxDx1pCu', message: '$delete', bytes: 120, course: { dueMs } };
const wake = {
  ...expiry,
  message: 'workflow-wake',
  payload: dueMs - 1,
  course: { dueMs, setMs: dueMs - 5_000 },
};
const failed = {
  ...expiry,
  message: 'ring',
  payload: { tone: 3 },
  subject: 'ann',
  cron: '0 * * * *',
  course: { dueMs: -0.5, end: 'failed' },
  next: expiry,
} as const;

test.each<[string, StoredReminder, string]>([
  ['', expiry, '[1,21,"DxDx1pCu",120,1,0]'],
  ['wake', wake, '[1,0,-1,"DxDx1pCu",120,0,-5000,0]'],
  [
    'bell',
    failed,
    '[1,-2347,{"next":{"token":"DxDx1pCu","message":"$delete","bytes":120,"course":{"dueMs":1800000000000}}},"bell","ring",{"tone":3},"DxDx1pCu",120,-4,{"dueMs":-0.5,"end":"failed"},"ann","0 * * * *"]',
  ],
])('the reminder "%s" has a fixed compact form, and both forms are read', (name, reminder, text) => {
  const reminders = new Map([[name, reminder]]);
  expect(compact.encode(reminders, 0, dueMs).notes.toString()).toBe(text);
  expect(previous.decode(compact.encode(reminders, 0, dueMs))).toEqual(reminders);
  expect(compact.decode(previous.encode(reminders, 0, dueMs))).toEqual(reminders);
});
