// Tests the fast path that writes plain payloads directly into the batch, against the general encoder.
import { deepStrictEqual } from 'node:assert/strict';
import { Buffer } from 'node:buffer';
import fc from 'fast-check';
import { expect, test, vi } from 'vitest';
import { PayloadDecoder, PayloadEncoder } from '../../src/codec/msgpack.ts';
import { PayloadProfile } from '../../src/clustering/remoting/plain-payload.ts';

const limits = { depthMax: 64, elementsMax: 100_000 };

/**
 * Returns the value as decoded from the general encoder and from the fast path. The second is undefined if
 * the fast path declined it.
 */
function encodeBothWays(
  value: unknown,
  { after = value, room = 4_096 }: { after?: unknown; room?: number } = {},
): readonly [unknown, { readonly value: unknown } | undefined] {
  const encoder = new PayloadEncoder({ limits, sharesShapes: true });
  const decoder = new PayloadDecoder({
    limits,
    ref: () => {
      throw new Error('There are no refs in it.');
    },
  });
  const roundTrip = (sent: unknown): unknown => {
    encoder.encode(sent);
    const bytes = Buffer.concat([encoder.prefixBytes, encoder.bytes.subarray(encoder.start, encoder.end)]);
    for (let keys; (keys = encoder.nextUnsentShape()) !== undefined;) decoder.defineShape(keys);
    return decoder.decode(bytes, 0, bytes.length);
  };
  // A key list becomes a shared shape after it has been seen three times.
  for (let times = 0; times < 3; times += 1) roundTrip(after);
  const profile = new PayloadProfile();
  profile.recordPayloadShape(after, encoder.shapes);
  const target = Buffer.alloc(room);
  const end = profile.write(target, 1, value);
  return [roundTrip(value), end === 0 ? undefined : { value: decoder.decode(target, 1, end) }];
}

test.each([
  [
    'numbers',
    [0, 63, 64, 255, 65_535, 65_536, 2 ** 31, 2 ** 32 - 1, 2 ** 32, -1, -33, -(2 ** 31), 0.1, Infinity],
  ],
  ['strings', ['', 'a', 'é'.repeat(40), 'x'.repeat(63), 'x'.repeat(64), 'x'.repeat(65), '😀'.repeat(300)]],
  ['bytes', { none: new Uint8Array(0), few: new Uint8Array(9).fill(7), many: new Uint8Array(3_000).fill(8) }],
  ['an order', { id: 7, user: { name: 'Ada', isNew: true }, note: null, lines: [{ sku: 'pen', qty: 2 }] }],
])('the fast path encodes %s, and the decoded value is equal', (_, value) => {
  const [, fastPath] = encodeBothWays(value);
  deepStrictEqual(fastPath, { value });
});

const simple = fc.oneof(
  fc.string({ unit: 'binary', maxLength: 80 }),
  fc.double(),
  fc.integer(),
  fc.boolean(),
  fc.uint8Array({ maxLength: 300 }),
  fc.constantFrom(null, undefined, 2n ** 70n, new Date(0), new Map([['a', 1]]), '\ud800', -0, new Array(2)),
);
const { value: anything } = fc.letrec((tie) => ({
  value: fc.oneof(
    { maxDepth: 4 },
    simple,
    fc.array(tie('value'), { maxLength: 18 }),
    fc.dictionary(fc.constantFrom('id', 'name', 'constructor', '0', 'lines'), tie('value')),
  ),
}));

test('the fast path and the general encoder produce the same decoded value for any input', () => {
  fc.assert(
    fc.property(anything, anything, fc.boolean(), fc.integer({ min: 20, max: 300 }), (a, b, isSame, room) => {
      const [expected, fastPath] = encodeBothWays(a, { after: isSame ? a : b, room });
      if (fastPath !== undefined) deepStrictEqual(fastPath.value, expected);
    }),
    { numRuns: 2_000 },
  );
});

test('the fast path declines class instances, inherited fields and functions', () => {
  const known = { id: 1 };
  class Order {
    id = 1;
  }
  for (const value of [
    { constructor: Array },
    new Order(),
    Object.create({ id: 1 }),
    Object.assign(new Map(), known),
    { id: () => 1 },
  ]) {
    const profile = new PayloadProfile();
    profile.recordPayloadShape(known, [['id']]);
    expect(profile.write(Buffer.alloc(100), 0, value)).toBe(0);
  }
});

test('the fast encoder is disabled for a message type after eight consecutive payloads that it cannot handle', () => {
  const profile = new PayloadProfile();
  for (let times = 0; times < 8; times += 1) {
    expect(profile.usesFastPath).toBe(true);
    profile.write(Buffer.alloc(100), 0, new Date(0));
  }
  expect(profile.usesFastPath).toBe(false);
});

test('the fast encoder handles objects that alternate between several key lists', () => {
  const profile = new PayloadProfile();
  const shapes = [['id'], ['id', 'name'], ['sku']];
  const values = [{ id: 1 }, { id: 1, name: 'Ada' }, { sku: 'pen' }];
  for (const value of values) profile.recordPayloadShape(value, shapes);
  for (const value of [...values, ...values])
    expect(profile.write(Buffer.alloc(100), 0, value)).toBeGreaterThan(0);
});

test('the fast encoder does not enumerate the keys of a typed array when it profiles a payload', () => {
  const ask = vi.spyOn(Object, 'keys');
  const profile = new PayloadProfile();
  for (const bytes of [new Uint8Array(9), Buffer.alloc(9), [new Float32Array(9)]])
    profile.recordPayloadShape(bytes, []);
  const { length } = ask.mock.calls;
  ask.mockRestore();
  expect(length).toBe(0);
});
