import type { ShownOutboxMessage } from '@actor/cluster';
import { expect, test } from 'vitest';
import { listAllDeadLetters, retryDeadLetters } from '../src/cli/dead-letters.ts';
import { parseTimeRange } from '../src/page/failure-filter.ts';

const letter = (messageId: string, fields: Partial<ShownOutboxMessage> = {}): ShownOutboxMessage => ({
  messageId,
  sender: 'order/7',
  receiver: 'mail/ada',
  sentMs: 0,
  attempts: 0,
  ...fields,
});

test.each([
  ['90s', 10_000],
  ['2026-01-31T09:00+01:00', Date.UTC(2026, 0, 31, 8)],
  ['2026-01-31T09:00', new Date(2026, 0, 31, 9).getTime()],
  ['2026-01-31', new Date(2026, 0, 31).getTime()],
])('"%s" is a valid bound of a filter', (since, sinceMs) => {
  expect(parseTimeRange({ since }, 100_000)).toEqual({ sinceMs });
});

test.each(['5', '2w', 'yesterday', '01/02/2026', '2026-02-30', '2026-01-31T25:00'])(
  '"%s" is rejected as a bound of a filter',
  (before) => {
    expect(parseTimeRange({ before }, 0)).toContain('"before" must be a time');
  },
);

test('the error filter matches the name of a failure whose details are hidden, and not the placeholder', async () => {
  const messages = [letter('1', { failure: { name: 'closed', details: { $hidden: true } } })];
  const count = async (error: string): Promise<number> =>
    (await listAllDeadLetters(async () => ({ messages }), { store: 'mail', error })).messages.length;
  expect([await count('closed'), await count('hidden')]).toEqual([1, 0]);
});

test('a scan ends even if dead letters keep arriving, and returns a cursor to show that it is incomplete', async () => {
  const messages = Array.from({ length: 100 }, (_, at) => letter(`${at}`));
  const page = await listAllDeadLetters(async ({ after = 0 }) => ({ messages, next: after + 1 }), {
    store: 'mail',
    message: 'none',
  });
  expect(page).toEqual({ messages: [], next: 1_000 });
});

test('the dead letters from one sender to one receiver are retried one at a time, and a missing one is skipped', async () => {
  const events: string[] = [];
  const results = await retryDeadLetters(
    async ({ messageId }) => {
      events.push(`start ${messageId}`);
      await Promise.resolve();
      events.push(`end ${messageId}`);
      return messageId !== 'b';
    },
    'mail',
    [letter('a'), letter('b'), letter('c', { receiver: 'mail/bob' })],
    { signal: new AbortController().signal, describeError: String },
  );
  expect(events).toEqual(['start a', 'start c', 'end a', 'end c', 'start b', 'end b']);
  expect(results.map(({ is }) => is)).toEqual(['applied', 'skipped', 'applied']);
});
