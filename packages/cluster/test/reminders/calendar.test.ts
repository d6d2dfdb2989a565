import { expect, test } from 'vitest';
import { Calendar } from '../../src/entity-engine/reminders/calendar.ts';

const calendar = new Calendar();

function times(cron: string, timezone: string, from: string, to: string): readonly string[] {
  const found: string[] = [];
  let atMs = Date.parse(`${from}T12:00Z`);
  while ((atMs = calendar.nextOccurrenceMs(cron, timezone, atMs) ?? Infinity) < Date.parse(`${to}T12:00Z`))
    found.push(new Date(atMs).toISOString().slice(5, 16));
  return found;
}

test('a daily schedule fires once a day, even where clocks go forward across midnight', () => {
  expect(times('30 23 * * *', 'America/Nuuk', '2026-03-27', '2026-03-31')).toEqual([
    ...['03-28T01:30', '03-29T01:00', '03-30T00:30', '03-31T00:30'],
  ]);
  expect(times('30 23 28 3 *', 'America/Nuuk', '2025-04-01', '2027-04-01')).toEqual([
    '03-29T01:00',
    '03-29T00:30',
  ]);
});

test('an hourly schedule does not fire for the hour that daylight saving skips', () => {
  expect(times('30 * * * *', 'America/Nuuk', '2026-03-28', '2026-03-29')).toHaveLength(24);
});

test('@hourly fires at the same times as "0 * * * *" when clocks go forward by half an hour', () => {
  const night = ['Australia/Lord_Howe', '2026-10-03', '2026-10-04'] as const;
  expect(times('@hourly', ...night)).toEqual(times('0 * * * *', ...night));
});

test('no daily schedule is missed on the night when clocks go forward', () => {
  const wrong: string[] = [];
  for (const [timezone, from, to] of [
    ['Europe/Berlin', '2026-03-27', '2026-03-31'],
    ['America/Nuuk', '2026-03-27', '2026-03-31'],
    ['America/Havana', '2026-03-06', '2026-03-10'],
    ['Antarctica/Troll', '2026-03-27', '2026-03-31'],
  ] as const)
    for (let hour = 0; hour < 24; hour += 1) {
      const found = times(`30 ${hour} * * *`, timezone, from, to).map((time) => Date.parse(`2026-${time}Z`));
      const pauses = found.slice(1).map((atMs, index) => (atMs - (found[index] ?? 0)) / 3_600_000);
      if (pauses.some((hours) => hours < 22 || hours > 25)) wrong.push(`${timezone} ${hour}:30`);
    }
  expect(wrong).toEqual([]);
});

test.each([
  ['0 9 31L * *', ['01-31', '02-28', '03-31', '04-30']],
  ['0 0 9 30L * *', ['01-30', '02-28', '03-30', '04-30']],
  ['0 9 29l * *', ['01-29', '02-28', '03-29', '04-29']],
  ['0 9 15L * *', ['01-15', '02-15', '03-15', '04-15']],
  ['0 9 30L JAN,APR *', ['01-30', '04-30']],
  ['0 9 30L 2 *', ['02-28']],
])('"%s" fires on that day, or on the last day of a shorter month', (cron, days) => {
  expect(times(cron, 'UTC', '2027-01-01', '2027-05-01')).toEqual(days.map((day) => `${day}T09:00`));
});

test.each(['29L', '30L', '31L'])('the day %s fires once in the February of a leap year', (day) => {
  expect(times(`0 0 ${day} * *`, 'Europe/Berlin', '2028-02-01', '2028-03-20')).toEqual(['02-28T23:00']);
});

test.each(['0L', '32L', '1,30L'])('the day %s is rejected', (day) => {
  expect(() => calendar.nextOccurrenceMs(`0 0 ${day} * *`, 'UTC', 0)).toThrow(`"0 0 ${day} * *" is invalid`);
});
