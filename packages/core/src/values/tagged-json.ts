// Encodes values as human-readable JSON. Plain data is written as is. Any other type becomes an object with a
// single tag key, such as `{ "$date": "2026-01-31T09:00:00.000Z" }`, so that every value is decoded with its
// original type.

/* oxlint-disable no-restricted-globals -- dates are values here, and no clock is read */

import { fromBase64, toBase64 } from './base64.ts';
import { causesMax, errorFrom, serializeErrorWithAllCauses } from './error-data.ts';
import { hidesContent } from './hidden-content.ts';
import { hasToJson, objectKind, typeTag, usesToJson } from './object-kind.ts';
// oxlint-disable-next-line no-restricted-imports -- the public `RefMaker` names this type
import type { ActorRef } from '../contract/ref.ts';
import { isError } from '../thrown.ts';

type TaggedValue = Readonly<Record<`$${string}`, unknown>>;
/**
 * The errors that enclose the value being written. They are tracked to detect an error that is its own cause.
 */
type EnclosingErrors = Error[];

/** The maximum nesting depth of a value, which is the same as for messages. */
const depthMax = 64;
const typedArrayTypes = [
  ...[Int8Array, Uint8ClampedArray, Int16Array, Uint16Array, Int32Array, Uint32Array],
  ...[Float32Array, Float64Array, BigInt64Array, BigUint64Array],
];
/**
 * `Buffer`, `ArrayBuffer` and `DataView` use the same `$bytes` tag as `Uint8Array`. The number of spaces
 * after the base64 string identifies the type. Base64 decoders skip spaces, so PostgreSQL can still
 * read the bytes.
 */
const base64SuffixByType = { Buffer: ' ', ArrayBuffer: '  ', DataView: '   ' } as const;
/**
 * Matches `{"$number":"-0"}`, a placeholder that the encoder writes because `JSON.stringify` turns -0 into 0.
 * The placeholder is replaced with `-0` in the output. It is left alone after `"$object":`, which wraps an
 * application object that merely looks like a tag.
 */
const negativeZeroTagPattern = /("\$object":)?\{"\$number":"-0"\}/g;

/**
 * Creates a ref from its serialized address, uid and protocol name.
 * @experimental
 */
export type RefMaker = (
  address: string,
  life: { readonly uid: number | undefined; readonly protocol: string | undefined },
) => ActorRef;

/**
 * A {@link Serializer} for tagged JSON, which also runs in browsers.
 * @experimental
 */
export class TaggedJson {
  readonly name = 'json';
  readonly #makeRef: RefMaker | undefined;
  readonly #encoder = new TextEncoder();
  readonly #decoder = new TextDecoder();

  /** @param ref - creates a ref from its address. Without it, decoding a ref throws. */
  constructor(ref?: RefMaker) {
    this.#makeRef = ref;
  }

  /**
   * Encodes a value as UTF-8 JSON.
   * @throws if the value contains something that can't be serialized, such as a function.
   */
  encode(value: unknown): Uint8Array {
    return this.#encoder.encode(toTaggedJson(value));
  }

  /**
   * Decodes a value.
   * @throws if the bytes are not valid tagged JSON.
   */
  decode(bytes: Uint8Array): unknown {
    return this.#decodeValue(JSON.parse(this.#decoder.decode(bytes)));
  }

  #decodeValue(value: unknown): unknown {
    if (typeof value !== 'object' || value === null) return value;
    const keys = Object.keys(value);
    const [key = ''] = keys;
    if (keys.length === 1 && key.startsWith('$'))
      return this.#decodeTaggedValue(key, (value as TaggedValue)[key as '$']);
    return this.#decodeFieldsInPlace(value, keys);
  }

  #decodeFieldsInPlace(holder: object, keys: readonly string[]): object {
    for (const key of keys) {
      const part = (holder as Readonly<Record<string, unknown>>)[key];
      const read = this.#decodeValue(part);
      // An assignment to the key `__proto__` would set the prototype instead.
      if (read !== part) Object.defineProperty(holder, key, { value: read });
    }
    return holder;
  }

  #decodeTaggedValue(tag: string, content: unknown): unknown {
    switch (tag) {
      case '$date':
        return new Date(content === null ? Number.NaN : requireString(content));
      case '$bytes':
        return decodeBytes(requireString(content));
      case '$map':
        return new Map((this.#decodeValue(content) as [unknown, unknown][]).slice());
      case '$set':
        return new Set((this.#decodeValue(content) as unknown[]).slice());
      case '$bigint':
        return BigInt(requireString(content));
      case '$number':
        return Number(content);
      case '$undefined':
        return undefined;
      case '$regexp':
        return new RegExp(...(content as [string, string]));
      case '$error':
        return errorFrom(this.#decodeValue(content));
      case '$object':
        return this.#decodeFieldsInPlace(content as object, Object.keys(content as object));
      case '$ref':
        return this.#toRef(content as RefParts);
      default:
        return this.#decodeTypedArray(tag, requireString(content));
    }
  }

  #toRef([address, uid, protocol]: RefParts): ActorRef {
    if (this.#makeRef === undefined) throw new TypeError('refs are not supported');
    return this.#makeRef(address, { uid: uid ?? undefined, protocol: protocol ?? undefined });
  }

  #decodeTypedArray(tag: string, content: string): unknown {
    const type = typedArrayTypes.find(({ name }) => tag === `$${name}`);
    if (type === undefined) throw new TypeError(`unknown tag "${tag}"`);
    return new type(fromBase64(content).buffer);
  }
}

/**
 * Returns the JSON string that {@link TaggedJson.encode} would encode, and throws the same errors.
 * @experimental
 */
export function toTaggedJson(value: unknown): string {
  const text = JSON.stringify(toJsonValue(value, 0, []));
  // Most values contain no -0, and `includes` rules that out several times faster than the regular
  // expression.
  if (!text.includes('-0"')) return text;
  return text.replace(negativeZeroTagPattern, (all, wrapper) => (wrapper ? all : '-0'));
}

type RefParts = readonly [address: string, uid: number | null, protocol: string | null];

function requireString(content: unknown): string {
  if (typeof content === 'string') return content;
  throw new TypeError('tag value must be a string');
}

/** Returns Node's `Buffer` class, or undefined in a browser. */
const getNodeBufferClass = (): typeof Buffer | undefined => (globalThis as Partial<typeof globalThis>).Buffer;

function decodeBytes(text: string): ArrayBuffer | ArrayBufferView {
  const bytes = fromBase64(text);
  if (text.endsWith(base64SuffixByType.DataView)) return new DataView(bytes.buffer);
  if (text.endsWith(base64SuffixByType.ArrayBuffer)) return bytes.buffer;
  return text.endsWith(base64SuffixByType.Buffer)
    ? (getNodeBufferClass()?.from(bytes.buffer) ?? bytes)
    : bytes;
}

/** Returns the form of a value that is passed to `JSON.stringify`. Plain data is returned unchanged. */
function toJsonValue(value: unknown, depth: number, enclosing: EnclosingErrors): unknown {
  if (typeof value === 'object') return value === null ? null : encodeObject(value, depth, enclosing);
  if (Object.is(value, -0)) return { $number: '-0' };
  if (typeof value === 'number') return Number.isFinite(value) ? value : { $number: String(value) };
  if (typeof value === 'bigint') return { $bigint: String(value) };
  if (value === undefined) return { $undefined: true };
  if (typeof value === 'function' || typeof value === 'symbol')
    throw new TypeError(`it ${depth === 0 ? 'is' : 'contains'} a ${typeof value}`);
  return value;
}

function encodeObject(value: object, depth: number, enclosing: EnclosingErrors): unknown {
  if (depth >= depthMax) throw new TypeError(`it nests deeper than ${depthMax}`);
  const kind = objectKind(value);
  if (usesToJson(value, kind)) {
    const json = value.toJSON('');
    if (json !== value) return toJsonValue(json, depth + 1, enclosing);
  }
  switch (kind) {
    case 'plain':
      return encodeFields(value, depth, enclosing);
    case 'array':
      return encodeArray(value as unknown[], depth, enclosing);
    case 'view':
      return encodeView(value as ArrayBufferView);
    case 'array-buffer':
      return { $bytes: toBase64(new Uint8Array(value as ArrayBuffer)) + base64SuffixByType.ArrayBuffer };
    case 'date': {
      const time = (value as Date).getTime();
      return { $date: Number.isNaN(time) ? null : new Date(time).toISOString() };
    }
    case 'map':
      return { $map: encodeArray([...(value as Map<unknown, unknown>)], depth, enclosing) };
    case 'set':
      return { $set: encodeArray([...(value as Set<unknown>)], depth, enclosing) };
    case 'regexp':
      return { $regexp: [(value as RegExp).source, (value as RegExp).flags] };
    case 'error':
      return { $error: encodeError(value as Error, depth, enclosing, causesMax) };
    case 'ref': {
      const { address, uid, protocolName } = value as ActorRef;
      return { $ref: [address, uid ?? null, protocolName ?? null] };
    }
    case 'other':
      return encodeInstance(value, depth, enclosing);
  }
}

function encodeView(view: ArrayBufferView): TaggedValue {
  const type = typeTag(view);
  const base64 = toBase64(view);
  if (getNodeBufferClass()?.isBuffer(view) === true) return { $bytes: base64 + base64SuffixByType.Buffer };
  if (type === 'DataView') return { $bytes: base64 + base64SuffixByType.DataView };
  if (type === 'Uint8Array') return { $bytes: base64 };
  if (typedArrayTypes.some(({ name }) => name === type)) return { [`$${type}`]: base64 };
  throw new TypeError(`a ${type} is not supported`);
}

/**
 * Encodes an error as `ErrorData`. A cause, or a member of an AggregateError, that can't be encoded is
 * omitted, so that the rest of the value can still be encoded.
 */
function encodeError(error: Error, depth: number, enclosing: EnclosingErrors, causesLeft: number): object {
  if (enclosing.includes(error)) throw new TypeError('it contains itself');
  const data = encodeFields(serializeErrorWithAllCauses(error, 0), depth, enclosing);
  const { cause, errors } = error as AggregateError;
  const encodeCause = (): object =>
    causesLeft > 0 && isError(cause) && !usesToJson(cause, 'error')
      ? { cause: encodeError(cause, depth + 1, enclosing, causesLeft - 1) }
      : { causeValue: toJsonValue(cause, depth + 1, enclosing) };
  const encodeMember = (member: unknown): object =>
    encodeOrEmptyObject(() => ({ value: toJsonValue(member, depth + 2, enclosing) }));
  const isAggregate = error instanceof AggregateError || error.name === 'AggregateError';
  enclosing.push(error);
  try {
    return {
      ...data,
      ...(cause !== undefined && encodeOrEmptyObject(encodeCause)),
      ...(isAggregate && Array.isArray(errors) && { errors: errors.map(encodeMember) }),
    };
  } finally {
    enclosing.pop();
  }
}

function encodeOrEmptyObject(write: () => object): object {
  try {
    return write();
  } catch {
    return {};
  }
}

/** Encodes a class instance as a plain object with its public fields. */
function encodeInstance(value: object, depth: number, enclosing: EnclosingErrors): unknown {
  if (hidesContent(value)) throw new TypeError('its data is private');
  return encodeFields({ ...value }, depth, enclosing);
}

function encodeArray(
  values: readonly unknown[],
  depth: number,
  enclosing: EnclosingErrors,
): readonly unknown[] {
  // An array with a `toJSON` method is copied, because `JSON.stringify` would call that method.
  let copy = hasToJson(values) ? [...values] : undefined;
  for (let at = 0; at < values.length; at += 1) {
    const part = toJsonValue(values[at], depth + 1, enclosing);
    if (part !== values[at] || !(at in values)) (copy ??= [...values])[at] = part;
  }
  return copy ?? values;
}

function encodeFields(value: object, depth: number, enclosing: EnclosingErrors): object {
  let copy: object | undefined;
  let count = 0;
  let lastKey = '';
  for (const key of Object.keys(value)) {
    const before = (value as Readonly<Record<string, unknown>>)[key];
    // Fields whose value is undefined are omitted.
    if (before === undefined) continue;
    count += 1;
    lastKey = key;
    const part = toJsonValue(before, depth + 1, enclosing);
    if (part !== before) Object.defineProperty((copy ??= { ...value }), key, { value: part });
  }
  // If the object has a non-enumerable `toJSON`, it is copied without that method, which `JSON.stringify`
  // would otherwise call.
  const plain = copy ?? (hasToJson(value) ? { ...value } : value);
  const looksLikeTag = count === 1 && lastKey.startsWith('$');
  return looksLikeTag ? { $object: plain } : plain;
}

/**
 * Returns JSON in which the fields of each object are sorted, so that equal values get equal hashes.
 * @param value - a value that `JSON.parse` could have returned
 * @experimental
 */
export const toSortedJson = (value: unknown): string => JSON.stringify(sortFields(value));

// A replacer function would be slower, because it takes `JSON.stringify` off its fast path.
function sortFields(json: unknown): unknown {
  if (typeof json !== 'object' || json === null) return json;
  if (Array.isArray(json)) return json.map(sortFields);
  const sorted: Record<string, unknown> = {};
  for (const key of Object.keys(json).sort()) {
    const value = sortFields((json as typeof sorted)[key]);
    // An assignment to an inherited name, such as `__proto__`, might not create a field.
    if (key in sorted) Object.defineProperty(sorted, key, { value, enumerable: true });
    else sorted[key] = value;
  }
  return sorted;
}
