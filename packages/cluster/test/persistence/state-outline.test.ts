import { expect, test } from 'vitest';
import {
  describeChanges,
  draftMigration,
  findChanges,
  type Outline,
  outlineOf,
} from '../../src/entity-engine/persistence/state-outline.ts';

const stored = (...states: unknown[]): Outline => JSON.parse(JSON.stringify(outlineOf(states))) as Outline;
const changes = (before: unknown, after: unknown) => findChanges(stored(before), outlineOf([after]));

test.each([
  ['other values', { a: 1, at: new Date(1), s: 'x' }, { a: 2, at: new Date(2), s: '' }],
  ['another order of fields', { a: 1, b: 2 }, { b: 2, a: 1 }],
  ['elements in a container that was empty', { a: [], m: new Map() }, { a: [1], m: new Map([['k', {}]]) }],
  ['another date as a key', { days: { '2027-01-05': 0 } }, { days: { '2027-01-06': 0 } }],
  ['elements of mixed kinds', [1, null], ['x']],
])('%s are no change', (_, before, after) => {
  expect(changes(before, after)).toEqual([]);
});

test.each([
  [{ balance: 0 }, { cents: 0 }, '"balance" is gone, "cents" is new'],
  [{ a: null }, { a: 0 }, '"a" has changed from null to number'],
  [{ a: undefined }, { b: undefined }, '"a" is gone, "b" is new'],
  [{ a: {} }, { a: { b: 0 } }, '"a.b" is new'],
  [{ a: [] }, { a: new Set() }, '"a" has changed from array to set'],
  [{ a: [{ x: 0 }] }, { a: [{ x: '' }] }, '"a[].x" has changed from number to string'],
  [0, { count: 0 }, 'the state has changed from number to object'],
])('%o differs from %o', (before, after, text) => {
  expect(describeChanges(changes(before, after))).toBe(text);
});

test('what differs between two initial states is left out', () => {
  const before = stored({ tokens: { abc: 1 }, a: 1 }, { tokens: { def: 1 }, a: null });
  const after = outlineOf([
    { tokens: { ghi: 1 }, a: '' },
    { tokens: { jkl: 1 }, a: '' },
  ]);
  expect(findChanges(before, after)).toEqual([]);
});

test('a state that contains itself has an outline', () => {
  const state: Record<string, unknown> = {};
  state['self'] = state;
  expect(changes(state, state)).toEqual([]);
});

test.each([
  [
    { a: 0 },
    { a: 0, b: '' },
    '3: { additive: true, state: (old: <its old type>) => ({ ...old, b: <string> }) }',
  ],
  [{ a: 0 }, { b: 0 }, '3: { state: (old: <its old type>) => ({ ...old, b: <number> }) }'],
  [
    { a: {} },
    { a: { 'b-c': undefined } },
    '3: { additive: true, state: (old: <its old type>) => ({ ...old, a: { ...old.a, "b-c": undefined } }) }',
  ],
])('the step from %o to %o is drafted', (before, after, step) => {
  expect(draftMigration(3, changes(before, after))).toBe(step);
});
