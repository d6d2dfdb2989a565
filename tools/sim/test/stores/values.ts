// Generates the values that every transport and store must preserve. Each value is source code, so a test can build it in any realm, and can
// build it twice: once to send and overwrite, once to compare.

import { createContext, runInContext, runInThisContext } from 'node:vm';
import fc from 'fast-check';

const otherRealm = createContext({ Buffer });

export const inThisRealm = (source: string): unknown => runInThisContext(`(${source})`);
export const inOtherRealm = (source: string): unknown => runInContext(`(${source})`, otherRealm);

const characters = [
  'a',
  'é',
  '€',
  '😀',
  '\ud83d',
  '\ude00',
  '\ufffd',
  '\uffff',
  '\ufeff',
  '\0',
  '\u{40000}',
  '"',
];
const text = fc
  .tuple(fc.array(fc.constantFrom(...characters), { maxLength: 6 }), fc.constantFrom(1, 1, 1, 7, 70))
  .map(([parts, times]) => JSON.stringify(parts.join('').repeat(times)));
const specialKeys = ['toJSON', '__proto__', 'constructor', 'hasOwnProperty', 'then', '$date', '$object', '0'];
const key = fc.oneof(
  text,
  fc.constantFrom(...specialKeys, 'id').map((name) => JSON.stringify(name)),
);

const bytes = fc
  .tuple(
    fc.constantFrom(0, 8, 64, 9_000),
    fc.nat(255),
    fc.constantFrom<(array: string) => string>(
      (array) => array,
      (array) => `${array}.subarray(3)`,
      (array) => `${array}.buffer`,
      (array) => `Buffer.from(${array})`,
      (array) => `new DataView(${array}.buffer)`,
      (array) => `new Int16Array(${array}.buffer)`,
      (array) => `new BigUint64Array(${array}.buffer)`,
    ),
  )
  .map(([length, first, wrap]) => wrap(`new Uint8Array(${length}).map((_, at) => at + ${first})`));

const plainLeaf = fc.oneof(
  text,
  bytes,
  fc
    .oneof(fc.double(), fc.integer(), fc.maxSafeInteger())
    .map((value) => (Object.is(value, -0) ? '-0' : `${value}`)),
  fc.bigInt().map((value) => `${value}n`),
  fc.date({ noInvalidDate: true }).map((date) => `new Date(${date.getTime()})`),
  fc.constantFrom('null', 'true', '-0', '2n ** 63n', 'new Date(1.7e12)', 'new Date(1.7e12 + 1)'),
);
const instance = fc.constantFrom(
  '/a+/gi',
  `Object.assign(new TypeError('half \\ud83d', { cause: new Error('why') }), { code: 'E_CUT', limit: 5 })`,
  `new Error('failed', { cause: { status: 503 } })`,
  `new AggregateError([new RangeError('one'), 'two'], 'all failed')`,
);

/** Returns the source code of a value. No field of an object is `undefined`, because a JSON store omits such a field. */
const sourceOf = (leaf: fc.Arbitrary<string>): fc.Arbitrary<string> =>
  fc.letrec<{ value: string }>((tie) => {
    const item = fc.oneof(
      { weight: 9, arbitrary: tie('value') },
      { weight: 1, arbitrary: fc.constant('undefined') },
    );
    const list = <T>(each: fc.Arbitrary<T>): fc.Arbitrary<T[]> => fc.array(each, { maxLength: 4 });
    const pairs = (all: readonly (readonly [string, string])[]): string =>
      `[${all.map(([name, part]) => `[${name}, ${part}]`).join()}]`;
    return {
      value: fc.oneof(
        { maxDepth: 3 },
        leaf,
        list(item).map((items) => `[${items.join()}]`),
        list(fc.tuple(key, tie('value'))).map((all) => `Object.fromEntries(${pairs(all)})`),
        list(fc.tuple(key, item)).map((all) => `new Map(${pairs(all)})`),
        list(leaf).map((items) => `new Set([${items.join()}])`),
      ),
    };
  }).value;

export const valueSource = sourceOf(
  fc.oneof({ weight: 5, arbitrary: plainLeaf }, { weight: 1, arbitrary: instance }),
);
/** The state of an entity can't hold a regular expression or an error. */
export const stateSource = sourceOf(plainLeaf);

/** Returns a form of the value that `deepStrictEqual` compares by type and content, and not by realm. */
export function toComparable(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  const type = Buffer.isBuffer(value) ? 'Buffer' : Object.prototype.toString.call(value).slice(8, -1);
  const memory = bytesOf(value);
  if (memory !== undefined) return [type, Buffer.from(memory).toString('hex')];
  if (type === 'Date') return [type, (value as Date).getTime()];
  if (type === 'RegExp') return [type, (value as RegExp).toString()];
  if (type !== 'Error') return [type, childrenOf(value).map(toComparable)];
  const { name, message, cause, errors } = value as AggregateError;
  return [type, [name, message, cause, errors, Object.entries(value)].map(toComparable)];
}

/** Overwrites all bytes in the value, like a sender that reuses its buffers. */
export function overwriteBytes(value: unknown, seen: Set<object> = new Set()): void {
  if (typeof value !== 'object' || value === null || seen.has(value)) return;
  seen.add(value);
  const memory = bytesOf(value);
  if (memory === undefined) for (const part of childrenOf(value)) overwriteBytes(part, seen);
  else memory.fill(0xee);
}

function bytesOf(value: object): Uint8Array | undefined {
  if (ArrayBuffer.isView(value)) return new Uint8Array(value.buffer, value.byteOffset, value.byteLength);
  const isMemory = Object.prototype.toString.call(value) === '[object ArrayBuffer]';
  return isMemory ? new Uint8Array(value as ArrayBuffer) : undefined;
}

const childrenOf = (value: object): unknown[] =>
  Symbol.iterator in value ? [...(value as Iterable<unknown>)] : Object.entries(value);
