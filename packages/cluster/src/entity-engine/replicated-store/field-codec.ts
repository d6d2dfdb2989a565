// Writes and reads a sequence of binary fields. A number is a big-endian double, which holds every safe integer.
// Bytes, UTF-8 strings and lists start with their length as a 32-bit big-endian integer.

import { storageCorrupt } from '@actor/core/plugin';

export class FieldWriter {
  #buffer: Buffer;
  #length = 0;

  /** @param capacity - The initial size of the buffer, which grows as needed. */
  constructor(capacity = 512) {
    this.#buffer = Buffer.allocUnsafe(capacity);
  }

  get length(): number {
    return this.#length;
  }

  /** A view of the bytes that have been written. */
  get writtenBytes(): Uint8Array {
    return this.#buffer.subarray(0, this.#length);
  }

  byte(value: number): this {
    this.#length = this.#reserve(1).writeUInt8(value, this.#length);
    return this;
  }

  number(value: number): this {
    this.#length = this.#reserve(8).writeDoubleBE(value, this.#length);
    return this;
  }

  /** Writes one field, which consists of `value` and then `rest`. */
  bytes(value: Uint8Array, rest?: Uint8Array): this {
    const length = value.length + (rest?.length ?? 0);
    this.#uint32(length);
    this.#reserve(length).set(value, this.#length);
    if (rest !== undefined) this.#buffer.set(rest, this.#length + value.length);
    this.#length += length;
    return this;
  }

  string(value: string): this {
    const length = Buffer.byteLength(value);
    this.#uint32(length);
    this.#length += this.#reserve(length).write(value, this.#length);
    return this;
  }

  list<T>(values: readonly T[], write: (writer: this, value: T) => void): this {
    this.#uint32(values.length);
    for (const value of values) write(this, value);
    return this;
  }

  /** Writes the fields of `write`, preceded by their total length in bytes. */
  writeLengthPrefixed(write: () => void): void {
    this.#uint32(0);
    const start = this.#length;
    write();
    this.#buffer.writeUInt32BE(this.#length - start, start - 4);
  }

  #uint32(value: number): void {
    this.#length = this.#reserve(4).writeUInt32BE(value, this.#length);
  }

  #reserve(length: number): Buffer {
    if (this.#length + length <= this.#buffer.length) return this.#buffer;
    const larger = Buffer.allocUnsafe(Math.max(2 * this.#buffer.length, this.#length + length + 256));
    larger.set(this.writtenBytes);
    return (this.#buffer = larger);
  }
}

/** Reads what a {@link FieldWriter} wrote. Each method throws ACTOR_STORAGE_CORRUPT if the bytes end too early. */
export class FieldReader {
  readonly #buffer: Buffer;
  #offset = 0;

  constructor({ buffer, byteOffset, length }: Uint8Array) {
    this.#buffer = Buffer.from(buffer, byteOffset, length);
  }

  byte(): number {
    return this.#buffer.readUInt8(this.#advance(1));
  }

  number(): number {
    return this.#buffer.readDoubleBE(this.#advance(8));
  }

  /** Returns a view of the next bytes field. */
  bytes(): Uint8Array {
    return this.#buffer.subarray(this.#advance(this.#uint32()), this.#offset);
  }

  string(): string {
    return this.#buffer.toString('utf8', this.#advance(this.#uint32()), this.#offset);
  }

  list<T>(read: (reader: this) => T): readonly T[] {
    const values: T[] = [];
    for (let left = this.#uint32(); left > 0; left -= 1) values.push(read(this));
    return values;
  }

  #uint32(): number {
    return this.#buffer.readUInt32BE(this.#advance(4));
  }

  /** Skips a field and returns the offset at which it starts. */
  #advance(length: number): number {
    if (this.#offset + length > this.#buffer.length)
      throw storageCorrupt('a replicated record is incomplete');
    this.#offset += length;
    return this.#offset - length;
  }
}
