// Reads one value from MessagePack. The bytes are untrusted: every length is checked against the remaining bytes and the limits before
// anything is allocated, and a payload can't redefine a shared shape or choose a constructor.

/* oxlint-disable no-restricted-globals -- dates are values here, and no clock is read */

import { Buffer } from 'node:buffer';
import type { ActorRef } from '@actor/core';
import { decodeError } from './error-payload.ts';
import {
  arrayBufferCode,
  bigintMaxBytes,
  dataViewCode,
  extension,
  firstShapeToken,
  type PayloadLimits,
  sharedShapesMax,
  typedArrays,
  uint8ArrayCode,
} from './msgpack-format.ts';
import { readString } from './msgpack-strings.ts';
import { RecordBuilder } from './record-builder.ts';
import { badFrameError } from './wire.ts';

export interface DecoderOptions {
  readonly limits: PayloadLimits;
  readonly ref: (
    address: string,
    options: { uid?: number | undefined; protocol?: string | undefined },
  ) => ActorRef;
}

export class MsgpackReader {
  readonly #options: DecoderOptions;
  readonly #sharedObjectBuilders: readonly RecordBuilder[];
  #payloadLocalObjectBuilders: RecordBuilder[] | undefined;
  readonly #bytes: Buffer;
  #offset = 0;
  #end = 0;
  #remainingValueCount: number;

  constructor(bytes: Buffer, sharedShapes: readonly RecordBuilder[], options: DecoderOptions) {
    this.#bytes = bytes;
    this.#sharedObjectBuilders = sharedShapes;
    this.#options = options;
    this.#remainingValueCount = options.limits.elementsMax - 1;
  }

  /**
   * Decodes the value between `start` and `end`, and throws if any bytes are left over. The result shares no
   * memory with the input.
   */
  read(start: number, end: number): unknown {
    this.#offset = start;
    this.#end = Math.min(end, this.#bytes.length);
    const value = this.value(0);
    if (this.#offset !== end) throw badFrameError('a payload has bytes after its value');
    return value;
  }

  value(depth: number): unknown {
    const token = this.#readByte();
    if (token < firstShapeToken) return token;
    if (token < 0x80) return this.#readRecord(token - firstShapeToken, depth);
    if (token < 0x90) return this.#readMap(token - 0x80, depth);
    if (token < 0xa0) return this.#readArray(token - 0x90, depth);
    if (token < 0xc0) return this.#readString(token - 0xa0);
    if (token >= 0xe0) return token - 0x100;
    return token >= 0xca && token <= 0xd3 ? this.#readNumber(token) : this.#readOtherType(token, depth);
  }

  #readNumber(token: number): number | bigint {
    switch (token) {
      case 0xca:
        return this.#bytes.readFloatBE(this.#skip(4));
      case 0xcb:
        return this.#bytes.readDoubleBE(this.#skip(8));
      case 0xcf:
        return this.#bytes.readBigUInt64BE(this.#skip(8));
      case 0xd0:
        return (this.#readByte() << 24) >> 24;
      case 0xd1:
        return (this.#readUnsigned(1) << 16) >> 16;
      case 0xd2:
        return this.#readUnsigned(2) | 0;
      case 0xd3:
        return this.#bytes.readBigInt64BE(this.#skip(8));
      default:
        return this.#readUnsigned(token - 0xcc);
    }
  }

  #readOtherType(token: number, depth: number): unknown {
    if (token === 0xc0) return null;
    if (token === 0xc1) throw badFrameError('a payload has an unknown token');
    if (token <= 0xc3) return token === 0xc3;
    if (token <= 0xc6) return this.#copyBytes(this.#readUnsigned(token - 0xc4));
    if (token <= 0xc9) return this.#readExtension(this.#readUnsigned(token - 0xc7));
    if (token === 0xd4) return this.#readOneByteExtension(depth);
    if (token <= 0xd8) return this.#readExtension(1 << (token - 0xd4));
    if (token <= 0xdb) return this.#readString(this.#readUnsigned(token - 0xd9));
    if (token <= 0xdd) return this.#readArray(this.#readUnsigned(token - 0xdb), depth);
    return this.#readMap(this.#readUnsigned(token - 0xdd), depth);
  }

  #readString(length: number): string {
    const start = this.#skip(length);
    return readString(this.#bytes, start, start + length);
  }

  #readArray(count: number, depth: number): unknown[] {
    this.#checkContainerLimits(count, depth);
    const items = new Array<unknown>(count);
    for (let at = 0; at < count; at += 1) items[at] = this.value(depth + 1);
    return items;
  }

  #readMap(count: number, depth: number): Map<unknown, unknown> {
    this.#checkContainerLimits(2 * count, depth);
    const map = new Map<unknown, unknown>();
    for (let at = 0; at < count; at += 1) map.set(this.value(depth + 1), this.value(depth + 1));
    return map;
  }

  #readRecord(id: number, depth: number): object {
    const shape =
      id < sharedShapesMax
        ? this.#sharedObjectBuilders[id]
        : this.#payloadLocalObjectBuilders?.[id - sharedShapesMax];
    if (shape === undefined) throw badFrameError('a payload uses an unknown shape');
    this.#checkContainerLimits(shape.keys.length, depth);
    return shape.build(this, depth + 1);
  }

  /**
   * Reads a shape (a list of keys) that the payload defines inline, and then the first object with that
   * shape.
   */
  #readShapeDefinition(id: number, depth: number): object {
    if (id < sharedShapesMax || id >= 2 * sharedShapesMax) throw badFrameError('a payload redefines a shape');
    const token = this.#readByte();
    const isShort = token >= 0x90 && token < 0xa0;
    if (!isShort && token !== 0xdc && token !== 0xdd) throw badFrameError('a shape has no list of keys');
    const count = isShort ? token - 0x90 : this.#readUnsigned(token - 0xdb);
    this.#checkContainerLimits(count, 0);
    const keys: string[] = [];
    while (keys.length < count) keys.push(this.#readPropertyName());
    (this.#payloadLocalObjectBuilders ??= [])[id - sharedShapesMax] = new RecordBuilder(keys);
    return this.#readRecord(id, depth);
  }

  #readPropertyName(): string {
    const token = this.#readByte();
    if (token >= 0xa0 && token < 0xc0) return this.#readString(token - 0xa0);
    if (token >= 0xd9 && token <= 0xdb) return this.#readString(this.#readUnsigned(token - 0xd9));
    throw badFrameError('a key of a shape is not a string');
  }

  /** Reads an extension that has one byte of data. */
  #readOneByteExtension(depth: number): unknown {
    const type = this.#readByte();
    const data = this.#readByte();
    switch (type) {
      case extension.shape:
        return this.#readShapeDefinition(data - firstShapeToken, depth);
      case extension.undefined:
        return undefined;
      case extension.bigint:
        return BigInt.asIntN(8, BigInt(data));
      case extension.timestamp:
        return new Date(Number.NaN);
      case extension.set:
        return new Set(this.#readExtensionFields(depth));
      case extension.regexp:
        return new RegExp(...(this.#readExtensionFields(depth) as [string, string]));
      case extension.error:
        return decodeError(this.#readExtensionFields(depth));
      case extension.ref:
        return this.#createRef(this.#readExtensionFields(depth));
      default:
        throw badFrameError(`a payload has the unknown extension ${type}`);
    }
  }

  #readExtensionFields(depth: number): unknown[] {
    this.#checkContainerLimits(1, depth);
    const parts = this.value(depth + 1);
    if (!Array.isArray(parts)) throw badFrameError('an extension is not followed by an array');
    return parts;
  }

  #createRef([address, uid, protocol]: readonly unknown[]): ActorRef {
    if (typeof address !== 'string') throw badFrameError('a ref has no address');
    if (uid != null && typeof uid !== 'number') throw badFrameError('the uid of a ref is not a number');
    if (protocol != null && typeof protocol !== 'string')
      throw badFrameError('the protocol of a ref is not a string');
    return this.#options.ref(address, { uid: uid ?? undefined, protocol: protocol ?? undefined });
  }

  #readExtension(length: number): unknown {
    const type = this.#readByte();
    if (length === 0) throw badFrameError('an extension is empty');
    if (type === extension.view) return this.#readTypedArray(this.#readByte(), length - 1);
    if (type === extension.timestamp) return new Date(this.#readTimestampMs(length));
    if (type !== extension.bigint) throw badFrameError(`a payload has the unknown extension ${type}`);
    if (length > bigintMaxBytes) throw badFrameError('a bigint is too large');
    const start = this.#skip(length);
    return BigInt.asIntN(8 * length, BigInt(`0x${this.#bytes.toString('hex', start, start + length)}`));
  }

  #readTypedArray(code: number, length: number): ArrayBuffer | ArrayBufferView {
    const start = this.#skip(length);
    const bytes = new Uint8Array(this.#bytes.subarray(start, start + length));
    if (code === uint8ArrayCode) return bytes;
    if (code === arrayBufferCode) return bytes.buffer;
    const type = code === dataViewCode ? DataView : typedArrays[code];
    if (type === undefined) throw badFrameError(`a payload has the unknown typed array ${code}`);
    return new type(bytes.buffer);
  }

  #readTimestampMs(length: number): number {
    if (length === 4) return this.#readUnsigned(2) * 1_000;
    if (length !== 8 && length !== 12) throw badFrameError('a timestamp has an unknown length');
    const first = this.#readUnsigned(2);
    const nanoseconds = length === 8 ? first >>> 2 : first;
    const high = length === 8 ? first & 3 : this.#readUnsigned(2) | 0;
    return (high * 2 ** 32 + this.#readUnsigned(2)) * 1_000 + Math.floor(nanoseconds / 1_000_000);
  }

  /**
   * Copies the next `length` bytes into a Buffer with its own memory. A Buffer from Node's shared pool would
   * expose unrelated data through its `buffer` property.
   */
  #copyBytes(length: number): Buffer {
    const start = this.#skip(length);
    const copy = Buffer.allocUnsafeSlow(length);
    this.#bytes.copy(copy, 0, start, start + length);
    return copy;
  }

  /**
   * Checks that a container with `count` values at `depth` stays within the limits, and counts its values.
   */
  #checkContainerLimits(count: number, depth: number): void {
    const { depthMax, elementsMax } = this.#options.limits;
    // Each value takes at least one byte.
    if (count > this.#end - this.#offset) throw badFrameError('a payload is truncated');
    if (count > 0 && depth >= depthMax) throw badFrameError(`a payload nests deeper than ${depthMax}`);
    this.#remainingValueCount -= count;
    if (this.#remainingValueCount < 0) throw badFrameError(`a payload has more than ${elementsMax} values`);
  }

  /** Reads a big-endian integer of 2 ** `exponent` bytes. */
  #readUnsigned(exponent: number): number {
    let value = 0;
    for (let at = this.#skip(1 << exponent); at < this.#offset; at += 1)
      value = (value << 8) | (this.#bytes[at] as number);
    return value >>> 0;
  }

  #readByte(): number {
    return this.#bytes[this.#skip(1)] as number;
  }

  /** Advances by `length` bytes and returns the offset at which they start. */
  #skip(length: number): number {
    const start = this.#offset;
    if (length > this.#end - start) throw badFrameError('a payload is truncated');
    this.#offset = start + length;
    return start;
  }
}
