import { expect, test } from 'vitest';
import { type KeptState } from '@actor/core/internal';
import type { StateFormat } from '../../src/entity-engine/persistence/state-format.ts';
import { formatOf } from '../persistence/state-helpers.ts';

const withoutReceipts = (state: unknown): KeptState => ({ state, receipts: [] });
const roundTrip = (format: StateFormat, state: unknown): unknown =>
  format.replay(format.encode(withoutReceipts(state)), [], () => undefined).state;

class Basket {
  items: string[] = [];
  #price = 1;

  add(item: string): number {
    return this.items.push(item) * this.#price;
  }
}

/** A class that has only data and no methods. */
class Point {
  readonly x: number;

  constructor(x: number) {
    this.x = x;
  }
}

test('encoding a state that would lose its methods throws, and the error names its class', () => {
  const format = formatOf({});
  for (let times = 0; times < 2; times += 1)
    expect(() => format.encode(withoutReceipts(new Basket()))).toThrow(
      /is an instance of Basket, whose methods/,
    );
});

test.each([
  [new Point(1), { x: 1 }],
  [new Map([['a', new Date(0)]]), new Map([['a', new Date(0)]])],
  [new Set([1n]), new Set([1n])],
  [[new Uint8Array(2)], [new Uint8Array(2)]],
  [Object.assign(Object.create(null) as object, { a: 1 }), { a: 1 }],
  ['text', 'text'],
  [undefined, undefined],
])('a state without methods of its own survives a round trip: %s', (state, expected) => {
  expect(roundTrip(formatOf({}), state)).toEqual(expected);
});

test('a nested instance with methods is rejected, and the error names its path', () => {
  expect(() => roundTrip(formatOf({}), { lines: [{ basket: new Basket() }] })).toThrow(
    "state.lines[0].basket can't be stored",
  );
});

test('an event is applied as it would be decoded on replay, without its class', () => {
  const format = formatOf({});
  const [event, plain] = [{ event: new Point(1) }, { event: { what: 'a' } }];
  expect(format.eventAsRestored(event, format.encodeEvent(event))).toStrictEqual({ x: 1 });
  expect(format.eventAsRestored(plain, format.encodeEvent(plain))).toBe(plain.event);
});
