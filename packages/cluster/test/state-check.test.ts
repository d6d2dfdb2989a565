import { silentLogger } from '@actor/core';
import { type Serializer, TaggedJson } from '@actor/core/plugin';
import { deserialize, serialize } from 'node:v8';
import { describe, expect, test } from 'vitest';
import { StateFormat } from '../src/entities/state-format.ts';
import { msgpack } from '../src/index.ts';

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

  test('is rejected if an instance in it holds data outside its public fields, also after earlier saves', () => {
    const secrets = new WeakMap<object, number>();
    class Card {
      readonly owner = 'ada';
      constructor() {
        secrets.set(this, 1_234);
      }
    }
    const brand: unique symbol = Symbol('brand');
    class Branded {
      readonly id = 1;
      readonly [brand] = 2;
    }
    class Tags extends Set<string> {
      readonly limit = 3;
    }
    class Salary extends Money {}
    format.copyOf({ part: null });
    for (const part of [new Money(), new Salary(), new Card(), new Branded(), new Tags(), new WeakRef({})]) {
      expect(() => format.copyOf({ part })).toThrow(rejected('state.part'));
      expect(() => format.encodeEvent({ event: { part } })).toThrow(rejected('event.part'));
    }
  });

  test('is accepted if its instances lose no data', () => {
    class Line {
      readonly count = 2;
      total(): number {
        return this.#double();
      }
      #double(): number {
        return 2 * this.count;
      }
    }
    class Price extends Money {
      toJSON(): number {
        return this.cents;
      }
    }
    class Counts extends Map<string, number> {}
    class Samples extends Int16Array {}
    const parts = [new Line(), new Price(), new Counts([['a', 1]]), new Samples([7])];
    expect(format.copyOf(parts)).toStrictEqual([{ count: 2 }, 5, new Map([['a', 1]]), new Int16Array([7])]);
  });

  test('is readable if its only defined field looks like a tag', () => {
    expect(format.copyOf({ $set: 1, other: undefined })).toEqual({ $set: 1 });
  });
});

test('a custom serializer may store what it restores, and nothing that it loses', () => {
  const format = formatWith({ name: 'v8', encode: serialize, decode: deserialize });
  expect(format.copyOf({ boxed: new Number(5) })).toEqual({ boxed: new Number(5) });
  expect(() => format.copyOf({ total: new Money() })).toThrow(rejected('state.total'));
});

test('JSON has -0 as a number, and a Buffer as base64, so that SQL and an earlier release read them', () => {
  const text = new TextDecoder().decode(new TaggedJson().encode([-0, Buffer.of(1, 2, 255)]));
  expect(text).toBe('[-0,{"$bytes":"AQL/ "}]');
});
