// Copies plain data within a size budget: strings, numbers, booleans, null, dates, and arrays and objects of
// these. A field that contains anything else, or is too large, is omitted entirely.

const depthMax = 8;
/**
 * The number of bytes charged to the size budget for a number or a date, or for the type and length prefix of
 * a string, array or object. It is the most that they take when encoded.
 */
const valueOverheadBytes = 9;
const encoder = /* @__PURE__ */ new TextEncoder();

export class PlainDataCopier {
  #remainingBytes: number;

  constructor(maxBytes: number) {
    this.#remainingBytes = maxBytes;
  }

  /**
   * Copies the object's own enumerable properties, other than those in `except`. Returns undefined if there
   * are none.
   */
  copyFields(value: object, except: ReadonlySet<string>): Readonly<Record<string, unknown>> | undefined {
    const fields: [string, unknown][] = [];
    for (const key of Object.keys(value)) {
      if (except.has(key)) continue;
      const left = this.#remainingBytes;
      const copy = this.#copyString(key) === undefined ? undefined : this.#tryCopy(value, key);
      if (copy === undefined) this.#remainingBytes = left;
      else fields.push([key, copy]);
    }
    return fields.length === 0 ? undefined : Object.fromEntries(fields);
  }

  /** Copies one property, or returns undefined if its getter throws. */
  #tryCopy(value: object, key: string): unknown {
    try {
      return this.#copy(Reflect.get(value, key), 0);
    } catch {
      return undefined;
    }
  }

  /** Copies a value, or returns undefined if it is not plain data or exceeds the budget. */
  #copy(value: unknown, depth: number): unknown {
    if (typeof value === 'string') return this.#copyString(value);
    if (!this.#reserve(valueOverheadBytes)) return undefined;
    if (value === null || typeof value === 'number' || typeof value === 'boolean') return value;
    if (typeof value !== 'object' || depth >= depthMax) return undefined;
    if (Array.isArray(value)) return this.#copyArray(value, depth);
    if (Object.prototype.toString.call(value) === '[object Date]') return value;
    return isPlainObject(value) ? this.#copyObject(value, depth) : undefined;
  }

  #copyArray(values: readonly unknown[], depth: number): unknown {
    const copies: unknown[] = [];
    for (const value of values) {
      const copy = this.#copy(value ?? null, depth + 1);
      if (copy === undefined) return undefined;
      copies.push(copy);
    }
    return copies;
  }

  #copyObject(value: object, depth: number): unknown {
    const copies: [string, unknown][] = [];
    for (const [key, part] of Object.entries(value)) {
      if (part === undefined) continue;
      const copy = this.#copyString(key) === undefined ? undefined : this.#copy(part, depth + 1);
      if (copy === undefined) return undefined;
      copies.push([key, copy]);
    }
    return Object.fromEntries(copies);
  }

  #copyString(text: string): string | undefined {
    // Each character takes at least one byte, so a long string can be rejected without encoding it.
    if (text.length > this.#remainingBytes) return undefined;
    return this.#reserve(valueOverheadBytes + encoder.encode(text).length) ? text : undefined;
  }

  #reserve(bytes: number): boolean {
    if (bytes > this.#remainingBytes) return false;
    this.#remainingBytes -= bytes;
    return true;
  }
}

/** Returns true for an object without a class, including one from another realm. */
function isPlainObject(value: object): boolean {
  const proto: unknown = Object.getPrototypeOf(value);
  return proto === null || Object.getPrototypeOf(proto) === null;
}
