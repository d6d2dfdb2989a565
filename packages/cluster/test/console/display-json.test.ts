import { expect, test } from 'vitest';
import { diffValues } from '../../src/operations/console/history.ts';
import { toDisplayJson } from '../../src/operations/console/display-json.ts';

test('toDisplayJson tags non-JSON values, marks opaque ones, and escapes data that looks like a tag', () => {
  const circular: Record<string, unknown> = {};
  circular['self'] = circular;
  const value = {
    map: new Map([[1n, new Set([new Date(0)])]]),
    run() {},
    stop: new AbortController(),
    circular,
    fake: { $hidden: true },
  };
  expect(toDisplayJson(value, 1_000)).toEqual({
    map: { $map: [[{ $bigint: '1' }, { $set: [{ $date: '1970-01-01T00:00:00.000Z' }] }]] },
    run: { $opaque: 'function' },
    stop: { $opaque: 'AbortController' },
    circular: { self: { $opaque: 'circular reference' } },
    fake: { $object: { $hidden: true } },
  });
});

test.each([
  ['list', Array.from({ length: 100_000 }, (_, at) => at)],
  ['object', Object.fromEntries(Array.from({ length: 10_000 }, (_, at) => [`key${at}`, { at }]))],
  ['text', 'x'.repeat(100_000)],
])('a large %s is truncated and marked as such', (_, value) => {
  const text = JSON.stringify(toDisplayJson(value, 1_000));
  expect(text.length).toBeLessThan(1_200);
  expect(text).toContain('more');
});

test('truncating a long list leaves space for the fields after it', () => {
  expect(toDisplayJson({ list: Array(10_000).fill('item'), total: 7 }, 10_000)).toMatchObject({ total: 7 });
});

test.each([
  [
    { a: { b: 1 } },
    { a: { b: 2 }, 'c d': 3 },
    [
      { path: 'a.b', before: 1, after: 2 },
      { path: '["c d"]', after: 3 },
    ],
  ],
  [[1, 2, 3], [2, 3], [{ path: '[0]', before: 1 }]],
  [[{ n: 1 }, 5], [{ n: 2 }, 5], [{ path: '[0].n', before: 1, after: 2 }]],
  [
    new Map([['a', 1]]),
    new Map([
      ['b', 1],
      ['a', 1],
    ]),
    [{ path: '["b"]', after: 1 }],
  ],
  [1, 'one', [{ path: '', before: 1, after: 'one' }]],
])('diffValues lists the changes from %j to %j', (before, after, expected) => {
  expect([...diffValues(toDisplayJson(before, 1_000), toDisplayJson(after, 1_000))]).toEqual(expected);
});
