import { silentLogger } from '@actor/core';
import { type Serializer, TaggedJson } from '@actor/core/plugin';
import { deserialize, serialize } from 'node:v8';
import { describe, expect, test } from 'vitest';
import { StateFormat } from '../../src/entity-engine/persistence/state-format.ts';
import { msgpack } from '../../src/index.ts';

const formatWith = (serializer: Serializer): StateFormat =>
  new StateFormat({ serializer, logger: silentLogger, ref: () => expect.unreachable() });
const rejected = (path: string): unknown =>
  expect.objectContaining({ code: 'ACTOR_NOT_SERIALIZABLE', details: { path } });

class Money {
  readonly currency = 'EUR';
  readonly #cents = 5;
  get cents(): number {
    return this.#cents;
  }
}

describe.each([msgpack(), new TaggedJson()])('a state in $name', (serializer) => {
  const format = formatWith(serializer);

  test('a state is rejected if an instance in it holds data outside its public fields, even after earlier saves', () => {
    const brand: unique symbol = Symbol('brand');
    class Branded {
      readonly id = 1;
      readonly [brand] = 2;
    }
    class Tags extends Set<string> {
      readonly limit = 3;
    }
    class Salary extends Money {}
    format.copyState({ part: null });
    for (const part of [new Money(), new Salary(), new Branded(), new Tags(), new WeakRef({})]) {
      expect(() => format.copyState({ part })).toThrow(rejected('state.part'));
      expect(() => format.encodeEvent({ event: { part } })).toThrow(rejected('event.part'));
    }
  });

  test('a state is accepted if its instances lose no data', () => {
    class Line {
      readonly count = 2;
    }
    class Price extends Money {
      toJSON(): number {
        return this.cents;
      }
    }
    class Counts extends Map<string, number> {}
    class Samples extends Int16Array {}
    const parts = [new Line(), new Price(), new Counts([['a', 1]]), new Samples([7])];
    expect(format.copyState(parts)).toStrictEqual([
      { count: 2 },
      5,
      new Map([['a', 1]]),
      new Int16Array([7]),
    ]);
  });

  test('a state is rejected if it holds an object with data that serialization would lose', () => {
    class Page extends Array<number> {
      readonly total = 70;
    }
    class Token {
      readonly id = 1;
      constructor(secret: string) {
        Object.defineProperty(this, 'secret', { get: () => secret });
      }
    }
    for (const part of [new Page(), new Token('a')])
      expect(() => format.copyState({ part })).toThrow(rejected('state.part'));
  });

  test('a state may contain a DOMException and an array subclass without fields', () => {
    class Rows extends Array<number> {}
    const copy = format.copyState([new DOMException('stop', 'AbortError'), Rows.of(1, 2)]);
    expect(copy).toMatchObject([{ name: 'AbortError', message: 'stop' }, [1, 2]]);
  });

  test('a subclass of a built-in type is stored through its toJSON, but that of an error or an instance is ignored', () => {
    const toJSON = (): string => 'converted';
    for (const Base of [Array, Map, Set, Date, Error] as (new () => object)[]) {
      class Converted extends Base {}
      Object.assign(Converted.prototype, { toJSON });
      expect(format.copyState([new Converted()])).toEqual([Base === Error ? expect.any(Error) : 'converted']);
      expect(format.copyState([Object.assign(new Base(), { toJSON })])).toEqual([expect.any(Base)]);
    }
    expect(format.copyState(Object.defineProperty({ a: 1 }, 'toJSON', { value: toJSON }))).toEqual({ a: 1 });
  });

  const storedError = (error: Error): Error => (format.copyState({ error }) as { error: Error }).error;

  /** Marks an error as a FinalError is marked. Any other error is reduced to a fixed list of fields. */
  const whole = <E extends Error>(error: E): E =>
    Object.assign(error, { [Symbol.for('@actor/error-fields')]: true });

  test('a stored error whose fields are for callers retains any cause that can be encoded', () => {
    for (const cause of [
      new Map([['email', 'required']]),
      { body: 'x'.repeat(5_000) },
      new Error('a'),
      null,
    ]) {
      expect(storedError(whole(new Error('failed', { cause }))).cause).toEqual(cause);
      expect(storedError(whole(new AggregateError([cause])))).toHaveProperty('errors', [cause]);
    }
  });

  test("a stored error omits a cause that can't be encoded, and retains its other fields", () => {
    const loop: Record<string, unknown> = {};
    loop['loop'] = loop;
    const error = Object.assign(whole(new Error('failed')), { code: 'E_DOWN' });
    for (const cause of [loop, { id: { a: 1 }, run() {} }, new Response('x'), error, { error }]) {
      error.cause = cause;
      const copy = format.copyState({ error, after: { a: 2 } }) as { error: Error };
      expect(copy).toMatchObject({ error: { message: 'failed', code: 'E_DOWN' }, after: { a: 2 } });
      expect(copy.error.cause).toBeUndefined();
    }
  });

  test('a state whose only defined field looks like a JSON type tag, such as $set, is restored unchanged', () => {
    expect(format.copyState({ $set: 1, other: undefined })).toEqual({ $set: 1 });
  });
});

test('with a custom serializer, a state is accepted only if the serializer can restore it without data loss', () => {
  const format = formatWith({ name: 'v8', encode: serialize, decode: deserialize });
  expect(format.copyState({ boxed: new Number(5) })).toEqual({ boxed: new Number(5) });
  expect(() => format.copyState({ total: new Money() })).toThrow(rejected('state.total'));
});

test('JSON stores -0 as a number and a Buffer as base64, so that SQL and earlier releases can read them', () => {
  const text = new TextDecoder().decode(new TaggedJson().encode([-0, Buffer.of(1, 2, 255)]));
  expect(text).toBe('[-0,{"$bytes":"AQL/ "}]');
});
