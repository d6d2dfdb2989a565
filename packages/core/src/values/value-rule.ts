// Decides whether a value may cross a boundary, and what arrives. Every message, reply and stored value passes this rule,
// so an encoder only chooses how to write the result. docs/reference/payloads.md states the rule as a table.
//
// `convertObject` is the rule for one object, and `convertValue` applies it to a whole value. An encoder that has to
// walk the value itself calls the first, and the second only to name the part that was rejected.

import { messageOf } from '../thrown.ts';
import { hasToJson, type ObjectKind, objectKind, prototypesOf, typeTag, usesToJson } from './object-kind.ts';

type Fields = Record<string, unknown>;

/** @experimental */
export interface ValueLimits {
  /** The number of objects, arrays, maps, sets and errors that may enclose a part. */
  readonly depthMax: number;
  /** The number of parts. An object that appears in several places counts in each, and so does a hole of an array. */
  readonly elementsMax: number;
  /**
   * The total length of the strings, keys and bytes, counted in the same way.
   * @defaultValue {@link valueMaxBytes}
   */
  readonly bytesMax?: number | undefined;
}

/**
 * The most that any store accepts. Each route has a lower limit of its own, which it checks after encoding.
 * @experimental
 */
export const valueMaxBytes = 268_435_456;

/** @experimental */
export const valueLimits: ValueLimits = { depthMax: 64, elementsMax: 1_000_000 };

/**
 * The types that JSON lacks. A `number` is -0 or not finite. A format gets a `map` as an array of converted pairs, a `set`
 * as an array of converted members, and an `error` as the result of its `convertError`.
 * @experimental
 */
export type SpecialKind =
  | Exclude<ObjectKind, 'plain' | 'array' | 'other'>
  | 'undefined'
  | 'number'
  | 'bigint';

/**
 * How a route represents what arrives.
 * @experimental
 */
export interface ValueFormat {
  /** Returns the representation of a value. It throws if the destination has no such type. */
  readonly encode: (value: unknown, kind: SpecialKind) => unknown;
  /** The `convertError` of error-parts.ts, if the destination has errors. A browser's client doesn't load that code. */
  readonly convertError?: ((error: Error, walk: ValueWalk, depth: number) => unknown) | undefined;
  /** Wraps an object that a reader could mistake for a tag, because its only defined field starts with `$`. */
  readonly escape?: ((fields: object) => unknown) | undefined;
  /** Returns true for an object or a function that is passed on as it is, because it doesn't leave the process here. */
  readonly passes?: ((value: object) => boolean) | undefined;
  /** If true, the result has the original of each object and array in which nothing was converted. */
  readonly sharesUnchanged?: boolean | undefined;
  readonly omitsUndefinedFields?: boolean | undefined;
}

/**
 * The error for a value that can't cross a boundary. The route reports it as ACTOR_NOT_SERIALIZABLE.
 * @experimental
 */
export class ValueRejection extends TypeError {
  /** The path of the rejected part, relative to the value, such as `.lines[0]`. */
  readonly path: string;
  readonly why: string;
  /** True if the part is a class instance. */
  readonly isInstance: boolean;

  constructor(
    why: string,
    path = '',
    options?: ErrorOptions & { readonly isInstance?: boolean | undefined },
  ) {
    super(path === '' ? why : `at ${path.replace(/^\./, '')}, ${why}`, options);
    this.path = path;
    this.why = why;
    this.isInstance = options?.isInstance === true;
  }
}

const viewTagPattern =
  /^(?:DataView|(?:(?:Int|Uint)(?:8|16|32)|Uint8Clamped|Float(?:32|64)|Big(?:Int|Uint)64)Array)$/;

const isPlainArray = (value: object, kind: ObjectKind): value is unknown[] =>
  kind === 'array' && Object.getPrototypeOf(value) === Array.prototype;

/**
 * Returns what arrives in place of an object: the object itself, the result of its `toJSON`, or a plain object with its
 * fields. The parts of the result still have to be converted.
 * @throws {@link ValueRejection} if the object may hold data that would not arrive.
 * @experimental
 */
export function convertObject(value: object, kind: ObjectKind): unknown {
  if (kind === 'plain' || kind === 'ref' || isPlainArray(value, kind)) return value;
  if (kind === 'view') {
    if (value instanceof Uint8Array || viewTagPattern.test(typeTag(value))) return value;
    throw new ValueRejection(`it is a ${typeTag(value)}, which is not supported`);
  }
  if (usesToJson(value, kind)) {
    const json = value.toJSON('');
    if (json !== value) return json;
  }
  if (kind === 'error') return value;
  const classes = prototypesOf(value);
  // A built-in type has an encoding of its own, so only what a subclass adds to it could be lost.
  if (kind !== 'other') classes.pop();
  if (classes.length > 0 && !holdsOnlyFields(value, kind, classes)) throw instanceRejection(value);
  return kind === 'other' ? { ...value } : value;
}

/**
 * Returns true if the instance has nothing but what its kind carries. JavaScript can't list private fields, but only a
 * method or an accessor can show them, so an instance without either loses nothing.
 */
function holdsOnlyFields(instance: object, kind: ObjectKind, classes: readonly object[]): boolean {
  if (classes.some((prototype) => Reflect.ownKeys(prototype).some((key) => key !== 'constructor')))
    return false;
  const keys = Object.keys(instance);
  if (kind === 'other') return Reflect.ownKeys(instance).length === keys.length;
  // `Object.keys` lists the indexes of an array before its other fields.
  return keys.length === 0 || (kind === 'array' && /^\d+$/.test(keys.at(-1) as string));
}

function instanceRejection(value: object): ValueRejection {
  if (typeof (value as Fields)['then'] === 'function')
    return new ValueRejection('it is a promise; await it first');
  const name = (value as { constructor?: { name?: string } }).constructor?.name || typeTag(value);
  return new ValueRejection(
    `it is an instance of ${name}, whose methods and hidden data would be lost; use plain data, or give the class a toJSON()`,
    '',
    { isInstance: true },
  );
}

/**
 * Returns what arrives in place of a value, as the format represents it. The work is bounded by the limits, whatever
 * the value's structure.
 * @throws {@link ValueRejection}
 * @experimental
 */
export function convertValue(
  value: unknown,
  format: ValueFormat,
  limits: ValueLimits = valueLimits,
): unknown {
  return new ValueWalk(format, limits).run(value);
}

/** The placeholder in a path for a map's key or a set's member, which has no key of its own. */
export const keySlot: unique symbol = Symbol('key');

/** Returns the part of a path that leads from a container to its slot with this key. */
export function describeStep(kind: string, key: unknown): string {
  if (kind === 'array') return `[${String(key)}]`;
  if (kind === 'set') return '.values()';
  if (kind !== 'map') return `.${String(key)}`;
  return key === keySlot ? '.keys()' : `.get(${typeof key === 'string' ? JSON.stringify(key) : typeof key})`;
}

/** Returns true for an instance that arrives as a plain object with the same fields. */
export const isDataInstance = (value: object): boolean =>
  objectKind(value) === 'other' && !hasToJson(value) && holdsOnlyFields(value, 'other', prototypesOf(value));

/** Sets an own property, even if its key is `__proto__`. */
export function setField(fields: object, key: PropertyKey, value: unknown): void {
  if (key !== '__proto__') (fields as Record<PropertyKey, unknown>)[key] = value;
  else Object.defineProperty(fields, key, { value, writable: true, enumerable: true, configurable: true });
}

/**
 * One run of {@link convertValue}. Use it directly to learn how large the value is.
 * @experimental
 */
export class ValueWalk {
  /** The number of values that have been counted. */
  count = 1;
  /** The total length of the strings, keys and bytes. */
  size = 0;
  /** The errors that are being converted. */
  enclosingErrors: Set<Error> | undefined;
  readonly #format: ValueFormat;
  readonly #limits: ValueLimits;
  readonly #bytesMax: number;
  /** The path to a rejected part, from the inside out. It is collected while the error unwinds, so it costs nothing before. */
  #steps: [container: object, step: string][] | undefined;

  constructor(format: ValueFormat, limits: ValueLimits) {
    this.#format = format;
    this.#limits = limits;
    this.#bytesMax = limits.bytesMax ?? valueMaxBytes;
  }

  run(value: unknown): unknown {
    try {
      return this.#convert(value, 0);
    } catch (cause) {
      const steps = this.#steps?.reverse() ?? [];
      // A cycle shows as too great a depth or count.
      const cycleAt = steps.findIndex(([one], at) => steps.findIndex(([other]) => other === one) < at);
      const path = (cycleAt < 0 ? steps : steps.slice(0, cycleAt)).map(([, step]) => step).join('');
      if (cycleAt >= 0) throw new ValueRejection('it contains itself', path);
      if (cause instanceof ValueRejection) throw new ValueRejection(cause.why, path, cause);
      throw new ValueRejection(`reading it failed: ${messageOf(cause)}`, path, { cause });
    }
  }

  /** Converts a part of an error. Returns undefined if the part is rejected, unless the whole has exceeded a limit. */
  convertOrOmit(part: unknown, depth: number): unknown {
    this.#count(1, depth);
    try {
      return this.#convert(part, depth + 1);
    } catch (rejection) {
      if (this.count > this.#limits.elementsMax || this.size > this.#bytesMax) throw rejection;
      return (this.#steps = undefined);
    }
  }

  #convert(value: unknown, depth: number): unknown {
    if (typeof value === 'string') {
      this.#addSize(value.length);
      return value;
    }
    if (typeof value === 'number')
      return Number.isFinite(value) && !Object.is(value, -0) ? value : this.#format.encode(value, 'number');
    if (typeof value === 'object') return value === null ? null : this.#convertObject(value, depth);
    if (typeof value === 'boolean') return value;
    if (value === undefined) return this.#format.encode(value, 'undefined');
    if (typeof value === 'bigint') return this.#format.encode(value, 'bigint');
    if (typeof value === 'function' && this.#format.passes?.(value) === true) return value;
    throw new ValueRejection(`it is a ${typeof value}`);
  }

  #convertObject(value: object, depth: number, original = value): unknown {
    const kind = objectKind(value);
    if (kind === 'plain') return this.#convertFields(value as Fields, depth, original);
    if (isPlainArray(value, kind)) return this.#convertItems(value, depth, original);
    if (this.#format.passes?.(value) === true) return value;
    const converted = convertObject(value, kind);
    if (converted !== value)
      return typeof converted === 'object' && converted !== null
        ? this.#convertObject(converted, depth, original)
        : this.#convert(converted, depth);
    if (kind === 'array') return this.#convertItems(value as unknown[], depth, original);
    if (kind === 'map' || kind === 'set')
      return this.#format.encode(this.#convertEntries(value as Set<unknown>, kind, depth), kind);
    if (kind === 'view' || kind === 'array-buffer') this.#addSize((value as ArrayBuffer).byteLength);
    return this.#format.encode(
      (kind === 'error' && this.#format.convertError?.(value as Error, this, depth)) || value,
      kind as SpecialKind,
    );
  }

  #addSize(length: number): void {
    if ((this.size += length) > this.#bytesMax)
      throw new ValueRejection(`the whole has more than ${this.#bytesMax} bytes`);
  }

  #count(parts: number, depth: number): void {
    const { depthMax, elementsMax } = this.#limits;
    if (parts > 0 && depth >= depthMax) throw new ValueRejection(`it nests deeper than ${depthMax}`);
    if ((this.count += parts) > elementsMax)
      throw new ValueRejection(`the whole has more than ${elementsMax} values`);
  }

  #convertFields(fields: Fields, depth: number, original: object): unknown {
    const { sharesUnchanged, omitsUndefinedFields, escape } = this.#format;
    // `JSON.stringify` would call a `toJSON` that is not enumerable.
    let copy = sharesUnchanged === true ? (hasToJson(fields) ? { ...fields } : undefined) : {};
    let key: string | undefined;
    let count = 0;
    let definedCount = 0;
    let definedKey = '';
    try {
      // V8 reads the fields several times faster in this form of loop than with `Object.keys` or `Object.hasOwn`.
      for (const one in fields) {
        if (!Object.prototype.hasOwnProperty.call(fields, one)) continue;
        this.#count(1, depth);
        key = one;
        const before = fields[one];
        if (before === undefined && omitsUndefinedFields === true) continue;
        this.size += one.length;
        count += 1;
        if (before !== undefined) definedCount += 1;
        if (before !== undefined || count === 1) definedKey = one;
        const after = this.#convert(before, depth + 1);
        if (copy === undefined && after !== before) copy = { ...fields };
        if (copy !== undefined) setField(copy, one, after);
        key = undefined;
      }
    } catch (error) {
      if (key !== undefined) (this.#steps ??= []).push([original, describeStep('plain', key)]);
      throw error;
    }
    const looksLikeTag = escape !== undefined && (count === 1 || definedCount === 1) && definedKey[0] === '$';
    return looksLikeTag ? escape(copy ?? fields) : (copy ?? fields);
  }

  #convertItems(items: readonly unknown[], depth: number, original: object): unknown {
    const { length } = items;
    this.#count(length, depth);
    let copy: unknown[] | undefined =
      this.#format.sharesUnchanged === true && !hasToJson(items) ? undefined : [];
    let at = 0;
    try {
      for (; at < length; at += 1) {
        const before = items[at];
        const after = this.#convert(before, depth + 1);
        if (after !== before) copy ??= Array.from({ length: at }, (_, earlier) => items[earlier]);
        copy?.push(after);
      }
    } catch (error) {
      (this.#steps ??= []).push([original, describeStep('array', at)]);
      throw error;
    }
    return copy ?? items;
  }

  #convertEntries(collection: ReadonlySet<unknown>, kind: 'map' | 'set', depth: number): unknown[] {
    const entries: unknown[] = [];
    const convertSlot = (slot: unknown, part: unknown): unknown => {
      // A getter may add entries meanwhile, so they are counted one by one.
      this.#count(1, depth);
      try {
        return this.#convert(part, depth + 1);
      } catch (error) {
        (this.#steps ??= []).push([collection, describeStep(kind, slot)]);
        throw error;
      }
    };
    for (const [key, part] of collection.entries())
      entries.push(
        kind === 'set' ? convertSlot(key, key) : [convertSlot(keySlot, key), convertSlot(key, part)],
      );
    return entries;
  }
}
