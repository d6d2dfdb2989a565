// Builds the objects of one shape from decoded values. Every key becomes an own property, as with `JSON.parse`, so no key can change
// a prototype.

import type { Keys } from './msgpack-format.ts';

interface ValueSource {
  value(depth: number): unknown;
}

type Build = (source: ValueSource, depth: number) => object;

/** An object literal is several times faster than a loop over keys, but compiling one pays off only for a frequent shape. */
const compileAfterUses = 32;
const compiledMaxKeys = 128;

export class RecordBuilder {
  readonly keys: Keys;
  #uses = 0;
  #compiled: Build | undefined;

  constructor(keys: Keys) {
    this.keys = keys;
  }

  /** Reads one value for each key from `source`. */
  build(source: ValueSource, depth: number): object {
    if (this.#compiled !== undefined) return this.#compiled(source, depth);
    if (++this.#uses === compileAfterUses) this.#compiled = compile(this.keys);
    const record: Record<string, unknown> = {};
    for (const key of this.keys) {
      const value = source.value(depth);
      if (key !== '__proto__') record[key] = value;
      else
        Object.defineProperty(record, key, { value, enumerable: true, writable: true, configurable: true });
    }
    return record;
  }
}

/** The keys come from a peer, so they enter the code only as JSON string literals. In a literal, `__proto__` would set the prototype. */
function compile(keys: Keys): Build | undefined {
  if (keys.length > compiledMaxKeys || keys.includes('__proto__')) return undefined;
  const fields = keys.map((key) => `${JSON.stringify(key)}: source.value(depth)`);
  try {
    // oxlint-disable-next-line typescript/no-implied-eval -- the code is an object literal with quoted keys
    return new Function('source', 'depth', `return { ${fields.join(', ')} };`) as Build;
  } catch {
    // The process runs with --disallow-code-generation-from-strings.
    return undefined;
  }
}
