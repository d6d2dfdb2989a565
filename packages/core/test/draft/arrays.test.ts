// Long sequences of calls on one array that was read only in part, which model.slow.test.ts doesn't generate.

import fc from 'fast-check';
import { expect, test } from 'vitest';
import { Draft } from '../../src/draft/draft.ts';
import { plainCopy } from '../../src/draft/plain-copy.ts';
import { reload } from './random-transactions.ts';

const create = (length: number): unknown[] =>
  Array.from({ length }, (_, id) => (id % 3 === 2 ? [0, Number.NaN, undefined, 'a'][id % 4] : { id }));
const isRecord = (item: unknown): item is { id: number } => typeof item === 'object';
const rank = (item: unknown): number => (isRecord(item) ? item.id : 0);

const action = fc.constantFrom<(items: unknown[], a: number, b: number) => unknown>(
  (items) => items.shift(),
  (items) => items.pop(),
  (items, a) => items.unshift({ id: a }, a),
  (items, a) => items.push({ id: a }),
  (items, a, b) => items.splice(a, b % 4),
  (items, a, b) => items.splice(a, b % 4, { id: a }, undefined),
  (items, a) => (items.length = Math.abs(a)),
  (items, a, b) => (items[Math.abs(a)] = b),
  (items, a) => Reflect.deleteProperty(items, a),
  (items, a) => [items.at(a)].filter(isRecord).map((item) => (item.id += 1)),
  (items) => items.reverse().length,
  (items) => items.sort((left, right) => rank(left) - rank(right)).length,
  (items, a) => [items.indexOf(items.at(a)), items.lastIndexOf(items.at(a)), items.includes(0)],
  (items, a, b) => [items.indexOf(items.at(a), b), items.lastIndexOf(0, b), items.includes(items.at(a), b)],
);
const position = fc.integer({ min: -45, max: 45 });
const steps = fc.array(fc.tuple(action, position, position), { maxLength: 15, size: 'max' });

test.each([undefined, 'read-only'])('array methods do to a draft (%s) what they do to an array', (reason) => {
  fc.assert(
    fc.property(fc.nat(40), steps, (length, all) => {
      const [base, model] = [create(length), create(length)];
      const draft = new Draft(base, reason);
      const items = draft.state as unknown[];
      draft.allowWrites(() => {
        for (const [act, a, b] of all) expect(plainCopy(act(items, a, b))).toStrictEqual(act(model, a, b));
      });
      expect([draft.finish().state, base]).toStrictEqual([reload(model), create(length)]);
      if (reason !== undefined)
        for (const item of items.filter(isRecord)) expect(() => (item.id += 1)).toThrow(reason);
    }),
    { numRuns: 100 },
  );
});
