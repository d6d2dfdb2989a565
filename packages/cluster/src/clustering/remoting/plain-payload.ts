// The fast encoder for plain payloads: strings, numbers, bytes, and objects of those that have the same keys
// as earlier payloads. It writes directly into the batch, in the same format as the general MessagePack
// encoder. It takes half the time, because it knows each object's keys in advance, and because a plain
// payload is too small to need limit checks.

import type { Buffer } from 'node:buffer';
import { extension, type PayloadLimits, uint8ArrayCode } from '../../codec/msgpack-format.ts';

type Fields = Readonly<Record<string, unknown>>;

/** The key layout that the objects of one message type have in common. */
interface ObjectShape {
  /** The byte that starts an object with this shape. */
  readonly token: number;
  readonly keys: readonly string[];
  /**
   * The shapes of nested objects, one for each key. For an array field, it is the shape of the array's
   * elements.
   */
  readonly inner: readonly (ObjectShape | undefined)[];
}

/**
 * The number of consecutive payloads that the fast encoder may fail to handle before it is disabled for that
 * message type.
 */
const consecutiveFastPathMissesMax = 8;
/** The maximum number of shapes that are remembered for one message type. */
const shapesPerTypeMax = 4;
const payloadProfilesMax = 4_096;
/** The maximum nesting depth of a payload that the fast encoder handles. */
const fastPathDepthMax = 8;
/** The maximum size of a payload that the fast encoder handles. Larger ones use the general encoder. */
export const fastPathMaxBytes: number = 0x4000;
const envelopeHeaderMaxBytes = 1_024;
/** The longest string that is copied in JavaScript. Beyond it, a native call is cheaper. */
const shortStringMaxLength = 64;
/**
 * The longest string that the fast encoder handles. At three bytes per character, its UTF-8 size still fits
 * in a 16-bit length field.
 */
const longStringMaxLength = 0x5555;

/**
 * The fast encoders of all message types. Each remembers the object layouts of its type's recent payloads.
 */
export class PayloadProfiles<Key> {
  readonly #profiles = new Map<Key, PayloadProfile>();
  readonly #isFastPathAllowed: boolean;

  /**
   * Creates the profiles. The fast path is disabled if a plain payload could exceed the receiver's limits.
   */
  constructor({ depthMax, elementsMax }: PayloadLimits) {
    this.#isFastPathAllowed = depthMax > 2 * fastPathDepthMax && elementsMax >= fastPathMaxBytes;
  }

  /**
   * Returns the fast encoder of a message type, or undefined if the type has none yet or its payloads are too
   * complex.
   */
  profileOf(key: Key): PayloadProfile | undefined {
    const profile = this.#profiles.get(key);
    return profile?.usesFastPath === true ? profile : undefined;
  }

  /**
   * Records the object layout of a payload, so that the fast encoder can handle similar ones from now on.
   * @param shapes - The key lists that have been sent to the peer, in the order of their ids.
   */
  recordPayloadShape(key: Key, value: unknown, shapes: readonly (readonly string[])[]): void {
    if (!this.#isFastPathAllowed) return;
    let profile = this.#profiles.get(key);
    if (profile === undefined) {
      if (this.#profiles.size >= payloadProfilesMax) this.#profiles.clear();
      this.#profiles.set(key, (profile = new PayloadProfile()));
    }
    if (profile.usesFastPath) profile.recordPayloadShape(value, shapes);
  }
}

/**
 * The fast encoder of one message type. It remembers the object layouts and the header size of the type's
 * recent messages.
 */
export class PayloadProfile {
  #expectedHeaderBytes = 16;
  /** The shapes of recent payloads, most recently used first. */
  #shapes: readonly ObjectShape[] = [];
  #consecutiveMisses = 0;

  get usesFastPath(): boolean {
    return this.#consecutiveMisses < consecutiveFastPathMissesMax;
  }

  /** The expected size of the envelope's header, which is the size of the previous one. */
  get headBytes(): number {
    return this.#expectedHeaderBytes;
  }

  setExpectedHeaderBytes(bytes: number): void {
    this.#expectedHeaderBytes = Math.min(bytes, envelopeHeaderMaxBytes);
  }

  recordPayloadShape(value: unknown, shapes: readonly (readonly string[])[]): void {
    let shape: ObjectShape | undefined;
    try {
      shape = findShape(value, shapes, 0);
    } catch {
      // Reading the value threw. The general encoder will report the error.
    }
    if (shape === undefined) return;
    const others = this.#shapes.filter(({ token }) => token !== shape.token);
    this.#shapes = [shape, ...others].slice(0, shapesPerTypeMax);
  }

  /**
   * Writes the value at the offset `at` and returns its end offset. Returns 0 if the value isn't plain, can't
   * be read or doesn't fit; the bytes written must then be ignored.
   */
  write(target: Buffer, at: number, value: unknown): number {
    let end = 0;
    try {
      end = this.#writeWithKnownShapes(target, at, value);
    } catch {
      // Reading the value threw. The general encoder will report the error.
    }
    if (end - at > fastPathMaxBytes) end = 0;
    this.#consecutiveMisses = end === 0 ? this.#consecutiveMisses + 1 : 0;
    return end;
  }

  #writeWithKnownShapes(target: Buffer, at: number, value: unknown): number {
    const shapes = this.#shapes;
    let end = writeValue(target, at, value, shapes[0], 0);
    for (let i = 1; end === 0 && i < shapes.length; i += 1) {
      end = writeValue(target, at, value, shapes[i], 0);
      if (end > 0) this.#shapes = [shapes[i] as ObjectShape, ...shapes.toSpliced(i, 1)];
    }
    return end;
  }
}

/**
 * Returns the layout of an object, or of the first element of an array. Returns undefined if its key list is
 * not among the `shapes` that the peer already has.
 */
function findShape(
  value: unknown,
  shapes: readonly (readonly string[])[],
  depth: number,
): ObjectShape | undefined {
  if (typeof value !== 'object' || value === null || depth > fastPathDepthMax) return undefined;
  if (Array.isArray(value)) return findShape(value[0], shapes, depth + 1);
  // Check this before listing the keys, because a byte array has one key for each byte.
  if (value.constructor !== Object) return undefined;
  const own = Object.keys(value);
  const number = shapes.findIndex(
    (keys) => keys.length === own.length && keys.every((key, i) => key === own[i]),
  );
  const keys = shapes[number];
  if (keys === undefined) return undefined;
  return {
    token: 0x40 + number,
    keys,
    inner: keys.map((key) => findShape((value as Fields)[key], shapes, depth + 1)),
  };
}

function writeValue(
  target: Buffer,
  at: number,
  value: unknown,
  shape: ObjectShape | undefined,
  depth: number,
): number {
  if (at + 16 > target.length) return 0;
  switch (typeof value) {
    case 'string':
      return writeString(target, at, value);
    case 'number':
      return writeNumber(target, at, value);
    case 'boolean':
      target[at] = value ? 0xc3 : 0xc2;
      return at + 1;
    case 'object':
      if (value === null) {
        target[at] = 0xc0;
        return at + 1;
      }
      if (depth > fastPathDepthMax) return 0;
      // Leave subclasses of Array to the general encoder, because they may have a `toJSON` method.
      if (Array.isArray(value))
        return value.constructor === Array ? writeArray(target, at, value, shape, depth) : 0;
      if (value.constructor === Object) return writeObject(target, at, value as Fields, shape, depth);
      return value.constructor === Uint8Array ? writeBytes(target, at, value as Uint8Array) : 0;
    case 'bigint':
    case 'function':
    case 'symbol':
    case 'undefined':
      return 0;
  }
}

function writeObject(
  target: Buffer,
  start: number,
  value: Fields,
  shape: ObjectShape | undefined,
  depth: number,
): number {
  if (shape === undefined) return 0;
  const { keys, inner, token } = shape;
  let count = 0;
  let at = start;
  target[at++] = token;
  // V8 optimizes `for…in` with `hasOwnProperty.call`, so that each field is read as fast as a named property.
  // `Object.hasOwn` would prevent that.
  for (const key in value) {
    if (key !== keys[count] || !Object.prototype.hasOwnProperty.call(value, key)) return 0;
    at = writeValue(target, at, value[key], inner[count], depth + 1);
    if (at === 0) return 0;
    count += 1;
  }
  // An object without keys may have hidden content, so leave it to the general encoder.
  return count === keys.length && count > 0 ? at : 0;
}

function writeArray(
  target: Buffer,
  start: number,
  values: readonly unknown[],
  shape: ObjectShape | undefined,
  depth: number,
): number {
  const { length } = values;
  if (length >= 0x10) return 0;
  let at = start;
  target[at++] = 0x90 | length;
  for (let i = 0; i < length; i += 1) {
    at = writeValue(target, at, values[i], shape, depth + 1);
    if (at === 0) return 0;
  }
  return at;
}

function writeString(target: Buffer, at: number, value: string): number {
  const { length } = value;
  if (length > shortStringMaxLength) return writeLongString(target, at, value);
  if (at + 2 + length > target.length) return 0;
  let to = at;
  if (length < 0x20) target[to++] = 0xa0 | length;
  else {
    target[to++] = 0xd9;
    target[to++] = length;
  }
  for (let i = 0; i < length; i += 1) {
    const code = value.charCodeAt(i);
    if (code >= 0x80) return writeLongString(target, at, value);
    target[to++] = code;
  }
  return to;
}

function writeLongString(target: Buffer, at: number, value: string): number {
  // The general encoder handles lone surrogates.
  if (
    value.length > longStringMaxLength ||
    at + 3 + 3 * value.length > target.length ||
    !value.isWellFormed()
  )
    return 0;
  const bytes = target.write(value, at + 3);
  target[at] = 0xda;
  target[at + 1] = bytes >>> 8;
  target[at + 2] = bytes & 0xff;
  return at + 3 + bytes;
}

function writeBytes(target: Buffer, at: number, value: Uint8Array): number {
  const { length } = value;
  if (at + 5 + length > target.length) return 0;
  target[at] = 0xc8;
  target[at + 1] = (length + 1) >>> 8;
  target[at + 2] = (length + 1) & 0xff;
  target[at + 3] = extension.view;
  target[at + 4] = uint8ArrayCode;
  target.set(value, at + 5);
  return at + 5 + length;
}

function writeNumber(target: Buffer, at: number, value: number): number {
  // The integer formats have no negative zero.
  if (Object.is(value, -0)) return writeFloat(target, at, value);
  // MessagePack normally writes the integers up to 127 as one byte. This dialect uses the bytes from 0x40
  // upwards to start objects, so only integers below 0x40 are written that way.
  if (value >= 0 && value < 0x40 && (value | 0) === value) {
    target[at] = value;
    return at + 1;
  }
  const isPositive = value >>> 0 === value;
  if (isPositive && value < 0x10000) {
    target[at] = 0xcd;
    target[at + 1] = value >>> 8;
    target[at + 2] = value & 0xff;
    return at + 3;
  }
  if (isPositive || (value | 0) === value) {
    target[at] = isPositive ? 0xce : 0xd2;
    target[at + 1] = (value >>> 24) & 0xff;
    target[at + 2] = (value >>> 16) & 0xff;
    target[at + 3] = (value >>> 8) & 0xff;
    target[at + 4] = value & 0xff;
    return at + 5;
  }
  return writeFloat(target, at, value);
}

function writeFloat(target: Buffer, at: number, value: number): number {
  target[at] = 0xcb;
  return target.writeDoubleBE(value, at + 1);
}
