import { type IndexValue, placeMaxBytes } from '@actor/core/plugin';
import { expect, test } from 'vitest';
import { isSortKeyInRange, encodeSortKey, sortKeyRange } from '../../src/entity-engine/indexes/sort-keys.ts';

const long = 'x'.repeat(256);
const { MAX_VALUE: most, MIN_VALUE: least } = Number;
const ascending: readonly IndexValue[] = [
  ...[null, false, true],
  ...[-most, -2, -1.5, -least, 0, least, 1, 1.5, 10, 2 ** 53, most],
  ...[-8.64e15, -1, 0, 1, 8.64e15].map((ms) => new Date(ms)),
  ...[
    '',
    '\0',
    '\0\0',
    '\u0001',
    '10',
    '2',
    'A',
    'a',
    'a\0',
    'ab',
    long,
    `${long}a`,
    'y',
    '\u007f',
    'ä',
    '\u0800',
  ],
  ...['\ud800', '\ud800a', '\ud801', '\udfff', '\ufffd', '\uffff', '😀', '\u{10ffff}'],
];

test('sort keys are ordered by their first value, whatever values follow it', () => {
  for (const [at, value] of ascending.entries())
    for (const later of ascending.slice(at + 1))
      expect(Buffer.compare(encodeSortKey([value, '\u{10ffff}']), encodeSortKey([later, null]))).toBe(-1);
});

test('the key range of a value contains only that value', () => {
  const values = [...ascending, `${long}b`, `${long}\ud800`, `${long}\ud801`];
  for (const wanted of values)
    expect(
      values.filter((value) => isSortKeyInRange(encodeSortKey([value, 'id']), sortKeyRange([wanted]))),
    ).toEqual([wanted]);
});

test('a range with only one bound matches only values of that bound’s type', () => {
  const within = (bounds: Parameters<typeof sortKeyRange>[1]): IndexValue[] =>
    ascending.filter((value) =>
      isSortKeyInRange(encodeSortKey(['ada', value, 'id']), sortKeyRange(['ada'], bounds)),
    );
  expect(within({ before: -1.5 })).toEqual([-most, -2]);
  expect(within({ from: new Date(1) })).toEqual([new Date(1), new Date(8.64e15)]);
  expect(within({ from: 'a', before: 'ab' })).toEqual(['a', 'a\0']);
  expect(within({})).toEqual(ascending);
});

test('the longest sort key fits the store’s limit', () => {
  expect(encodeSortKey(Array(5).fill('😀'.repeat(1_000))).length).toBeLessThanOrEqual(placeMaxBytes);
});

test('the stored encoding of sort keys does not change', () => {
  const hex = (...values: IndexValue[]): string => Buffer.from(encodeSortKey(values)).toString('hex');
  expect(hex(null, true, -1, new Date(1), 'aä')).toBe(
    '01' + '0201' + '03400fffffffffffff' + '04bff0000000000000' + '0563c5a600',
  );
  expect(hex(-0)).toBe(hex(0));
  expect(hex(`${long}a`).slice(-36)).toMatchInlineSnapshot(`"7a01e20aa1e55883a139d081a982e127331f"`);
});
