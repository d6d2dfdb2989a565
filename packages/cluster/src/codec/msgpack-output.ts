// A growable buffer with methods that write MessagePack's scalar values and headers.

import { Buffer } from 'node:buffer';
import { bigintMaxBytes, extension, firstShapeToken } from './msgpack-format.ts';
import { writeString } from './msgpack-strings.ts';

/**
 * The longest ASCII string that is written by a JavaScript loop. For longer strings, `Buffer.write` is
 * faster.
 */
const shortStringMaxCharacters = 64;

export class MsgpackOutput {
  bytes: Buffer;
  length = 0;
  readonly #maxBytes: number;

  constructor(bytes: Buffer, maxBytes: number) {
    this.#maxBytes = maxBytes;
    this.bytes = bytes;
  }

  writeByte(value: number): void {
    this.#reserve(1);
    this.bytes[this.length++] = value;
  }

  /** Writes an extension that has one byte of data. */
  writeOneByteExtension(type: number, data = 0): void {
    this.#writeTokenAndInteger(0xd4, 2, (type << 8) | data);
  }

  writeArrayHeader(count: number): void {
    if (count < 0x10) this.writeByte(0x90 | count);
    else if (count < 0x10000) this.#writeTokenAndInteger(0xdc, 2, count);
    else this.#writeTokenAndInteger(0xdd, 4, count);
  }

  writeMapHeader(count: number): void {
    if (count < 0x10) this.writeByte(0x80 | count);
    else if (count < 0x10000) this.#writeTokenAndInteger(0xde, 2, count);
    else this.#writeTokenAndInteger(0xdf, 4, count);
  }

  writeNumber(value: number): void {
    if (value >>> 0 === value && !Object.is(value, -0)) {
      if (value < firstShapeToken) this.writeByte(value);
      else this.#writeSizedInteger(0xcc, value);
    } else if (value < 0 && (value | 0) === value) {
      if (value >= -0x20) this.writeByte(value & 0xff);
      else if (value >= -0x80) this.#writeTokenAndInteger(0xd0, 1, value);
      else if (value >= -0x8000) this.#writeTokenAndInteger(0xd1, 2, value);
      else this.#writeTokenAndInteger(0xd2, 4, value);
    } else {
      this.#reserve(9);
      this.bytes[this.length] = 0xcb;
      this.length = this.bytes.writeDoubleBE(value, this.length + 1);
    }
  }

  writeBigint(value: bigint): void {
    const isSigned = BigInt.asIntN(64, value) === value;
    if (isSigned || BigInt.asUintN(64, value) === value) {
      this.#reserve(9);
      this.bytes[this.length] = isSigned ? 0xd3 : 0xcf;
      this.length = this.bytes.writeBigUInt64BE(BigInt.asUintN(64, value), this.length + 1);
      return;
    }
    // The value is written in two's complement, so it needs an extra sign bit.
    const length = ((value < 0n ? ~value : value).toString(2).length >> 3) + 1;
    if (length > bigintMaxBytes) throw new RangeError(`a bigint has more than ${bigintMaxBytes} bytes`);
    const hex = BigInt.asUintN(8 * length, value).toString(16);
    this.#writeExtensionHeader(extension.bigint, length);
    this.writeBytes(Buffer.from(hex.padStart(2 * length, '0'), 'hex'));
  }

  writeString(value: string): void {
    this.#reserve(5 + 3 * value.length);
    const { bytes } = this;
    // Reserve a string header for one byte per character. If the UTF-8 encoding needs a longer header, the
    // content is moved afterwards.
    const start = this.length + stringHeaderBytes(value.length);
    const end = writeAscii(bytes, start, value) || writeString(bytes, start, value);
    const length = end - start;
    const finalStart = this.length + stringHeaderBytes(length);
    if (finalStart !== start) bytes.copyWithin(finalStart, start, end);
    if (length < 0x20) bytes[this.length] = 0xa0 | length;
    else this.#writeSizedInteger(0xd9, length);
    this.length = finalStart + length;
  }

  writeBinary(value: Uint8Array): void {
    this.#writeSizedInteger(0xc4, value.length);
    this.writeBytes(value);
  }

  writeTypedArray(code: number, content: Uint8Array): void {
    this.#writeExtensionHeader(extension.view, content.length + 1);
    this.writeByte(code);
    this.writeBytes(content);
  }

  /** Writes the shortest of the three timestamp formats. An invalid date is an extension of one byte. */
  writeTimestamp(timeMs: number): void {
    if (Number.isNaN(timeMs)) return this.writeOneByteExtension(extension.timestamp, 0xff);
    const seconds = Math.floor(timeMs / 1_000);
    const nanoseconds = (timeMs - seconds * 1_000) * 1_000_000;
    const high = Math.floor(seconds / 2 ** 32);
    if (high === 0 && nanoseconds === 0) this.#writeTokenAndInteger(0xd6, 1, extension.timestamp);
    else if (high >= 0 && high < 4) {
      this.#writeTokenAndInteger(0xd7, 1, extension.timestamp);
      this.#writeInteger(4, nanoseconds * 4 + high);
    } else {
      this.#writeExtensionHeader(extension.timestamp, 12);
      this.#writeInteger(4, nanoseconds);
      this.#writeInteger(4, high);
    }
    this.#writeInteger(4, seconds);
  }

  #writeExtensionHeader(type: number, length: number): void {
    this.#writeSizedInteger(0xc7, length);
    this.writeByte(type);
  }

  /**
   * Writes a type byte followed by `value` in one, two or four bytes, whichever is the shortest that fits.
   * The type byte is `firstToken` plus 0, 1 or 2 accordingly.
   */
  #writeSizedInteger(firstToken: number, value: number): void {
    if (value < 0x100) this.#writeTokenAndInteger(firstToken, 1, value);
    else if (value < 0x10000) this.#writeTokenAndInteger(firstToken + 1, 2, value);
    else this.#writeTokenAndInteger(firstToken + 2, 4, value);
  }

  #writeTokenAndInteger(token: number, size: 1 | 2 | 4, value: number): void {
    this.writeByte(token);
    this.#writeInteger(size, value);
  }

  #writeInteger(size: 1 | 2 | 4, value: number): void {
    this.#reserve(size);
    for (let shift = 8 * size - 8; shift >= 0; shift -= 8) this.bytes[this.length++] = value >>> shift;
  }

  writeBytes(content: Uint8Array): void {
    this.#reserve(content.length);
    this.bytes.set(content, this.length);
    this.length += content.length;
  }

  #reserve(more: number): void {
    if (this.length + more > this.bytes.length) this.#grow(more);
  }

  #grow(more: number): void {
    if (this.length > this.#maxBytes) throw new RangeError(`the whole has more than ${this.#maxBytes} bytes`);
    const grown = Buffer.allocUnsafeSlow(Math.max(2 * this.bytes.length, this.length + more + 1_024));
    this.bytes.copy(grown, 0, 0, this.length);
    this.bytes = grown;
  }
}

const stringHeaderBytes = (length: number): number =>
  length < 0x20 ? 1 : length < 0x100 ? 2 : length < 0x10000 ? 3 : 5;

/** Writes a short ASCII string and returns its end offset. Returns 0 if the string is long or not ASCII. */
function writeAscii(target: Buffer, start: number, value: string): number {
  if (value.length > shortStringMaxCharacters) return 0;
  for (let i = 0; i < value.length; i += 1) {
    const code = value.charCodeAt(i);
    if (code >= 0x80) return 0;
    target[start + i] = code;
  }
  return start + value.length;
}
