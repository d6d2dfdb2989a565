// Encodes values as human-readable JSON. Plain data is written as is. Any other type becomes an object with a
// single tag key, such as `{ "$date": "2026-01-31T09:00:00.000Z" }`, so that every value is decoded with its
// original type.

/* oxlint-disable no-restricted-globals -- dates are values here, and no clock is read */

import { fromBase64, toBase64 } from './base64.ts';
import { causesMax, type ErrorData, errorFrom } from './error-data.ts';
import { convertError, type ErrorParts } from './error-parts.ts';
import { isBuffer } from './leaves.ts';
import { typeTag } from './object-kind.ts';
import { convertValue, type SpecialKind, type ValueFormat } from './value-rule.ts';
import { encodeTagged } from './wire-value.ts';
// oxlint-disable-next-line no-restricted-imports -- the public `RefMaker` names this type
import type { ActorRef } from '../contract/ref.ts';

type TaggedValue = Readonly<Record<`$${string}`, unknown>>;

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

const taggedFormat: ValueFormat = {
  encode: encodeSpecial,
  convertError,
  escape: (fields) => ({ $object: fields }),
  omitsUndefinedFields: false,
  sharesUnchanged: true,
};
const omittingFormat: ValueFormat = { ...taggedFormat, omitsUndefinedFields: true };

/**
 * Returns the JSON string that {@link TaggedJson.encode} would encode, and throws the same errors.
 * @param options - `omitsUndefinedFields` is for data that SQL reads, and for hashes, which such a field doesn't change
 * @experimental
 */
export function toTaggedJson(
  value: unknown,
  options?: {
    readonly omitsUndefinedFields?: boolean | undefined;
    readonly limits?:
      | { readonly depthMax: number; readonly elementsMax: number; readonly bytesMax?: number | undefined }
      | undefined;
  },
): string {
  const format = options?.omitsUndefinedFields === true ? omittingFormat : taggedFormat;
  const text = JSON.stringify(convertValue(value, format, options?.limits));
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

function encodeSpecial(value: unknown, kind: SpecialKind): unknown {
  if (Object.is(value, -0)) return { $number: '-0' };
  if (kind === 'view') return encodeView(value as ArrayBufferView);
  if (kind === 'array-buffer')
    return { $bytes: toBase64(new Uint8Array(value as ArrayBuffer)) + base64SuffixByType.ArrayBuffer };
  if (kind === 'regexp') return { $regexp: [(value as RegExp).source, (value as RegExp).flags] };
  if (kind === 'error') return { $error: encodeError(value as ErrorParts) };
  if (kind !== 'ref') return encodeTagged(value, kind);
  const { address, uid, protocolName } = value as ActorRef;
  return { $ref: [address, uid ?? null, protocolName ?? null] };
}

function encodeView(view: ArrayBufferView): TaggedValue {
  const type = typeTag(view);
  const base64 = toBase64(view);
  if (isBuffer(view)) return { $bytes: base64 + base64SuffixByType.Buffer };
  if (type === 'DataView') return { $bytes: base64 + base64SuffixByType.DataView };
  return type === 'Uint8Array' ? { $bytes: base64 } : { [`$${type}`]: base64 };
}

/** Returns `ErrorData`. A cause that is an error needs no tag, unless the chain is longer than a reader follows. */
function encodeError({ data, cause, errors }: ErrorParts): ErrorData {
  const inner = (cause as { readonly $error?: ErrorData } | null | undefined)?.$error;
  const chainLength = (one: ErrorData | undefined): number => (one ? 1 + chainLength(one.cause) : 0);
  const isInline =
    inner !== undefined && Object.keys(cause as object).length === 1 && chainLength(inner) <= causesMax;
  return {
    ...data,
    ...(isInline ? { cause: inner } : { causeValue: cause }),
    ...(errors && { errors: errors.map((value) => ({ value })) }),
  };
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
