import { actor, ActorSystem, isActorRef, protocol, tell } from '@actor/core';
import { describe, expect, test } from 'vitest';

import { TaggedJson } from '../src/values/tagged-json.ts';

const json = new TaggedJson();
const text = (value: unknown): string => new TextDecoder().decode(json.encode(value));
const roundTrip = (value: unknown): unknown => json.decode(json.encode(value));

describe('tagged JSON', () => {
  test('tagged JSON writes plain data as ordinary JSON', () => {
    const order = { id: 7, lines: [{ sku: 'book', cents: 1_250 }], note: null, isPaid: false };
    expect(text([order])).toBe(JSON.stringify([order]));
  });

  test.each([
    ['a date', new Date(1_700_000_000_000), '{"$date":"2023-11-14T22:13:20.000Z"}'],
    ['bytes', new Uint8Array([1, 2, 255]), '{"$bytes":"AQL/"}'],
    [
      'a map',
      new Map<unknown, unknown>([
        ['a', new Date(0)],
        [2, undefined],
      ]),
      undefined,
    ],
    ['a set', new Set([1, 'two', 3n]), undefined],
    ['a non-finite number', [Number.NaN, Infinity, -Infinity], undefined],
    ['an array containing undefined', [1, undefined, 3], undefined],
    ['a bigint', 2n ** 70n, '{"$bigint":"1180591620717411303424"}'],
    ['a regular expression', /a+b/gi, undefined],
    ['a typed array', new Float64Array([0.5, -1]), undefined],
    ['a lone surrogate', 'a\ud800b\0', undefined],
    ['an object that looks like a tag', { $date: 'today' }, '{"$object":{"$date":"today"}}'],
    ['a nested tag lookalike', { $object: { $object: new Date(5) } }, undefined],
    ['a __proto__ key', JSON.parse('{"__proto__":{"a":{"$bigint":"1"}},"b":1}'), undefined],
  ])('%s round-trips through tagged JSON', (_, value, written) => {
    expect(roundTrip({ value })).toStrictEqual({ value });
    if (written !== undefined) expect(text(value)).toBe(written);
  });

  test('tagged JSON preserves an invalid date, and the class and code of an error', () => {
    expect(roundTrip(new Date(Number.NaN))).toEqual(new Date(Number.NaN));
    const error = Object.assign(new RangeError('too much'), { code: 'E_MUCH', limit: 5 });
    expect(roundTrip(error)).toMatchObject({ name: 'RangeError', message: 'too much', code: 'E_MUCH' });
    expect(roundTrip(error)).toBeInstanceOf(RangeError);
  });

  test("the request in a library's error is not written, although a stored error keeps its fields", async () => {
    class HttpError extends Error {
      config = { token: 'secret' };
      toJSON() {
        return { config: this.config };
      }
    }
    const failed = new HttpError('status 500', { cause: { body: 'secret' } });
    const settled = text(await Promise.allSettled([Promise.reject(failed)]));
    expect([settled.includes('status 500'), settled.includes('secret')]).toEqual([true, false]);
    const stored = text(new Error('old')).replace('"message":"old"', '"message":"old","fields":{"limit":5}');
    expect(roundTrip(json.decode(new TextEncoder().encode(stored)))).toMatchObject({ limit: 5 });
  });

  test('tagged JSON writes a class instance as its public fields or its toJSON result', () => {
    class Money {
      cents = 5;
      toJSON(): unknown {
        return { cents: this.cents, since: new Date(0) };
      }
    }
    class Point {
      x = 1;
    }
    expect(roundTrip([new Money(), new Point()])).toEqual([{ cents: 5, since: new Date(0) }, { x: 1 }]);
  });

  test('a ref that is decoded from tagged JSON points to the same actor', async () => {
    await using system = new ActorSystem();
    const Bell = protocol('bell', { ring: tell() });
    const ref = system.spawn(actor(Bell, { on: { ring: () => {} } }), { name: 'bell' });
    const refs = new TaggedJson((address) => system.ref(Bell, address));
    const [found] = refs.decode(refs.encode([ref])) as unknown[];
    expect(isActorRef(found) && found.address).toBe(ref.address);
  });

  const loop: unknown[] = [];
  loop.push(loop);
  test.each([
    ['a function', { f: () => {} }],
    ['a symbol', Symbol('s')],
    ['a promise', Promise.resolve(1)],
    ['an object with only private content', new Headers([['a', 'b']])],
    ['a cyclic value', loop],
  ])('tagged JSON rejects %s', (_, value) => {
    expect(() => json.encode(value)).toThrow(TypeError);
  });
});
