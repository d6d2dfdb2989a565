// Stored data goes through msgpackr where that makes no difference. `msgpack()` uses only our own writer and reader, so
// it is the reference.

import { deepStrictEqual } from 'node:assert/strict';
import { Buffer } from 'node:buffer';
import { runInNewContext } from 'node:vm';
import { ask, durable, memoryStateStore, protocol, silentLogger } from '@actor/core';
import { memory } from '@actor/transport-memory';
import fc from 'fast-check';
import * as mainBuild from 'msgpackr';
import { afterEach, expect, test, vi } from 'vitest';
import { MsgpackReader } from '../../src/codec/msgpack-reader.ts';
import { MsgpackWriter } from '../../src/codec/msgpack-writer.ts';
import { msgpackr } from '../../src/codec/msgpackr.ts';
import { unpackOrdinary } from '../../src/codec/ordinary-bytes.ts';
import { ClusterManager, msgpack } from '../../src/index.ts';
import { formatOf, runtime, settle } from './state-helpers.ts';

afterEach(() => void vi.restoreAllMocks());

const format = formatOf({});
const reference = msgpack();

function expectSameAsReference(value: unknown): void {
  const bytes = format.encodeEntry('state', [value, 'a key']);
  const loaded = format.decodeEntry(bytes);
  deepStrictEqual(bytes, reference.encode([value, 'a key']));
  deepStrictEqual(loaded, reference.decode(bytes));
}

const list = <T>(length: number, create: (at: number) => T): T[] =>
  Array.from({ length }, (_, at) => create(at));
const nested = (depth: number): unknown => (depth === 0 ? 1 : [nested(depth - 1)]);
const cutEmoji = 'hi 😀'.slice(0, 4);
const awkwardKeys = ['__proto__', '__keys__', 'constructor', 'hasOwnProperty', 'toJSON', '', '1', cutEmoji];
const awkwardValues: readonly unknown[] = [
  ...[cutEmoji, cutEmoji.repeat(30), '\uFFFD', `\uFEFF${'a'.repeat(100)}`, '\u{40000}', 'é'.repeat(200)],
  ...[-0, Number.NaN, 0xf1, 2 ** 32, -(2 ** 31) - 1, 2 ** 53, -(2n ** 63n), 2n ** 63n, 2n ** 64n, undefined],
  ...[new Date(1e12), new Set([1]), /a/g, Buffer.of(1), Uint8Array.of(1), new Array(3), Object.create(null)],
  ...(runInNewContext('[{ a: 1 }, [1], new Map([[1, 2]]), new Date(5)]') as unknown[]),
  ...awkwardKeys.map((key) => [{}, ...list(5, (at) => ({ [key]: at, a: at }))]),
  Object.assign([1], { constructor: Object }),
  Object.fromEntries(list(20, (at) => [`k${at}`, at])),
  new Map(list(20, (at) => [at, at])),
  // These have more shapes than there are ids.
  list(40, (at) => ({ [`k${at % 35}`]: { [`i${at % 3}`]: at } })),
  list(2, () => ({ first: list(33, (at) => ({ [`k${at}`]: at })), last: 1 })),
];
const anyValue = fc.anything({
  key: fc.oneof(fc.constantFrom('a', 'b', 'c'), fc.string({ maxLength: 2 })),
  values: [
    fc.string({ unit: 'grapheme' }),
    fc.oneof(fc.double(), fc.integer(), fc.integer({ min: -300, max: 300 })),
    fc.constantFrom(null, true, false),
    fc.constantFrom(...awkwardValues),
  ],
  withMap: true,
  maxDepth: 2,
  maxKeys: 3,
});

test('msgpackr saves and loads the state of an ordinary entity', async () => {
  const cart = durable(protocol('cart', { add: ask<string, number>() }), {
    state: () => ({ items: [] as { sku: string; price: number }[] }),
    on: {
      add(ctx, sku) {
        ctx.stop();
        return ctx.state.items.push({ sku, price: 9.5 });
      },
    },
  });
  const cluster = new ClusterManager({
    clusterName: 'shop',
    nodeName: 'a',
    transport: memory(),
    runtime,
    logger: silentLogger,
  });
  const carts = cluster.entities(cart, { store: memoryStateStore(), stateLoss: 'accepted' });
  await settle(cluster.start());
  const ownWrite = vi.spyOn(MsgpackWriter.prototype, 'writeValue');
  const ownRead = vi.spyOn(MsgpackReader.prototype, 'read');
  const unpack = vi.spyOn(msgpackr.Unpackr.prototype, 'unpack');

  await settle(carts.get('ada').ask.add('tea'));
  unpack.mockClear();
  expect(await settle(carts.get('ada').ask.add('café 😀'))).toBe(2);

  expect(unpack).toHaveReturnedWith([{ items: expect.arrayContaining([{ sku: 'tea', price: 9.5 }]) }]);
  // The cluster's own codec handles only the payloads of the two messages.
  expect(ownWrite.mock.calls.map(([value]) => value)).toEqual(['tea', 'café 😀']);
  expect(ownRead.mock.results.map(({ value }): unknown => value)).toEqual(['tea', 'café 😀']);
  await settle(cluster.stop());
});

test('msgpackr runs without its native addon, although the application has loaded the main build', () => {
  expect(msgpackr.Packr).not.toBe(mainBuild.Packr);
  expect((msgpackr as typeof mainBuild).isNativeAccelerationEnabled).toBe(false);
});

test('every value is stored as the same bytes, and loaded as the same value, as without msgpackr', () => {
  for (const value of [...awkwardValues, nested(63)]) expectSameAsReference(value);
  fc.assert(fc.property(anyValue, expectSameAsReference), { numRuns: 500 });
});

test('msgpackr decodes changed bytes only if our reader accepts them with the same result', () => {
  const edits = fc.array(fc.tuple(fc.nat(), fc.nat(2), fc.array(fc.nat(255), { maxLength: 2 })), {
    maxLength: 2,
  });
  fc.assert(
    fc.property(anyValue, edits, (value, changes) => {
      const bytes = [...reference.encode([value])];
      for (const [at, count, added] of changes) bytes.splice(at % bytes.length, count, ...added);
      const unpacked = unpackOrdinary(Buffer.from(bytes));
      if (unpacked !== undefined) deepStrictEqual(unpacked, reference.decode(Buffer.from(bytes)));
    }),
    { numRuns: 1_000 },
  );
});

test.each([
  ['uses an unknown shape', '9160'],
  ['has an unknown token', '91c1'],
  ['redefines a shape', '91d4724090'],
  ['a key of a shape is not a string', '91d47260910101'],
  ['is truncated', '91a561'],
  ['is truncated', '91ddffffffff'],
  ['has bytes after its value', '910101'],
  ['nests deeper than 64', `${'91'.repeat(65)}01`],
])('damaged data is rejected with "%s"', (why, hex) => {
  expect(() => format.decodeEntry(Buffer.from(hex, 'hex'))).toThrow(why);
});

test('a getter can store another value while its own is being encoded', () => {
  const outer = {
    get inner() {
      return Buffer.from(format.encodePayload([{ b: 1 }, { a: 2 }])).toString('hex');
    },
  };
  expectSameAsReference([{ a: 1 }, outer, { a: 3 }, { b: 4 }]);
});

test('encoded bytes have their own memory, and loading adds no property to them', () => {
  const bytes = format.encodePayload({ a: 1 });
  expect(bytes.buffer.byteLength).toBe(bytes.length);
  const stored = Buffer.from(bytes);
  format.decodeEntry(stored);
  deepStrictEqual(stored, Buffer.from(bytes));
});

test.each([
  ['a long string', ['x'.repeat(5_000)]],
  ['a long key', [{ ['x'.repeat(5_000)]: 1 }]],
  ['many values', [list(5_000, () => 1)]],
  ['a dictionary', [Object.fromEntries(list(100, (at) => [`k${at}`, at]))]],
  ['long deduplication keys', [1, 'x'.repeat(5_000)]],
] as const)('msgpackr, which keeps its buffer and keys, is not given %s', (_, entry) => {
  const ownWrite = vi.spyOn(MsgpackWriter.prototype, 'writeValue');
  format.encodeEntry('state', entry);
  expect(ownWrite).toHaveBeenCalled();
});
