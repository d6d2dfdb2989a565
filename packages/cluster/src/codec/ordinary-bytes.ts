// Decodes stored data with msgpackr, if a scan of the bytes shows that msgpack-reader.ts would return the same value.
// That excludes damaged data, which msgpackr often accepts, and extensions, which the application may have replaced.

import type { Buffer } from 'node:buffer';
import { defaultRemotingLimits } from './limits.ts';
import { extension, firstShapeToken, sharedShapesMax } from './msgpack-format.ts';
import { surrogateLeadByte } from './msgpack-strings.ts';
import { msgpackr } from './msgpackr.ts';

/**
 * The scan and msgpackr take about twice as long as our reader, which would show in the cost of a request with a larger
 * state. Each value takes at least one byte, so this also enforces `elementsMax`.
 */
const ordinaryMaxBytes = 256;
const { depthMax } = defaultRemotingLimits;
const firstOwnShapeToken = firstShapeToken + sharedShapesMax;
/** The sizes of the numbers that follow the tokens 0xca to 0xd3. */
const numberBytes = [4, 8, 1, 2, 4, 8, 1, 2, 4, 8];
const byteOrderMarkLeadByte = 0xef;
/** An offset beyond the end of all scanned data. */
const rejected = ordinaryMaxBytes + 1;

const unpackr = new msgpackr.Unpackr({ mapsAsObjects: false });

/** Returns the decoded value, or undefined if the bytes are not ordinary. */
export function unpackOrdinary(bytes: Buffer): unknown {
  // msgpackr renames the key `__proto__`.
  if (bytes.length > ordinaryMaxBytes || bytes.includes('__proto__')) return undefined;
  if (new OrdinaryScan(bytes).skipValues(0, 1, 0) !== bytes.length) return undefined;
  // msgpackr adds a property to its input, so it gets a view of its own.
  return unpackr.unpack(bytes.subarray());
}

/** Each method takes the offset at which a part starts, and returns the offset after it, or one beyond the end. */
class OrdinaryScan {
  readonly #bytes: Buffer;
  /** The number of keys of each shape that is defined so far. */
  readonly #keyCounts: number[] = [];
  #nextSurrogateLead = -1;

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
  }

  skipValues(start: number, count: number, depth: number): number {
    if (depth > depthMax) return rejected;
    const bytes = this.#bytes;
    let at = start;
    for (let left = count; left > 0; left -= 1) {
      if (at >= bytes.length) return rejected;
      const token = bytes[at++] as number;
      if (token < firstShapeToken || token >= 0xe0) continue;
      if (token < 0x80) at = this.#skipRecord(at, token, depth);
      else if (token < 0x90) at = this.skipValues(at, 2 * (token - 0x80), depth + 1);
      else if (token < 0xa0) at = this.skipValues(at, token - 0x90, depth + 1);
      else if (token < 0xc0) at = this.#skipString(at, token - 0xa0);
      else if (token >= 0xca && token <= 0xd3) at += numberBytes[token - 0xca] as number;
      else if (token > 0xc3 || token === 0xc1) at = this.#skipOtherType(at, token, depth);
    }
    return at;
  }

  #skipOtherType(at: number, token: number, depth: number): number {
    if (token === 0xd4 && this.#bytes[at] === extension.shape) return this.#skipShape(at + 1, depth);
    // Only strings, arrays and maps remain. The length field has 1 byte for str 8, 2 bytes for the 16-bit formats,
    // whose tokens are even numbers, and otherwise 4.
    const size = token === 0xd9 ? 1 : token % 2 === 0 ? 2 : 4;
    if (token < 0xd9 || at + size > this.#bytes.length) return rejected;
    const length = this.#bytes.readUIntBE(at, size);
    if (token <= 0xdb) return this.#skipString(at + size, length);
    return this.skipValues(at + size, token <= 0xdd ? length : 2 * length, depth + 1);
  }

  #skipShape(start: number, depth: number): number {
    const bytes = this.#bytes;
    const token = bytes[start] ?? 0;
    const header = bytes[start + 1] ?? 0;
    const isLong = header === 0xdc && start + 4 <= bytes.length;
    if (token < firstOwnShapeToken || token >= 0x80 || !(isLong || header >> 4 === 9)) return rejected;
    const count = isLong ? bytes.readUInt16BE(start + 2) : header - 0x90;
    let at = start + (isLong ? 4 : 2);
    for (let left = count; left > 0; left -= 1) {
      if (!isStringToken(bytes[at] ?? 0)) return rejected;
      at = this.skipValues(at, 1, 0);
    }
    this.#keyCounts[token - firstOwnShapeToken] = count;
    return this.#skipRecord(at, token, depth);
  }

  #skipRecord(at: number, token: number, depth: number): number {
    const count = this.#keyCounts[token - firstOwnShapeToken];
    return count === undefined ? rejected : this.skipValues(at, count, depth + 1);
  }

  /** msgpackr replaces a lone surrogate, and drops a leading byte order mark. */
  #skipString(at: number, length: number): number {
    if (this.#nextSurrogateLead < at) {
      const found = this.#bytes.indexOf(surrogateLeadByte, at);
      this.#nextSurrogateLead = found === -1 ? rejected : found;
    }
    const mayChange =
      this.#nextSurrogateLead < at + length || (length > 0 && this.#bytes[at] === byteOrderMarkLeadByte);
    return mayChange ? rejected : at + length;
  }
}

const isStringToken = (token: number): boolean =>
  (token >= 0xa0 && token < 0xc0) || (token >= 0xd9 && token <= 0xdb);
