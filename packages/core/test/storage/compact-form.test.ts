import fc from 'fast-check';
import { expect, test } from 'vitest';
import { forms, fromCompactForm, toCompactForm } from '../../src/storage/compact-form.ts';

const { any, time, emptyList, emptyMap, list, map, record } = forms;
const item = record({ kind: ['a', 1, null, any], atMs: [time], isOpen: [undefined, true] });
const whole = record({ items: [emptyList, list(item)], byId: [emptyMap, map(item)], first: [item] });

const junk = fc.oneof(fc.jsonValue({ maxDepth: 2 }), fc.constantFrom(-0, 0.5, -1, 2 ** 53, NaN, new Date(0)));
const withJunk = <T>(usual: fc.Arbitrary<T>): fc.Arbitrary<unknown> =>
  fc.oneof({ arbitrary: usual, weight: 4 }, { arbitrary: junk, weight: 1 });
const recordOf = (fields: Record<string, fc.Arbitrary<unknown>>): fc.Arbitrary<object> =>
  fc
    .record({ ...fields, other: junk, ['__proto__']: junk }, { requiredKeys: [] })
    .map((value) => Object.fromEntries(Object.entries(value)));
const items = recordOf({
  kind: withJunk(fc.constantFrom('a', 1, null)),
  atMs: withJunk(fc.maxSafeNat()),
  isOpen: withJunk(fc.boolean()),
});
const wholes = recordOf({
  items: withJunk(fc.array(withJunk(items))),
  byId: withJunk(fc.dictionary(fc.string(), withJunk(items))),
  first: withJunk(items),
});

test('every record is restored, also with unknown fields and with values that fit no choice', () => {
  fc.assert(
    fc.property(wholes, fc.option(fc.maxSafeNat(), { nil: undefined }), (value, baseMs) => {
      const stored = toCompactForm(whole, value, baseMs);
      expect(stored).toBeInstanceOf(Array);
      expect(fromCompactForm(whole, stored, baseMs)).toEqual(value);
    }),
    { numRuns: 1_000 },
  );
});

test('a map retains the order of its keys, and an undefined field is dropped', () => {
  const stored = toCompactForm(whole, { byId: { b: {}, a: {} }, first: undefined, other: undefined });
  const value = fromCompactForm(whole, stored) as { byId: object };
  expect([Object.keys(value), Object.keys(value.byId)]).toEqual([['byId'], ['b', 'a']]);
});

test('a growing list changes only the start of the array', () => {
  const elements = [1_000, 1_005, 1_009].map((atMs) => ({ kind: 'a', atMs }));
  expect(toCompactForm(list(item), elements.slice(0, 2))).toEqual([2, 0, 5, 0, 0, 1_000]);
  expect(toCompactForm(list(item), elements)).toEqual([3, 0, 9, 0, 5, 0, 0, 1_000]);
});

test.each([[{ items: [] }], [[{ kind: 'a' }]], [[]], [undefined]])('%j is read as it is', (value) => {
  expect(fromCompactForm(whole, value)).toBe(value);
});

test.each([[[1e15]], [[1, 1e15]], [[1, 0, 'late', 5]], [[0.5]]])('%j is rejected as corrupt', (stored) => {
  expect(() => fromCompactForm(list(item), stored)).toThrow(
    expect.objectContaining({ code: 'ACTOR_STORAGE_CORRUPT' }),
  );
});
