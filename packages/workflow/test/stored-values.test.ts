import { expect, test } from 'vitest';
import { hashInputs } from '../src/history/starts.ts';
import { ValueCodec } from '../src/history/values.ts';

const values = new ValueCodec({ ref: () => expect.unreachable() });

// The previous release has computed these hashes.
test.each<[object, object, string]>([
  [{ a: 1, b: undefined }, { a: 1 }, '40ZDICGwQXlRjZYU81YMzX'],
  [{ $set: 1, b: undefined }, { $set: 1 }, '6QW0XXDMmIrplmzm-H0nHM'],
  [{ $set: undefined }, {}, 'yj0WO6sFU4GCciYUBWjzvv'],
  [{ x: { $undefined: true } }, { x: { $undefined: true } }, 'ygT22fH_p-UVO5i_cyDATH'],
])(
  'an undefined field is stored, but changes neither a hash nor a comparison: %o',
  (value, without, hash) => {
    const stored = values.write(value, 'The input');
    expect(values.read(stored)).toStrictEqual(value);
    expect(hashInputs([stored])).toBe(hash);
    expect(values.areSame(stored, values.write(without, 'The input'))).toBe(true);
  },
);

test('a value that repeats one large string is rejected before its text is built', () => {
  const value = Array<string>(10_000).fill('x'.repeat(1_000_000));
  expect(() => values.write(value, 'The result')).toThrow(/at \[33\], the whole has more than \d+ bytes/);
});
