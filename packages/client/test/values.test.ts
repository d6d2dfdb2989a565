import { fromWire, toWire } from '@actor/core/internal';
import { TaggedJson } from '@actor/core/plugin';
import fc from 'fast-check';
import { expect, test } from 'vitest';

const numbers = fc.double().filter((number) => !Object.is(number, -0));
const values = fc.anything({
  withBigInt: true,
  withDate: true,
  withMap: true,
  withSet: true,
  maxDepth: 3,
  key: fc.oneof(fc.string(), fc.constantFrom('$date', '$object', '__proto__')),
  values: [fc.string(), numbers, fc.boolean(), fc.constant(null), fc.uint8Array()],
});

test('values are encoded and decoded the same way as in stored state', () => {
  const stored = new TaggedJson();
  const property = fc.property(values, (value) => {
    const text = JSON.stringify(toWire(value));
    expect(text).toBe(new TextDecoder().decode(stored.encode(value)));
    expect(fromWire(JSON.parse(text))).toEqual(stored.decode(stored.encode(value)));
  });
  fc.assert(property, { numRuns: 500 });
});

test('a negative zero arrives as zero, as in JSON', () => {
  expect(fromWire(JSON.parse(JSON.stringify(toWire(-0))))).toBe(0);
});

test('a class instance is encoded as its fields, or as the result of its toJSON method', () => {
  class Price {
    cents = 5;
  }
  expect(toWire([new Price(), new URL('https://shop.example')])).toEqual([
    { cents: 5 },
    'https://shop.example/',
  ]);
});

const circle = Object.defineProperty({}, 'self', { enumerable: true, get: (): unknown => circle });

test.each([
  ['function', () => {}],
  ['promise', Promise.resolve()],
  ['Error', new Error('secret')],
  ['RegExp', /x/],
  ['Blob', new Blob([])],
  ['Float32Array', new Float32Array(1)],
  ['contains itself', { circle }],
])('toWire throws for an unsupported value (%s) instead of encoding it as an empty object', (why, value) => {
  expect(() => toWire({ value })).toThrow(why);
});

test('decoding a $bytes tag whose content is not a string does not allocate a large array', () => {
  expect((fromWire({ $bytes: { length: 1e9 } }) as Uint8Array).length).toBeLessThan(100);
});
