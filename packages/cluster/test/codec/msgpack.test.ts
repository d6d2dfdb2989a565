import { deepStrictEqual } from 'node:assert/strict';
import { Buffer } from 'node:buffer';
import { ActorError, type ActorRef, isActorError } from '@actor/core';
import { runInNewContext } from 'node:vm';
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { msgpack, PayloadDecoder, PayloadEncoder } from '../../src/codec/msgpack.ts';
import { encoded, failure, limits, made, pair, ref } from './msgpack-helpers.ts';

describe('an object with more than 65,535 keys', () => {
  const large = Object.fromEntries(Array.from({ length: 70_000 }, (_, at) => [`user-${at}`, at]));
  const generousLimits = { ...limits, elementsMax: 1_000_000 };

  test('an object with more than 65,535 keys can be sent and stored', () => {
    const encoder = new PayloadEncoder({
      limits: generousLimits,
      sharesShapes: true,
    });
    const decoder = new PayloadDecoder({ limits: generousLimits, ref });
    deepStrictEqual(decoder.decode(...encoded(encoder, decoder, large)), large);
    const store = msgpack();
    deepStrictEqual(store.decode(store.encode([large])), [large]);
  });
});

describe('payloads', () => {
  test('common JavaScript types survive a payload round trip', () => {
    const { roundTrip } = pair();
    const value = {
      text: 'naïve 🐟',
      none: null,
      nothing: undefined,
      big: 2n ** 80n,
      small: -7n,
      date: new Date(1_700_000_000_123),
      map: new Map<unknown, unknown>([
        ['a', 1],
        [2, { deep: new Set([1, 'x']) }],
      ]),
      bytes: new Uint8Array([1, 2, 3]),
      floats: new Float64Array([0.5, -1]),
      buffer: Buffer.from('abc'),
      list: [1.5, -1, 70, 300, 70_000, 2 ** 40, Infinity],
    };
    expect(roundTrip(value)).toEqual(value);
    expect(roundTrip(undefined)).toBe(undefined);
    const error = roundTrip(new RangeError('too far', { cause: 'wind' })) as Error;
    expect(error).toBeInstanceOf(RangeError);
    expect(error.message).toBe('too far');
    expect(error.cause).toBe('wind');
  });

  test('an error arrives with its class, code and plain fields, in a format that the oldest supported release can read', () => {
    const { roundTrip } = pair();
    const keepsFields = { [Symbol.for('@actor/error-fields')]: true };
    const why = Object.assign(new Error('why'), keepsFields, { errno: -2 });
    const sent = Object.assign(new TypeError('no', { cause: why }), keepsFields, {
      code: 'ENOENT',
      details: { a: 1 },
      f: () => 1,
    });
    const error = roundTrip(sent) as Error;
    expect(error).toBeInstanceOf(TypeError);
    expect(error).toMatchObject({ message: 'no', code: 'ENOENT', details: { a: 1 }, cause: { errno: -2 } });
    expect('f' in error).toBe(false);
    const all = roundTrip(Object.assign(new AggregateError([why], 'all'), { code: 5 })) as AggregateError;
    expect([all instanceof AggregateError, all.message, Reflect.get(all, 'code')]).toEqual([true, 'all', 5]);
    expect(all.errors).toMatchObject([{ message: 'why', errno: -2 }]);
    const own = roundTrip(new ActorError('ACTOR_NO_ROUTE', 'lost', { details: { actor: 'a' } }));
    expect(isActorError(own, 'ACTOR_NO_ROUTE') && own.details).toEqual({ actor: 'a' });
    // An error without extra fields is written as in the oldest supported release: the error extension, then an array of
    // three.
    expect([...msgpack().encode(new Error('x'))].slice(0, 5)).toEqual([0xd4, 0x65, 0, 0x93, 0xa5]);
  });

  test('any sequence of JSON-like values survives a round trip through one encoder and decoder', () => {
    fc.assert(
      fc.property(
        fc.array(fc.anything({ withDate: true, withBigInt: true, withMap: true, withSet: true }), {
          maxLength: 12,
        }),
        (values) => {
          const { roundTrip } = pair();
          for (const value of values) expect(roundTrip({ value })).toEqual({ value });
        },
      ),
      { numRuns: 300 },
    );
  });

  test('large typed arrays and Buffers keep their type and content', () => {
    const { roundTrip } = pair();
    for (const value of [
      new Uint8Array(70_000).fill(3),
      Buffer.alloc(70_000, 4),
      new Float64Array(9_000).fill(0.5),
    ]) {
      const arrived = roundTrip(value) as Uint8Array;
      expect(arrived.constructor).toBe(value.constructor);
      expect(
        Buffer.from(arrived.buffer).equals(Buffer.from(value.buffer, value.byteOffset, value.byteLength)),
      ).toBe(true);
    }
  });

  test('a payload with too many values is rejected early, with an error that does not blame a peer', () => {
    let read = 0;
    const count = {
      get: (target: object, key: string) => ((read += 1), Reflect.get(target, key) as unknown),
    };
    const refused = (value: unknown): ActorError => failure(() => pair().encoder.encode(value));
    const list = Array<unknown>(300_000).fill(1);
    expect(refused(new Proxy(list, count))).toMatchObject({ details: { path: 'payload' } });
    expect(read).toBeLessThan(10);
    const rows = { rows: new Proxy(list.fill({ id: 1 }), count) };
    expect(refused(rows)).toMatchObject({ details: { path: 'payload.rows' } });
    expect(read).toBeLessThan(100_100);
    for (const value of [list, rows, [list.fill(1)]]) {
      const { code, message, cause } = refused(value);
      expect([code, `${message} ${String(cause)}`]).toEqual([
        'ACTOR_NOT_SERIALIZABLE',
        expect.not.stringContaining('peer'),
      ]);
    }
  });

  test('a decoded byte array has its own ArrayBuffer with no other data in it', () => {
    const { roundTrip } = pair();
    for (const length of [0, 1, 100, 4_095, 4_096, 5_000, 300_000]) {
      const { buffer: around } = new Uint8Array(length + 16).fill(9);
      const bytes = new Uint8Array(around, 8, length).fill(length % 7);
      for (const sent of [bytes, Buffer.from(around, 8, length), new DataView(around, 8, length)]) {
        for (const arrived of [roundTrip(sent), (roundTrip([1, sent]) as unknown[])[1]]) {
          const { constructor, buffer } = arrived as Uint8Array;
          expect([constructor, Buffer.from(buffer).equals(bytes)]).toEqual([sent.constructor, true]);
        }
      }
    }
  });

  test('a large byte array with trailing or missing bytes is rejected with ACTOR_BAD_FRAME', () => {
    const { decoder } = pair();
    const bytes = new Uint8Array(5_000).fill(1);
    const [payload, start, end] = encoded(new PayloadEncoder({ limits, sharesShapes: true }), decoder, bytes);
    expect(failure(() => decoder.decode(Buffer.concat([payload, Buffer.of(1)]), start, end + 1)).code).toBe(
      'ACTOR_BAD_FRAME',
    );
    expect(failure(() => decoder.decode(payload, start, end - 1)).code).toBe('ACTOR_BAD_FRAME');
  });

  test('objects that repeat the same keys are encoded without those keys', () => {
    const { encoder, decoder } = pair();
    const lengths = [1, 2, 3, 4].map(
      (amount) => encoded(encoder, decoder, { productName: 'book', amount })[2],
    );
    expect(lengths[3]).toBeLessThan((lengths[0] ?? 0) / 2);
  });

  test('objects survive a round trip even if they have more different sets of keys than a session can cache', () => {
    const { roundTrip } = pair();
    for (let round = 0; round < 5; round += 1) {
      for (let i = 0; i < 200; i += 1) {
        const value = { [`key${i}`]: i, nested: { [`other${i}`]: [{ id: i }] } };
        expect(roundTrip(value)).toEqual(value);
      }
    }
  });

  test('the error for a function, symbol, promise or cycle in a payload names its path', () => {
    const { roundTrip } = pair();
    const loop: Record<string, unknown> = { a: 1 };
    loop['list'] = [{ loop }];
    const path = (value: unknown): unknown => failure(() => roundTrip(value)).details['path'];
    expect(path({ items: [1, { done: () => {} }] })).toBe('payload.items[1].done');
    expect(path({ items: new Map([['k', Symbol('s')]]) })).toBe('payload.items.get("k")');
    expect(path({ user: Promise.resolve(1) })).toBe('payload.user');
    expect(path(loop)).toBe('payload.list[0].loop');
    expect(failure(() => roundTrip(() => {})).code).toBe('ACTOR_NOT_SERIALIZABLE');
    expect(roundTrip({ a: 1 })).toEqual({ a: 1 });
  });

  test('the sender rejects a payload that would exceed the receiver’s limits', () => {
    const { roundTrip } = pair();
    const nested = (depth: number): unknown => (depth === 0 ? 1 : { a: [nested(depth - 2)] });
    expect(roundTrip(nested(64))).toEqual(nested(64));
    expect(failure(() => roundTrip(nested(66)))).toMatchObject({
      code: 'ACTOR_NOT_SERIALIZABLE',
      message: expect.stringMatching(
        /^payload(\.a\[0\])+ can't be sent to another node: it nests deeper/,
      ) as string,
    });
    for (const value of [2n ** 70_000n, Array.from({ length: limits.elementsMax + 1 }, () => 0)]) {
      expect(failure(() => roundTrip({ value }))).toMatchObject({ code: 'ACTOR_NOT_SERIALIZABLE' });
    }
    expect(roundTrip('next')).toBe('next');
  });

  test('objects whose content cannot be read are rejected instead of arriving empty', () => {
    const { roundTrip } = pair();
    const throwing = {
      get a(): number {
        throw new RangeError('as told');
      },
    };
    for (const o of [new WeakMap(), new WeakSet(), new Number(5), new String('x'), throwing]) {
      expect(failure(() => roundTrip([{ o }])).details['path']).toMatch(/^payload\[0\]\.o/);
    }
    expect(failure(() => roundTrip(throwing)).message).toBe(
      "payload.a can't be sent to another node: reading it failed: as told.",
    );
  });

  test('an instance that may have private content is rejected, and the error names its path', () => {
    const { roundTrip } = pair();
    class Money {
      readonly #cents = 5;
      cents(): number {
        return this.#cents;
      }
    }
    class Salary extends Money {}
    const brand: unique symbol = Symbol('brand');
    class Branded {
      readonly [brand] = 1;
    }
    class Basket extends Map<string, number> {
      owner = 'ada';
    }
    const form = new FormData();
    form.set('sku', 'pen');
    const values = [new Headers({ accept: 'text/html' }), new URLSearchParams('page=2'), form];
    values.push(...([new Blob(['x']), new Request('http://127.0.0.1'), new Response('x')] as never[]));
    values.push(...([new Money(), new Salary(), new Branded(), new Basket([['pen', 1]])] as never[]));
    values.push(...([new Map([[1, 2]]).values(), [1].values(), new WeakRef({}), new Event('x')] as never[]));
    for (const part of values) {
      const { code, details, message } = failure(() => roundTrip({ at: new Date(), request: [{ part }] }));
      expect([code, details['path']]).toEqual(['ACTOR_NOT_SERIALIZABLE', 'payload.request[0].part']);
      expect(message).toContain('hidden data would be lost');
    }
    expect(roundTrip(new Error('x', { cause: new Headers() }))).not.toHaveProperty('cause');
    expect(roundTrip('next')).toBe('next');
  });

  test('class instances with toJSON or without methods arrive, even if they have no fields', () => {
    const { roundTrip } = pair();
    class Ping {}
    class Filter {
      constructor(fields: object) {
        Object.assign(this, fields);
      }
    }
    class Price {
      readonly #cents = 5;
      toJSON(): object {
        return { cents: this.#cents };
      }
    }
    class Names extends Set<string> {}
    const bare = Object.assign(Object.create(null) as object, { a: 1 });
    const foreign = runInNewContext('({ none: {}, list: [1] })') as object;
    expect(roundTrip([new Ping(), new Filter({}), new Filter({ min: 1 }), new Price()])).toEqual([
      ...[{}, {}, { min: 1 }, { cents: 5 }],
    ]);
    expect(roundTrip([{}, Object.create(null), bare, foreign])).toEqual([
      ...[{}, {}, { a: 1 }, { none: {}, list: [1] }],
    ]);
    expect(roundTrip([new Names(['ada']), new URL('http://127.0.0.1/a')])).toEqual([
      ...[new Set(['ada']), 'http://127.0.0.1/a'],
    ]);
  });

  test('a decoded payload cannot pollute Object.prototype', () => {
    const { roundTrip } = pair();
    const hostile: unknown = JSON.parse(
      '{"__proto__":{"polluted":1},"constructor":{"prototype":{"polluted":1}}}',
    );
    for (let i = 0; i < 6; i += 1) {
      const arrived = roundTrip(hostile) as object;
      expect(Object.getPrototypeOf(arrived)).toBe(Object.prototype);
      expect('polluted' in {}).toBe(false);
    }
  });

  test('refs nested anywhere in a payload arrive as refs of the receiving system', () => {
    const { roundTrip } = pair();
    const sent = ref('tcp://a:1/cart', { uid: 7, protocolName: 'cart' });
    made.length = 0;
    const arrived = roundTrip({ list: [sent], map: new Map([['x', sent]]), set: new Set([sent]) }) as {
      list: unknown[];
    };
    expect(made).toEqual(Array(3).fill({ address: 'tcp://a:1/cart', uid: 7, protocol: 'cart' }));
    expect((arrived.list[0] as ActorRef).address).toBe('tcp://a:1/cart');
  });

  test('a class instance arrives as a plain object', () => {
    class Money {
      readonly amount = 3;
    }
    const arrived = pair().roundTrip(new Money()) as object;
    expect(arrived).toEqual({ amount: 3 });
    expect(Object.getPrototypeOf(arrived)).toBe(Object.prototype);
  });
});
