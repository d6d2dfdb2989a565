import { expect, test } from 'vitest';
import { Calendar } from '../../src/entity-engine/reminders/calendar.ts';
import {
  scheduleAfterFailure,
  scheduleAfterSuccess,
  correctScheduleForClockJump,
  type ScheduleState,
  initialSchedule,
} from '../../src/entity-engine/reminders/schedule-state.ts';

const calendar = new Calendar();
const at = (text: string): number => Date.parse(`2026-${text}:00Z`);
const daily = { cron: '0 9 * * *' };
const text = ({ dueMs }: Pick<ScheduleState, 'dueMs'>): string => new Date(dueMs).toISOString().slice(5, 16);

test('a recurring reminder skips the occurrences that it has missed', () => {
  const next = scheduleAfterSuccess({ dueMs: at('01-05T09:00') }, daily, at('01-20T12:00'), calendar);
  expect(next && text(next)).toBe('01-21T09:00');
});

test('setting the clock back slightly past a due time does not repeat that occurrence', () => {
  const [dueMs, lastMs] = [at('01-06T09:00'), at('01-05T09:00')];
  expect(correctScheduleForClockJump({ dueMs, lastMs }, daily, at('01-05T08:59'), calendar)).toBeUndefined();
});

test('a reminder that was scheduled while the clock was months ahead is rescheduled once the clock is corrected', () => {
  const [dueMs, lastMs] = [at('11-06T09:00'), at('11-05T09:00')];
  const course = correctScheduleForClockJump({ dueMs, lastMs }, daily, at('01-05T12:00'), calendar);
  expect(course && text(course)).toBe('01-06T09:00');
  const failed = { dueMs: at('01-05T09:00'), againMs: at('11-05T09:00') };
  expect(correctScheduleForClockJump(failed, {}, at('01-05T12:00'), calendar)).toMatchObject({
    againMs: undefined,
  });
});

test('after a large backward clock jump, any reminder is delayed by less than two of its intervals', () => {
  const minutely = { cron: '* * * * *' };
  const before = { dueMs: at('01-05T12:00') };
  const handled = scheduleAfterSuccess(before, minutely, at('01-05T10:00'), calendar);
  expect(handled && text(handled)).toBe('01-05T10:01');
  const waits = { dueMs: at('01-05T12:01'), lastMs: at('01-05T12:00') };
  const course = correctScheduleForClockJump(waits, minutely, at('01-05T10:00'), calendar);
  expect(course && text(course)).toBe('01-05T10:01');
  const failed = { dueMs: at('01-05T12:00'), failures: 2, againMs: at('01-05T12:00') };
  expect(correctScheduleForClockJump(failed, {}, at('01-05T11:58'), calendar)).toMatchObject({
    againMs: undefined,
  });
  const later = initialSchedule({ afterMs: 600_000 }, at('01-05T12:00'), calendar);
  const sooner = correctScheduleForClockJump(later, {}, at('01-05T10:00'), calendar);
  expect(sooner && text(sooner)).toBe('01-05T10:10');
});

test('the retry of a failed reminder is rescheduled when the clock is set back', () => {
  const [wrong, right] = [at('01-08T09:00'), at('01-05T10:00')];
  const set = initialSchedule({ afterMs: 0 }, wrong, calendar);
  const failed = scheduleAfterFailure(set, {}, wrong, calendar, 'no paper');
  expect(correctScheduleForClockJump(failed, {}, right, calendar)).toMatchObject({
    dueMs: wrong,
    againMs: right,
  });
  const recurring = scheduleAfterFailure({ dueMs: wrong }, daily, wrong, calendar, 'no paper');
  const course = correctScheduleForClockJump(recurring, daily, right, calendar);
  expect(course && text(course)).toBe('01-06T09:00');
  expect(course?.againMs).toBeUndefined();
});

test('each occurrence of a recurring reminder has a unique due time, even if the clock is set back', () => {
  const hourly = { cron: '0 * * * *' };
  const seen = new Set<number>();
  let course: ScheduleState | undefined = { dueMs: at('01-05T12:00') };
  for (const now of ['12:00', '13:00', '11:30', '12:00', '13:00', '11:30', '12:00', '13:00']) {
    if (course !== undefined) seen.add(course.dueMs);
    course = course && scheduleAfterSuccess(course, hourly, at(`01-05T${now}`), calendar);
  }
  expect(seen.size).toBe(8);
});

test('a timestamp in seconds is rejected, unless the clock itself is in 1970', () => {
  const seconds = at('01-05T12:00') / 1_000;
  for (const time of [{ at: seconds }, { at: null as never }, { at: new Date(5) }])
    expect(() => initialSchedule(time, at('01-05T11:00'), calendar)).toThrow(/^at: /);
  expect(initialSchedule({ at: 5_000 }, 1_000, calendar)).toEqual({ dueMs: 5_000 });
});

test('a frequently recurring reminder that fails keeps its occurrence, and is retried at its next time', () => {
  const course = scheduleAfterFailure({ dueMs: 0 }, { cron: '* * * * * *' }, 500, calendar, 'no paper');
  expect(course).toEqual({ dueMs: 0, againMs: 1_000, failures: 1, failure: 'no paper', heldUp: 0 });
});

test('a reminder whose cron expression or timezone this node can’t parse is marked as failed', () => {
  const elsewhere = { cron: '0 9 * * *', timezone: 'Mars/One' };
  expect(scheduleAfterSuccess({ dueMs: 0 }, elsewhere, 0, calendar)).toMatchObject({ end: 'failed' });
  expect(correctScheduleForClockJump({ dueMs: 5 }, elsewhere, 0, calendar)).toBeUndefined();
});

test('the next occurrence is computed from the given time, not from the system clock', () => {
  const times = ['1999-12-31T23:59Z', '2450-06-01T00:00Z'].map((from) => {
    const { dueMs } = initialSchedule({ cron: '0 0 1 1 *' }, Date.parse(from), calendar);
    return new Date(dueMs).toISOString();
  });
  expect(times).toEqual(['2000-01-01T00:00:00.000Z', '2451-01-01T00:00:00.000Z']);
});
