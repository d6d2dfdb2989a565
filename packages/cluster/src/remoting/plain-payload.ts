// Most payloads are texts, numbers, bytes, and objects of them with the same keys as the ones before. They are written straight into the
// batch, in bytes that the encoder for all others might have made. That takes half the time: the shape of an object is known before, and there
// is nothing in it that the other side could refuse.

import type { Buffer } from 'node:buffer';
import { extension, type PayloadLimits, uint8ArrayCode } from './msgpack-format.ts';

type Fields = Readonly<Record<string, unknown>>;

/** Objects with the same keys, as those of one message have them. */
interface Shape {
  /** The byte that such an object begins with. */
  readonly token: number;
  readonly keys: readonly string[];
  /** That of the object in each field, or of those in its array. */
  readonly inner: readonly (Shape | undefined)[];
}

/** After so many payloads in a row that were not plain, none is expected to be. */
const missesMax = 8;
/** What one kind of payload may look like. */
const shapesMax = 4;
const habitsMax = 4_096;
/** How deep they nest. */
const levelsMax = 8;
/** A larger one goes the long way. */
export const plainMaxBytes: number = 0x4000;
const headMaxBytes = 1_024;
/** Longer texts are left to the engine, whose call costs as much as writing so many characters. */
const shortMax = 64;
/** So many characters have a length of two bytes, whatever they are. */
const textMax = 0x5555;

/** Those of many kinds of payloads. */
export class Habits<Kind> {
  readonly #habits = new Map<Kind, Habit>();
  readonly #isAllowed: boolean;

  /** The limits are those of whoever reads. */
  constructor({ depthMax, elementsMax }: PayloadLimits) {
    this.#isAllowed = depthMax > 2 * levelsMax && elementsMax >= plainMaxBytes;
  }

  /** Undefined where nothing plain is expected. */
  of(kind: Kind): Habit | undefined {
    const habit = this.#habits.get(kind);
    return habit?.isPlain === true ? habit : undefined;
  }

  /** A payload goes the long way. `shapes` are the keys that the other side knows, in order. */
  learn(kind: Kind, value: unknown, shapes: readonly (readonly string[])[]): void {
    if (!this.#isAllowed) return;
    let habit = this.#habits.get(kind);
    if (habit === undefined) {
      if (this.#habits.size >= habitsMax) this.#habits.clear();
      this.#habits.set(kind, (habit = new Habit()));
    }
    if (habit.isPlain) habit.learn(value, shapes);
  }
}

/** What the payloads of one kind have been like. */
export class Habit {
  #headBytes = 16;
  /** Those of its objects. The one that came last is the first. */
  #shapes: readonly Shape[] = [];
  #misses = 0;

  get isPlain(): boolean {
    return this.#misses < missesMax;
  }

  /** How long the head of an envelope with such a payload is likely to be: as the last one was. */
  get headBytes(): number {
    return this.#headBytes;
  }

  expectHead(bytes: number): void {
    this.#headBytes = Math.min(bytes, headMaxBytes);
  }

  learn(value: unknown, shapes: readonly (readonly string[])[]): void {
    let shape: Shape | undefined;
    try {
      shape = shapeIn(value, shapes, 0);
    } catch {
      // The value can't be read, which the other encoder says.
    }
    if (shape === undefined) return;
    const others = this.#shapes.filter(({ token }) => token !== shape.token);
    this.#shapes = [shape, ...others].slice(0, shapesMax);
  }

  /**
   * Writes the value from `at` on. Returns where it ends; 0 when it is not plain, can't be read or has no room: then what was written
   * means nothing.
   */
  write(target: Buffer, at: number, value: unknown): number {
    let end = 0;
    try {
      end = this.#write(target, at, value);
    } catch {
      // The other encoder says why.
    }
    if (end - at > plainMaxBytes) end = 0;
    this.#misses = end === 0 ? this.#misses + 1 : 0;
    return end;
  }

  #write(target: Buffer, at: number, value: unknown): number {
    const shapes = this.#shapes;
    let end = writeValue(target, at, value, shapes[0], 0);
    for (let i = 1; end === 0 && i < shapes.length; i += 1) {
      end = writeValue(target, at, value, shapes[i], 0);
      if (end > 0) this.#shapes = [shapes[i] as Shape, ...shapes.toSpliced(i, 1)];
    }
    return end;
  }
}

/** That of an object, or of the first one in an array. */
function shapeIn(value: unknown, shapes: readonly (readonly string[])[], depth: number): Shape | undefined {
  if (typeof value !== 'object' || value === null || depth > levelsMax) return undefined;
  if (Array.isArray(value)) return shapeIn(value[0], shapes, depth + 1);
  // Bytes have as many keys as there are.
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
    inner: keys.map((key) => shapeIn((value as Fields)[key], shapes, depth + 1)),
  };
}

function writeValue(
  target: Buffer,
  at: number,
  value: unknown,
  shape: Shape | undefined,
  depth: number,
): number {
  if (at + 16 > target.length) return 0;
  switch (typeof value) {
    case 'string':
      return writeText(target, at, value);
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
      if (depth > levelsMax) return 0;
      // A subclass may have a `toJSON`.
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
  shape: Shape | undefined,
  depth: number,
): number {
  if (shape === undefined) return 0;
  const { keys, inner, token } = shape;
  let count = 0;
  let at = start;
  target[at++] = token;
  // In this form, and not with `Object.hasOwn`, the engine reads each field as fast as if its name stood here.
  for (const key in value) {
    if (key !== keys[count] || !Object.prototype.hasOwnProperty.call(value, key)) return 0;
    at = writeValue(target, at, value[key], inner[count], depth + 1);
    if (at === 0) return 0;
    count += 1;
  }
  // Without keys there may be more to it than can be seen.
  return count === keys.length && count > 0 ? at : 0;
}

function writeArray(
  target: Buffer,
  start: number,
  values: readonly unknown[],
  shape: Shape | undefined,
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

function writeText(target: Buffer, at: number, value: string): number {
  const { length } = value;
  if (length > shortMax) return writeLong(target, at, value);
  if (at + 2 + length > target.length) return 0;
  let to = at;
  if (length < 0x20) target[to++] = 0xa0 | length;
  else {
    target[to++] = 0xd9;
    target[to++] = length;
  }
  for (let i = 0; i < length; i += 1) {
    const code = value.charCodeAt(i);
    if (code >= 0x80) return writeLong(target, at, value);
    target[to++] = code;
  }
  return to;
}

function writeLong(target: Buffer, at: number, value: string): number {
  // The general encoder handles lone surrogates.
  if (value.length > textMax || at + 3 + 3 * value.length > target.length || !value.isWellFormed()) return 0;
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
  // From 0x40 on, a byte alone is the token of a shape.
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
