import { expect, test } from 'vitest';
import { DeduplicationKeys } from '../src/cell/deduplication-keys.ts';

function create(stored: readonly string[] = []) {
  const clock = { nowMs: 0 };
  const warnings: string[] = [];
  const kernel = {
    runtime: { monotonicMs: () => clock.nowMs },
    log: (_level: string, _fields: object, text: string) => void warnings.push(text),
  };
  const keys = new DeduplicationKeys({ kernel: kernel as never, logFields: { actor: '/till' } }, stored);
  const add = (from: number, to: number): void => {
    for (let key = from; key < to; key += 1) keys.add(`pay ${key}`, false);
  };
  return { keys, add, clock, warnings };
}

test('a deduplication key is still recognized for ten minutes after 1,000 newer keys have evicted it from the saved state', () => {
  const { keys, add, clock } = create();
  add(0, 1_001);
  clock.nowMs = 600_000;
  add(1_001, 3_000);
  expect([keys.has('pay 0'), [...keys].length]).toEqual([true, 1_000]);
  clock.nowMs = 1_200_000;
  add(3_000, 3_001);
  expect([keys.has('pay 0'), keys.has('pay 1')]).toEqual([false, true]);
});

test('an actor warns once when it must drop keys before they are ten minutes old', () => {
  const { keys, add, warnings } = create();
  add(0, 101_000);
  expect([keys.has('pay 0'), warnings.length]).toEqual([true, 0]);
  add(101_000, 152_000);
  expect([keys.has('pay 0'), warnings.length]).toEqual([false, 1]);
});

test('a load evicts no stored key, also if the state has more than 1,000', () => {
  const stored = Array.from({ length: 5_000 }, (_, key) => `stored ${key}`);
  const { keys, add } = create(stored);
  add(0, 1_000);
  expect([...keys].slice(0, 5_000)).toEqual(stored);
});

test('the keys of plain asks neither grow with each load nor evict the stored keys of reliable messages', () => {
  const asks = (from: number): string[] => Array.from({ length: 1_100 }, (_, key) => `$ask ${from + key}`);
  expect([...create(['pay 0', ...asks(0)]).keys]).toEqual(['pay 0', ...asks(0).slice(100)]);
  let stored: string[] = [];
  for (let load = 0; load < 5; load += 1) {
    const { keys } = create(stored);
    for (const key of asks(load * 10_000)) keys.add(key, true);
    stored = [...keys, `$ask of an event ${load}`];
  }
  expect(stored).toHaveLength(1_001);
});

test.each(['pay a $reminder b 1', 'pay $reminder', 'pay $reminder for Ada', 'pay $reply $reminder b 1'])(
  'the key "%s" is not evicted with those of reminders',
  (receipt) => {
    const { keys } = create([receipt]);
    for (let dueMs = 0; dueMs <= 100; dueMs += 1) keys.add(`bill $reminder abcdefgh ${dueMs}`, true);
    expect([keys.has(receipt), keys.has('bill $reminder abcdefgh 0')]).toEqual([true, false]);
  },
);
