import assert from 'node:assert';
import { format, inspect } from 'node:util';
import { describe, expect, test } from 'vitest';
import { Draft } from '../../src/draft/draft.ts';

const create = () => ({
  count: 1,
  lines: [{ qty: 3 }, { qty: 1 }, { qty: 2 }],
  byName: new Map([['tea', { qty: 1 }]]),
  tags: new Set<unknown>(['a', { id: 1 }]),
  names: new Set(['a', 'b']),
  at: new Date(5),
  bytes: Buffer.from('ab'),
});
type State = ReturnType<typeof create>;
const open = (): State => new Draft(create()).state as State;

const changes: Record<string, (state: State) => unknown> = {
  field: (state) => (state.count += 1),
  'new field': (state) => Object.assign(state, { extra: 1 }),
  element: (state) => state.lines.map((line) => (line.qty += 1)),
  length: (state) => state.lines.pop(),
  'map value': (state) => state.byName.forEach((line) => (line.qty += 1)),
  'map key': (state) => state.byName.delete('tea') && state.byName.set('rum', { qty: 1 }),
  'set member': (state) => state.names.delete('a') && state.names.add('c'),
  'object in a set': (state) => Object.assign([...state.tags][1] as object, { id: 2 }),
  date: (state) => state.at.setTime(6),
  bytes: (state) => state.bytes.fill(0),
};

describe.each(Object.entries(changes))('a draft with a changed %s', (_name, change) => {
  const changed = (state: State): State => (change(state), state);

  test('equals the same plain data or draft, in both orders', () => {
    for (const other of [changed(create()), changed(open())]) {
      assert.deepStrictEqual(changed(open()), other);
      assert.deepStrictEqual(other, changed(open()));
      expect(changed(open())).toEqual(other);
      expect(changed(open())).toStrictEqual(other);
      expect(other).toStrictEqual(changed(open()));
    }
  });

  test('differs from the unchanged data or draft, in both orders', () => {
    for (const other of [create(), open()]) {
      expect(() => assert.deepStrictEqual(changed(open()), other)).toThrow(assert.AssertionError);
      expect(() => assert.deepStrictEqual(other, changed(open()))).toThrow(assert.AssertionError);
      expect(changed(open())).not.toEqual(other);
      expect(other).not.toStrictEqual(changed(open()));
    }
  });

  test('is printed like plain data', () => {
    expect(format(changed(open()))).toBe(format(changed(create())));
    expect(inspect(changed(open()), { depth: 0 })).toBe(inspect(changed(create()), { depth: 0 }));
    expect(format('%o', changed(open()))).toContain('count:');
    expect(JSON.stringify(changed(open()))).toBe(JSON.stringify(changed(create())));
  });
});

const keysIn = (value: object): string[] => {
  const keys = [];
  for (const key in value) keys.push(key);
  return keys;
};

test.each<(state: State) => unknown>([
  (state) => [{ ...state }, Object.entries(state), keysIn(state), keysIn(state.lines), keysIn(state.byName)],
  (state) => [Array.isArray(state.lines), state.lines instanceof Array, state instanceof Object],
  (state) => [state.byName instanceof Map, state.tags instanceof Set, state.byName.constructor === Map],
  (state) => ['count' in state, 'toString' in state, Object.hasOwn(state, 'toString'), 3 in state.lines],
  (state) => [[...state.tags], Array.from(state.names), new Set(state.names), new Map(state.byName)],
  (state) => [[...state.names.entries()], [...state.byName.values()], Object.fromEntries(state.byName)],
  (state) => [state.lines.concat(state.lines), [state.lines].flat(), state.lines.toReversed()],
  (state) => [state.lines.sort((left, right) => left.qty - right.qty), state.lines.fill({ qty: 0 }, 2)],
  (state) => [state.lines.includes(state.lines.at(1)!), state.tags.has([...state.tags][1])],
  (state) => Object.getOwnPropertyDescriptors(state.lines),
  (state) => [Object.assign(Object.create(state) as object, { count: 9 }).count, state.count],
  (state) => Array.from(state.names, (name) => name.length < 3 && state.names.add(`${name}x`).size),
])('gives the same result as plain data for %s', (use) => {
  expect(inspect(use(open()), { depth: null })).toBe(inspect(use(create()), { depth: null }));
});

test.runIf('union' in Set.prototype)('a set supports the set operations, on either side', () => {
  const names = ['union', 'intersection', 'difference', 'symmetricDifference'];
  for (const name of [...names, 'isSubsetOf', 'isSupersetOf', 'isDisjointFrom']) {
    const call = (left: object, right: object): unknown => Reflect.get(left, name).call(left, right);
    for (const other of [new Set(['b']), new Set(['a', 'b', 'c'])]) {
      expect(call(open().names, other)).toEqual(call(create().names, other));
      expect(call(other, open().names)).toEqual(call(other, create().names));
    }
  }
});

test('a draft can be awaited', async () => {
  const state = open();
  for (const part of [state, state.lines, state.byName]) expect(await Promise.resolve(part)).toBe(part);
});

test('structuredClone throws instead of returning an empty container', () => {
  const state = open();
  for (const part of [state, state.lines, state.byName, state.names])
    expect(() => structuredClone(part)).toThrow('could not be cloned');
});

test('what plain data cannot express is rejected with a clear error', () => {
  const state = open();
  expect(() => Object.freeze(state)).toThrow("Can't freeze or seal the state");
  expect(() => Object.setPrototypeOf(state, null)).toThrow("Can't change the prototype");
  expect(() => Object.defineProperty(state, 'x', { get: () => 1 })).toThrow("Can't define a getter");
  expect(() => Object.defineProperty(state, 'x', { value: 1 })).toThrow('read-only property');
  expect(() => Object.assign(state.byName, { tea: 1 })).toThrow('not extensible');
  expect(Object.defineProperty(state, 'count', { value: 2 }).count).toBe(2);
});

test('a sealed draft is logged with its content', () => {
  const draft = new Draft(create());
  const state = draft.state as State;
  const parts = [state, state.lines, state.byName, state.names];
  const before = parts.map((part) => format({ part }));
  draft.seal();
  expect(parts.map((part) => format({ part }))).toEqual(before);
  for (const part of parts) expect(() => format('%o', part)).not.toThrow();
});
