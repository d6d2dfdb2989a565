import { deepStrictEqual } from 'node:assert/strict';
import { crc32 } from 'node:zlib';
import fc from 'fast-check';
import { Packr } from 'msgpackr';
import { expect, test } from 'vitest';
import { decodeFrame, encodeFrame, frameMarker } from '../../src/codec/message-frame.ts';

const roundTrip = (message: object): unknown => decodeFrame(encodeFrame(message));
const badFrame = expect.objectContaining({ code: 'ACTOR_BAD_FRAME' }) as Error;

function frameOf(packed: Uint8Array): Buffer {
  const frame = Buffer.concat([Buffer.of(frameMarker), packed, Buffer.alloc(4)]);
  frame.writeUInt32BE(crc32(frame.subarray(0, -4)), frame.length - 4);
  return frame;
}

test('a frame holds standard MessagePack', () => {
  expect(encodeFrame({ id: 7, list: [true, 'é'] })).toEqual(
    frameOf(Buffer.from('82a2696407a46c69737492c3a2c3a9', 'hex')),
  );
});

test('every string, key and number arrives unchanged, including those that msgpackr alone would change', () => {
  const long = 'x'.repeat(100);
  const awkward = [
    '\ud83d',
    `${long}\udc00`,
    `\uFEFF${long}`,
    '\uFFFF',
    '\uFFFF-0',
    '__proto__',
    'constructor',
    'toJSON',
  ];
  const text = fc.oneof(fc.string({ unit: 'binary' }), fc.constantFrom(...awkward));
  const values = [
    text,
    fc.double(),
    fc.maxSafeInteger(),
    fc.constantFrom<unknown>(-0, Number.NaN, Infinity, null, true),
  ];
  fc.assert(
    fc.property(fc.anything({ key: text, values }), (value) =>
      deepStrictEqual(roundTrip({ value }), { value }),
    ),
    { numRuns: 500 },
  );
  const all = Object.fromEntries(awkward.map((one) => [one, one]));
  deepStrictEqual(roundTrip(all), all);
});

test('other values are converted as JSON converts them', () => {
  const message = {
    date: new Date(5),
    none: undefined,
    call: () => {},
    list: [undefined],
    map: new Map([[1, 2]]),
  };
  deepStrictEqual(roundTrip(message), JSON.parse(JSON.stringify(message)));
  expect(() => encodeFrame({ big: 1n })).toThrow('bigint');
});

test('a frame and its decoded bytes are not changed by later use of the buffers', () => {
  const frame = encodeFrame({ content: Buffer.of(1, 2) });
  encodeFrame({ content: Buffer.alloc(100_000, 9) });
  encodeFrame({ content: Buffer.of(3, 4) });
  const message = decodeFrame(frame);
  frame.fill(0);
  expect(message).toEqual({ content: Buffer.of(1, 2) });
});

test.each([
  ['a record', { a: 1 }],
  ['a regular expression', [/a+/]],
  ['a date', [new Date(5)]],
  ['a set', [new Set([1])]],
  ['undefined', [undefined]],
  ['bundled strings', ['some text']],
])('a frame with %s, which is an extension of msgpackr, is rejected', (name, value) => {
  const packr = new Packr({ moreTypes: true, bundleStrings: name === 'bundled strings' });
  expect(() => decodeFrame(frameOf(packr.pack(value)))).toThrow(badFrame);
});

test.each([
  ['too many values', () => encodeFrame(new Array<number>(2_000_000).fill(0))],
  ['lists that nest too deeply', () => frameOf(Buffer.concat([Buffer.alloc(500_000, 0x91), Buffer.of(0)]))],
  ['a list that claims four billion items', () => frameOf(Buffer.from('ddffffffff', 'hex'))],
  ['a truncated string', () => frameOf(Buffer.from('a56162', 'hex'))],
  ['bytes after its value', () => frameOf(Buffer.of(0x80, 0))],
])('a frame with %s is rejected, and the next frame is read', (_, make) => {
  const frame = make();
  expect(() => decodeFrame(frame)).toThrow(badFrame);
  expect(roundTrip({ id: 1 })).toEqual({ id: 1 });
});
