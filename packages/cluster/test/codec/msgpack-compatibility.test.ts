// msgpackr has written the stored states of earlier releases, so it is the reference for the format.

import { deepStrictEqual } from 'node:assert/strict';
import { Buffer } from 'node:buffer';
import fc from 'fast-check';
import { addExtension, pack, Packr } from 'msgpackr';
import { expect, test } from 'vitest';
import { msgpack } from '../../src/index.ts';

const reference = (): Packr =>
  new Packr({ structures: [], moreTypes: true, shouldShareStructure: () => false });

const value = fc.anything({
  key: fc.string({ unit: 'grapheme', maxLength: 3 }),
  values: [
    fc.string({ unit: 'grapheme', maxLength: 300, size: 'max' }).map((text) => `x${text}`),
    fc.oneof(fc.double(), fc.integer(), fc.integer({ min: -300, max: 70_000 })).map((number) => number + 0),
    fc.oneof(fc.bigInt(), fc.bigInt({ min: -(2n ** 65n), max: 2n ** 65n })),
    fc.date({ min: new Date(-1e13), max: new Date(1e14), noInvalidDate: true }),
    fc
      .uint8Array({ maxLength: 300, size: 'max' })
      .chain((bytes) => fc.constantFrom(bytes, Buffer.from(bytes))),
    fc.constantFrom<unknown>(null, undefined, true, /a+/gi, new Date(1e12), new Float64Array([0.5])),
  ],
  withMap: true,
  withSet: true,
  maxDepth: 2,
});

test('msgpack() and msgpackr can decode each other’s output', () => {
  const serializer = msgpack();
  fc.assert(
    fc.property(value, (one) => {
      deepStrictEqual(reference().unpack(Buffer.from(serializer.encode(one))), one);
      deepStrictEqual(serializer.decode(reference().pack(one)), one);
    }),
  );
});

test('payloads with many different object shapes are compatible with msgpackr in both directions', () => {
  const rows = Array.from({ length: 100 }, (_, at) => ({ [`key${at % 40}`]: { [`inner${at}`]: at }, at }));
  expect(reference().unpack(Buffer.from(msgpack().encode(rows)))).toEqual(rows);
  expect(msgpack().decode(reference().pack(rows))).toEqual(rows);
});

test('msgpackr decodes a lone surrogate as one replacement character (U+FFFD)', () => {
  for (const text of ['\ud83d', 'a\udfffé', '\ude00\ud83d😀', `${'long '.repeat(40)}\ud800`]) {
    const bytes = Buffer.from(msgpack().encode([text, 'next']));
    expect(reference().unpack(bytes)).toEqual([text.toWellFormed(), 'next']);
    expect(msgpack().decode(bytes)).toEqual([text, 'next']);
  }
});

test('unusual keys such as __proto__ decode as own properties, even when many objects repeat them', () => {
  for (const key of ['__proto__', 'toJSON', '"}; throw 1; //', '\u2028\ud800']) {
    const rows = Array.from({ length: 50 }, () => Object.fromEntries([[key, { polluted: true }]]));
    deepStrictEqual(msgpack().decode(msgpack().encode(rows)), rows);
  }
});

test('the application’s msgpackr extensions and the cluster’s do not affect each other', () => {
  expect(pack(new Error('x'))).toEqual(pack(['Error', 'x', undefined]));
  class Money {
    cents = 5;
  }
  // 0x65 is the type of errors in payloads.
  addExtension({ Class: Money, type: 0x65, write: () => 'money', read: () => new Money() });
  const arrived = msgpack().decode(msgpack().encode([new Money(), new RangeError('x')]));
  expect(arrived).toStrictEqual([{ cents: 5 }, new RangeError('x')]);
});
