import { expect, test } from 'vitest';
import { parsePrintedValue } from '../src/page/views/printed-value.ts';

const day = '2026-01-31T09:00:00.000Z';

test.each([
  ['{ "a": [1e3, "7n, NaN: {", null, true] }', { a: [1_000, '7n, NaN: {', null, true] }],
  ['-7n', { $bigint: '-7' }],
  [
    `{ at: ${day}, 12: NaN, Map: undefined }`,
    { at: { $date: day }, 12: { $number: 'NaN' }, Map: { $undefined: true } },
  ],
  ['Set [1, [2, 3]]', { $set: [1, [2, 3]] }],
  [
    '[Map {}, Map { "a" => { b: 1, c: 2 }, 2n => 3 }]',
    [
      { $map: [] },
      {
        $map: [
          ['a', { b: 1, c: 2 }],
          [{ $bigint: '2' }, 3],
        ],
      },
    ],
  ],
])('the payload %s is read as %j', (text, json) => {
  expect(parsePrintedValue(text)).toEqual(json);
});

test.each(['tea', '{ a: 1', '1.5n', '[1 => 2]', '[1, 2}'])('the payload %s is rejected', (text) => {
  expect(() => parsePrintedValue(text)).toThrow(SyntaxError);
});
