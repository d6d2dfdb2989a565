// Writes the fields of a message sequentially into a growing buffer.

const utf8Encoder = /* @__PURE__ */ new TextEncoder();

/** Writes the fields of a membership message sequentially. */
export class ByteWriter {
  #bytes = new Uint8Array(256);
  #length = 0;

  byte(value: number): this {
    this.#reserve(1);
    this.#bytes[this.#length] = value;
    this.#length += 1;
    return this;
  }

  /** Writes an integer from 0 to 2^53 − 1 as a varint, with the least significant seven bits first. */
  whole(value: number): this {
    let rest = value;
    while (rest >= 0x80) {
      this.byte((rest % 0x80) + 0x80);
      rest = Math.floor(rest / 0x80);
    }
    return this.byte(rest);
  }

  float(value: number): this {
    this.#reserve(8);
    new DataView(this.#bytes.buffer).setFloat64(this.#length, value);
    this.#length += 8;
    return this;
  }

  text(value: string): this {
    return this.#tryWriteAscii(value) ? this : this.bytes(utf8Encoder.encode(value));
  }

  /** Writes the length, followed by the bytes. */
  bytes(value: Uint8Array): this {
    this.whole(value.length);
    this.#reserve(value.length);
    this.#bytes.set(value, this.#length);
    this.#length += value.length;
    return this;
  }

  list<T>(values: readonly T[], each: (value: T) => void): this {
    this.whole(values.length);
    for (const value of values) each(value);
    return this;
  }

  finish(): Uint8Array {
    return this.#bytes.slice(0, this.#length);
  }

  /**
   * Writes a short ASCII string directly, or returns false for any other string. Most membership traffic
   * consists of node names, for which `TextEncoder` is slow.
   */
  #tryWriteAscii(value: string): boolean {
    const { length } = value;
    if (length >= 0x80) return false;
    this.#reserve(1 + length);
    const start = this.#length + 1;
    for (let at = 0; at < length; at += 1) {
      const code = value.charCodeAt(at);
      if (code >= 0x80) return false;
      this.#bytes[start + at] = code;
    }
    this.#bytes[this.#length] = length;
    this.#length = start + length;
    return true;
  }

  #reserve(more: number): void {
    if (this.#length + more <= this.#bytes.length) return;
    const grown = new Uint8Array(Math.max(this.#bytes.length * 2, this.#length + more));
    grown.set(this.#bytes);
    this.#bytes = grown;
  }
}
