// Builds objects with a fixed list of keys from decoded values. Every key becomes an own property, as with
// `JSON.parse`, so no key can change a prototype.

import type { ObjectKeys } from './msgpack-format.ts';

interface ValueSource {
  value(depth: number): unknown;
}

type ObjectBuilder = (source: ValueSource, depth: number) => object;

/**
 * The number of objects that are built with a loop before a specialized function is generated for their keys.
 * The generated function is several times faster, but generating it pays off only for frequent key lists.
 */
const usesBeforeCompiling = 32;
const compiledBuilderKeysMax = 128;

export class RecordBuilder {
  readonly keys: ObjectKeys;
  #useCount = 0;
  #compiledBuilder: ObjectBuilder | undefined;

  constructor(keys: ObjectKeys) {
    this.keys = keys;
  }

  /** Reads one value for each key from `source`. */
  build(source: ValueSource, depth: number): object {
    if (this.#compiledBuilder !== undefined) return this.#compiledBuilder(source, depth);
    if (++this.#useCount === usesBeforeCompiling) this.#compiledBuilder = compileObjectBuilder(this.keys);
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

/**
 * Generates a function that builds an object with these keys from an object literal. Returns undefined if
 * that isn't possible.
 *
 * The keys come from a peer, so they are embedded only as JSON string literals. The key `__proto__` is
 * excluded, because in an object literal it would set the prototype.
 */
function compileObjectBuilder(keys: ObjectKeys): ObjectBuilder | undefined {
  if (keys.length > compiledBuilderKeysMax || keys.includes('__proto__')) return undefined;
  const fields = keys.map((key) => `${JSON.stringify(key)}: source.value(depth)`);
  try {
    // oxlint-disable-next-line typescript/no-implied-eval -- the code is an object literal with quoted keys
    return new Function('source', 'depth', `return { ${fields.join(', ')} };`) as ObjectBuilder;
  } catch {
    // The process runs with --disallow-code-generation-from-strings.
    return undefined;
  }
}
