// Encodes the requests and control messages between nodes with msgpackr. A frame consists of the marker byte, one
// MessagePack value, and a CRC-32 of both, because one flipped bit in an incarnation could get a node declared dead.
//
// A message is converted by the rules of `JSON.stringify`, except that bytes and all numbers arrive unchanged.

import { Buffer } from 'node:buffer';
import { crc32 } from 'node:zlib';
import { bad } from '@actor/core/membership';
import type * as Msgpackr from 'msgpackr';
// This build generates no code, and never uses the native addon, which can return wrong strings while another thread
// loads it (msgpackr-extract 3.0.7).
// oxlint-disable-next-line typescript/ban-ts-comment -- an ambient declaration would not reach the projects that import this source
// @ts-expect-error -- this entry point has the same API as the main one, but no types
import * as untyped from 'msgpackr/index-no-eval';
import { asBuffer } from './wire.ts';

const { Packr, RESET_BUFFER_MODE } = untyped as typeof Msgpackr;
const packr = new Packr({ useRecords: false, mapsAsObjects: true, copyBuffers: true, int64AsType: 'number' });

/** The one byte that MessagePack never uses. */
export const frameMarker = 0xc1;
const checksumBytes = 4;
/** The most values in a frame. It bounds the memory of a decoded message, in which one byte can become an object. */
const valuesMax = 2_000_000;
/** msgpackr never shrinks its buffer, so it gets a new one after a frame of this size. */
const retainedBufferMaxBytes = 64 * 1024;

/**
 * msgpackr replaces a lone surrogate, drops a leading byte order mark, renames the key `__proto__`, and writes -0 as 0.
 * Such a value is sent as this noncharacter, followed by the value in JSON.
 */
const escapePrefix = '\uFFFF';
const escapePrefixBytes = Buffer.from(escapePrefix);

export function encodeFrame(message: object): Uint8Array {
  const packed = packr.pack(escape(message), RESET_BUFFER_MODE);
  const end = 1 + packed.length;
  const frame = Buffer.allocUnsafe(end + checksumBytes);
  frame[0] = frameMarker;
  frame.set(packed, 1);
  frame.writeUInt32BE(crc32(frame.subarray(0, end)), end);
  if (end > retainedBufferMaxBytes) packr.useBuffer(Buffer.allocUnsafeSlow(retainedBufferMaxBytes));
  return frame;
}

/** Returns plain data that shares no memory with the frame. @throws {@link ActorError} ACTOR_BAD_FRAME */
export function decodeFrame(bytes: Uint8Array): unknown {
  const frame = asBuffer(bytes);
  const end = frame.length - checksumBytes;
  if (end < 2 || frame[0] !== frameMarker || frame.readUInt32BE(end) !== crc32(frame.subarray(0, end)))
    throw bad('its checksum does not match');
  const packed = frame.subarray(1, end);
  try {
    assertPlainTokens(packed);
    const value: unknown = packr.unpack(packed);
    return packed.includes(escapePrefixBytes) ? unescape(value) : value;
  } catch (error) {
    throw bad('it is not plain MessagePack', error);
  }
}

/** Objects become maps, because msgpackr would take a field named `constructor` for the object's class. */
function escape(input: unknown): unknown {
  if (input instanceof Uint8Array) return input;
  const value = hasToJson(input) ? input.toJSON() : input;
  if (typeof value === 'string') return isExact(value) ? value : escapePrefix + JSON.stringify(value);
  if (typeof value === 'number') return Object.is(value, -0) ? `${escapePrefix}-0` : value;
  if (typeof value === 'boolean' || value === null) return value;
  if (typeof value === 'bigint') throw new TypeError("A message between nodes can't contain a bigint.");
  if (typeof value !== 'object') return undefined;
  if (Array.isArray(value)) return Array.from(value, (item) => escape(item) ?? null);
  const fields = new Map<unknown, unknown>();
  for (const key of Object.keys(value)) {
    const field = escape((value as Record<string, unknown>)[key]);
    if (field !== undefined) fields.set(escape(key), field);
  }
  return fields;
}

const hasToJson = (value: unknown): value is { toJSON(): unknown } =>
  typeof value === 'object' && value !== null && 'toJSON' in value && typeof value.toJSON === 'function';

const isExact = (text: string): boolean =>
  text.isWellFormed() && text[0] !== '\uFEFF' && text[0] !== escapePrefix && text !== '__proto__';

function unescape(value: unknown): unknown {
  if (typeof value === 'string') return value.startsWith(escapePrefix) ? JSON.parse(value.slice(1)) : value;
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return value;
  if (Array.isArray(value)) return value.map(unescape);
  return Object.fromEntries(Object.entries(value).map(([key, field]) => [unescape(key), unescape(field)]));
}

/**
 * The number of bytes that follow each token from 0xc0 to 0xdf. A negative number is the size of a length field, which
 * that many bytes follow. Extensions have no entry.
 */
// prettier-ignore
const bytesAfterToken = [
  0, undefined, 0, 0, -1, -2, -4, undefined, undefined, undefined, 4, 8, 1, 2, 4, 8,
  1, 2, 4, 8, undefined, undefined, undefined, undefined, undefined, -1, -2, -4, 2, 4, 2, 4,
];

/**
 * Throws for an extension, and for too many values. No option stops msgpackr from reading extensions, with which a peer
 * could define records, compile regular expressions, or have the same bytes decoded many times.
 */
function assertPlainTokens(packed: Buffer): void {
  for (let at = 0, count = 1; at < packed.length; count += 1) {
    if (count > valuesMax) throw new RangeError(`It has more than ${valuesMax} values.`);
    const token = packed[at++] as number;
    if (token < 0xa0 || token >= 0xe0) continue;
    const bytes = token < 0xc0 ? token - 0xa0 : bytesAfterToken[token - 0xc0];
    if (bytes === undefined) throw new TypeError('It has an extension.');
    at += bytes < 0 ? packed.readUIntBE(at, -bytes) - bytes : bytes;
  }
}
