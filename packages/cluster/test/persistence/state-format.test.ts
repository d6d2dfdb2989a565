import { ActorError } from '@actor/core';
import { describe, expect, test } from 'vitest';

import { msgpack } from '../../src/index.ts';
import { formatOf as format } from './state-helpers.ts';

const kept = (state: unknown) => ({ state, receipts: ['pay k'] });
const refusal = (act: () => unknown): unknown => {
  try {
    return act();
  } catch (error) {
    return error instanceof ActorError ? [error.code, error.retryable, error.details] : error;
  }
};

const apply = (sum: unknown, amount: unknown): number => (sum as number) + (amount as number);
const first = format({ apply });
/** Version 2 stores amounts in cents. */
const cents = (euros: number): number => euros * 100;
const second = format({ apply, migrate: { 1: { state: cents, event: cents } } });
/** Version 3 wraps the state in an object. */
const third = format({
  apply: (state, amount) => ({ sum: apply((state as { sum: number }).sum, amount) }),
  migrate: { 1: { state: cents, event: cents }, 2: { state: (sum: number) => ({ sum }) } },
});

describe('the stored format of states and events', () => {
  test('data is written without a version if the actor has no migrations', () => {
    expect(first.encode(kept(5))).toEqual(msgpack().encode([5, 'pay k']));
    expect(first.encodeEvent({ event: 5 })).toEqual(msgpack().encode([5]));
  });

  test('a class instance whose data is not in public fields is rejected, and the error names its path', () => {
    const request = { headers: new Headers({ accept: 'text/html' }) };
    const refused = (root: string) => ['ACTOR_NOT_SERIALIZABLE', false, { path: `${root}.headers` }];
    expect(refusal(() => first.encode(kept(request)))).toEqual(refused('state'));
    expect(refusal(() => first.encodeEvent({ event: request }))).toEqual(refused('event'));
  });

  test('a snapshot and each event are migrated separately, starting from their own versions', () => {
    const value = first.encode(kept(5));
    const events = [first.encodeEvent({ event: 1 }), second.encodeEvent({ event: 10, receipt: 'pay l' })];
    expect(second.replay(value, events, () => 0)).toEqual({ state: 610, receipts: ['pay k', 'pay l'] });
    expect(third.replay(value, events, () => 0).state).toEqual({ sum: 610 });
    expect(third.replay(undefined, events, () => ({ sum: 0 })).state).toEqual({ sum: 110 });
    expect(third.replay(third.encode(kept({ sum: 3 })), [], () => 0).state).toEqual({ sum: 3 });
  });

  test('data from a newer application version is rejected with a retryable error', () => {
    const moving = ['ACTOR_SHARD_MOVING', true, { version: 3, known: 2 }];
    const [value, event] = [third.encode(kept(5)), third.encodeEvent({ event: 1 })];
    expect(refusal(() => second.requireReadable([value]))).toEqual(moving);
    expect(refusal(() => second.requireReadable([first.encode(kept(5)), event]))).toEqual(moving);
  });

  test("a state that can't be decoded is reported as damaged storage", () => {
    expect(() => first.decodeEntry(first.encode(kept(5)).subarray(0, 3))).toThrow(
      "The storage is damaged: a stored value of an entity can't be decoded",
    );
  });

  test('a release without state versions fails to decode versioned data instead of misreading it', () => {
    expect(() => msgpack().decode(second.encode(kept(5)))).toThrow(
      expect.objectContaining({ code: 'ACTOR_BAD_FRAME' }),
    );
    expect(() => JSON.parse(Buffer.from(second.encode(kept(5))).toString())).toThrow(SyntaxError);
  });

  test('an additive migration adds fields to plain objects inside arrays, maps and sets', () => {
    type Item = { readonly n: number };
    type Items = { list: Item[]; map: Map<string, Item>; set: Set<Item> };
    const added = (item: Item) => ({ tags: [], ...item });
    const state = ({ list, map, set }: Items) => ({
      list: list.map(added),
      map: new Map(Array.from(map, ([key, item]) => [key, added(item)])),
      set: new Set([...set].map(added)),
    });
    const [one, more] = [{ n: 1 }, { n: 1, tags: [] }];
    const stored = first.encode(kept({ list: [one], map: new Map([['a', one]]), set: new Set([one]) }));
    const { state: read } = format({ migrate: { 1: { additive: true, state } } }).replay(stored, [], () => 0);
    expect(read).toEqual({ list: [more], map: new Map([['a', more]]), set: new Set([more]) });
  });

  test('data whose migration step was removed is rejected with the name of that step', () => {
    const without = format({ apply, migrate: { 2: {} } });
    expect(refusal(() => without.requireReadable([first.encode(kept(5))]))).toEqual([
      ...['ACTOR_CONFIG_INVALID', false],
      { path: 'migrate.1', version: 1, known: 3 },
    ]);
    expect(refusal(() => without.requireReadable([]))).toBeUndefined();
    expect(refusal(() => without.requireReadable([second.encode(kept(5))]))).toBeUndefined();
  });
});

describe('a tombstone (the record of a deleted entity) that an older release treats as an empty state', () => {
  const mark = first.encodeTombstone({ receipts: ['pay k'], reminders: ['r1'] });
  const [, ...keys] = msgpack().decode(mark) as [undefined, ...string[]];

  test('a state that an earlier release has saved over a tombstone is not deleted', () => {
    expect(first.decodeTombstone(mark)).toEqual({ receipts: ['pay k'], reminders: ['r1'] });
    const saved = msgpack().encode([3, ...keys]);
    expect(first.decodeTombstone(saved)).toBeUndefined();
    expect(first.replay(saved, [], () => 0)).toEqual(kept(3));
  });

  test('events that an earlier release has recorded after a tombstone apply to the initial state', () => {
    expect(first.replay(mark, [first.encodeEvent({ event: 3 })], () => 0)).toEqual(kept(3));
  });
});
