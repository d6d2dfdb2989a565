import { expect, test } from 'vitest';
import { buildSearchQueries } from '../src/page/views/search-queries.ts';

const day = '2026-01-31T09:00:00.000Z';

test.each([
  ['ink', ['ink']],
  ['20260001', [20_260_001, '20260001']],
  ['"12"', ['12']],
  ['"a" and "b"', ['"a" and "b"']],
  ['null', [null, 'null']],
  ['false', [false, 'false']],
  ['5..10', [{ from: 5, before: 10.000_000_000_000_002 }, '5..10']],
  ['..0', [{ before: Number.MIN_VALUE }, '..0']],
  ['..-1', [{ before: -0.999_999_999_999_999_9 }, '..-1']],
  [`..${day}`, [{ before: { $date: '2026-01-31T09:00:00.001Z' } }, `..${day}`]],
  ['ink ', ['ink ', 'ink']],
  ['a..b', ['a..b']],
  [day, [{ $date: day }, day]],
  [`${day}..`, [{ from: { $date: day } }, `${day}..`]],
  ['2026-02-30', ['2026-02-30']],
  ['2026-13-45', ['2026-13-45']],
])('the input %s is searched for as each of %j', (text, conditions) => {
  const expected = conditions.map((field) => expect.objectContaining({ where: { field } }));
  expect(buildSearchQueries(['field'], { field: [text] })).toEqual(expected);
});

test('a search covers each combination of readings that the index can serve', () => {
  expect(buildSearchQueries(['a', 'b', 'c'], { a: ['1..2'], b: ['3'], c: [''] })).toEqual([
    { where: { a: '1..2', b: 3 }, orderBy: 'c' },
    { where: { a: '1..2', b: '3' }, orderBy: 'c' },
  ]);
});
