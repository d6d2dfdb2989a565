// Mutates an input with a few random changes that tend to expose decoder bugs. The same random stream gives
// the same result.

import type { RandomStream } from '@actor/core/testkit';

const inputMaxBytes = 4_096;
/** Boundary values at which counts and lengths overflow. */
const boundaries = [0, 1, 0x7f, 0x80, 0xff, 0xfff, 0x7fff, 0xffff, 0x7fffffff, 0xffffffff] as const;
/** Boundary values for 64-bit floats and integers. */
const longBoundaries = [0, -1, 0.5, 2 ** 31, 2 ** 32, 2 ** 53 - 1, 2 ** 53, Infinity, NaN] as const;
/** Valid JSON values that decoders rarely expect. */
const jsonValues = [
  'null',
  '-1',
  '0.5',
  '1e999',
  '9007199254740991',
  '""',
  '"__proto__"',
  '[]',
  '{}',
] as const;

type Mutator = (bytes: Uint8Array, random: RandomStream, others: readonly Uint8Array[]) => Uint8Array;

const mutators: readonly Mutator[] = [
  // Flip one bit.
  (bytes, random) => {
    const at = random.below(bytes.length);
    bytes[at] = (bytes[at] ?? 0) ^ (1 << random.below(8));
    return bytes;
  },
  // Replace one byte.
  (bytes, random) => {
    bytes[random.below(bytes.length)] = random.below(256);
    return bytes;
  },
  // Write a boundary value with a random width and byte order.
  (bytes, random) => {
    const width = 2 ** random.below(3);
    const value = pick(boundaries, random);
    const isLittle = random.chance(0.5);
    const number = Uint8Array.from(
      { length: width },
      (_, i) => value >>> (8 * (isLittle ? i : width - 1 - i)),
    );
    return overwrite(bytes, number, random);
  },
  // Write a 64-bit boundary value.
  (bytes, random) => {
    const view = new DataView(new ArrayBuffer(8));
    const [value, isLittle] = [pick(longBoundaries, random), random.chance(0.5)];
    if (Number.isInteger(value) && random.chance(0.5)) view.setBigInt64(0, BigInt(value), isLittle);
    else view.setFloat64(0, value, isLittle);
    return overwrite(bytes, new Uint8Array(view.buffer), random);
  },
  // Replace one byte with a large or unterminated varint.
  (bytes, random) => {
    const at = random.below(bytes.length);
    const number = new Uint8Array(1 + random.below(8)).fill(0xff);
    if (random.chance(0.9)) number[number.length - 1] = 0x7f;
    return concat(bytes.subarray(0, at), number, bytes.subarray(at + 1));
  },
  // Replace one JSON value with another.
  (bytes, random) => {
    const text = Buffer.from(bytes).toString('latin1');
    const values = [...text.matchAll(/-?\d+(?:\.\d+)?|"[^"]*"|true|false|null|\[[^[\]]*\]|\{[^{}]*\}/g)];
    if (values.length === 0) return bytes;
    const { index, 0: old } = pick(values, random);
    const word = random.chance(0.7) ? pick(jsonValues, random) : pick(values, random)[0];
    return new Uint8Array(
      Buffer.from(text.slice(0, index) + word + text.slice(index + old.length), 'latin1'),
    );
  },
  // Truncate the input.
  (bytes, random) => bytes.slice(0, random.below(bytes.length + 1)),
  // Delete a range.
  (bytes, random) => {
    const [from, length] = [random.below(bytes.length), random.below(16)];
    return concat(bytes.subarray(0, from), bytes.subarray(from + length));
  },
  // Duplicate a range.
  (bytes, random) => {
    const [from, length] = [random.below(bytes.length), 1 + random.below(64)];
    return concat(bytes.subarray(0, from + length), bytes.subarray(from));
  },
  // Insert random bytes.
  (bytes, random) => {
    const at = random.below(bytes.length + 1);
    const more = Uint8Array.from({ length: 1 + random.below(8) }, () => random.below(256));
    return concat(bytes.subarray(0, at), more, bytes.subarray(at));
  },
  // Insert a range from another input.
  (bytes, random, others) => {
    const [at, other] = [random.below(bytes.length + 1), pick(others, random)];
    const from = random.below(other.length);
    return concat(
      bytes.subarray(0, at),
      other.subarray(from, from + 1 + random.below(64)),
      bytes.subarray(at),
    );
  },
  // Replace the tail with the tail of another input.
  (bytes, random, others) => {
    const other = pick(others, random);
    return concat(bytes.subarray(0, random.below(bytes.length)), other.subarray(random.below(other.length)));
  },
];

/**
 * Returns a mutated copy of the input.
 * @param others - At least one other input for the same decoder.
 */
export function mutate(input: Uint8Array, others: readonly Uint8Array[], random: RandomStream): Uint8Array {
  let bytes: Uint8Array = new Uint8Array(input);
  for (let rounds = 1 + random.below(4); rounds > 0; rounds -= 1) {
    if (bytes.length === 0) bytes = Uint8Array.of(random.below(256));
    bytes = pick(mutators, random)(bytes, random, others);
  }
  return bytes.subarray(0, inputMaxBytes);
}

function pick<T>(all: readonly T[], random: RandomStream): T {
  return all.at(random.below(all.length)) as T;
}

/** Overwrites the bytes at a random offset with `part`, without growing them. */
function overwrite(bytes: Uint8Array, part: Uint8Array, random: RandomStream): Uint8Array {
  const at = random.below(Math.max(1, bytes.length - part.length + 1));
  bytes.set(part.subarray(0, bytes.length - at), at);
  return bytes;
}

function concat(...parts: readonly Uint8Array[]): Uint8Array {
  return new Uint8Array(Buffer.concat(parts));
}
