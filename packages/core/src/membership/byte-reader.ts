// Reads what a `ByteWriter` wrote. The input comes from a peer, so lengths are checked before anything is
// allocated, and all malformed input throws ACTOR_BAD_FRAME.

import { ActorError } from '../errors.ts';

const utf8Decoder = /* @__PURE__ */ new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** Reads the fields of a membership message sequentially. */
export class ByteReader {
  readonly #bytes: Uint8Array;
  #offset = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  /** True if all bytes have been read. Check it before reading an optional last field. */
  get isDone(): boolean {
    return this.#offset >= this.#bytes.length;
  }

  byte(): number {
    const value = this.#bytes[this.#offset];
    if (value === undefined) throw bad('it is truncated');
    this.#offset += 1;
    return value;
  }

  whole(): number {
    let value = 0;
    for (let scale = 1; scale <= 2 ** 49; scale *= 0x80) {
      const group = this.byte();
      value += (group & 0x7f) * scale;
      if (group < 0x80) {
        if (value > Number.MAX_SAFE_INTEGER) break;
        return value;
      }
    }
    throw bad('a number is too large');
  }

  float(): number {
    const { buffer, byteOffset } = this.#take(8);
    return new DataView(buffer, byteOffset).getFloat64(0);
  }

  text(maxBytes: number): string {
    const bytes = this.bytes(maxBytes);
    try {
      return utf8Decoder.decode(bytes);
    } catch (error) {
      throw bad('a string is not valid UTF-8', error);
    }
  }

  /** Reads a length-prefixed byte field. The result is a view, not a copy. */
  bytes(maxBytes: number): Uint8Array {
    const length = this.whole();
    if (length > maxBytes) throw bad(`a field of ${length} bytes exceeds its limit of ${maxBytes}`);
    return this.#take(length);
  }

  list<T>(max: number, each: () => T): readonly T[] {
    const length = this.whole();
    if (length > max) throw bad(`a list of ${length} items exceeds its limit of ${max}`);
    const values: T[] = [];
    for (let index = 0; index < length; index += 1) values.push(each());
    return values;
  }

  #take(length: number): Uint8Array {
    if (this.#offset + length > this.#bytes.length) throw bad('it is truncated');
    const view = this.#bytes.subarray(this.#offset, this.#offset + length);
    this.#offset += length;
    return view;
  }
}

/** Creates the ACTOR_BAD_FRAME error for a malformed message. */
export function bad(why: string, cause?: unknown): ActorError {
  return new ActorError('ACTOR_BAD_FRAME', `Received a malformed message from a peer: ${why}.`, { cause });
}
