// Counts the bookkeeping of drafts and of the copy for views.

import { afterEach, describe, expect, test, vi } from 'vitest';
import { Draft } from '../../src/draft/draft.ts';
import { FrozenCopy } from '../../src/draft/frozen-copy.ts';

afterEach(() => void vi.restoreAllMocks());

const create = (): object[] => Array.from({ length: 200 }, (_, id) => ({ id }));

describe.each([0, 200])('after %i elements were read', (readCount) => {
  test.each<(items: object[]) => unknown>([
    (items) => items.shift(),
    (items) => items.unshift({}),
    (items) => items.splice(5, 1),
    (items) => items.splice(5, 0, {}),
    (items) => items.push(items.pop()!),
    (items) => (items.length -= 1),
    (items) => items.indexOf(items.at(-1)!),
    (items) => items.lastIndexOf(items[0]!),
    (items) => items.includes({}),
  ])('%s does no bookkeeping for the other elements', (act) => {
    const draft = new Draft(create());
    const items = draft.state as object[];
    expect(items.slice(0, readCount)).toHaveLength(readCount);
    const spies = (['handOut', 'noteAssigned'] as const).map((name) => vi.spyOn(draft, name));
    act(items);
    for (const spy of spies) expect(spy.mock.calls.length).toBeLessThan(20);
  });
});

test('an event that adds objects to a set inserts only the new members again, in order', () => {
  const draft = new Draft(new Set(create()), 'read-only');
  const members = draft.state as Set<unknown>;
  const [first] = members;
  const add = vi.spyOn(Set.prototype, 'add');
  draft.allowWrites(() => members.add({ id: -1 }).add('a').add({ id: -2 }));
  expect(add.mock.calls.filter(([member]) => member === first)).toHaveLength(0);
  expect([...(draft.finish().state as Set<unknown>)]).toEqual([...create(), { id: -1 }, 'a', { id: -2 }]);
});

describe('the copy for views', () => {
  test('keeps the unchanged parts, until a commit goes by without a read', () => {
    let committed = create();
    const copy = new FrozenCopy(() => committed);
    const readFirst = (): unknown => (copy.read() as object[])[0];
    const first = readFirst();
    committed = [...committed, {}];
    copy.release();
    expect(readFirst()).toBe(first);
    copy.release();
    copy.release();
    expect(readFirst()).not.toBe(first);
  });

  test('visits only the fields of the state that are read', () => {
    const ownKeys = vi.fn<typeof Reflect.ownKeys>(Reflect.ownKeys);
    const committed = { read: [1], unread: new Proxy({}, { ownKeys }) };
    expect((new FrozenCopy(() => committed).read() as typeof committed).read).toEqual([1]);
    expect(ownKeys).not.toHaveBeenCalled();
  });

  test('has real maps, sets, dates and bytes', () => {
    const committed = { all: [new Map([[1, new Date(1)]]), new Set([{}]), Uint8Array.of(1)] };
    expect(structuredClone(new FrozenCopy(() => committed).read())).toStrictEqual(committed);
  });
});
