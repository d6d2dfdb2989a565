// Generates the values for every route and store, and models what should arrive. Each value is source code, so a test can build it in any realm, and can
// build it twice: once to send and overwrite, once to compare.

import assert from 'node:assert/strict';
import { createContext, runInContext, runInThisContext } from 'node:vm';
import fc from 'fast-check';

const otherRealm = createContext({ Buffer });

/** The model of the rule: what arrives in place of each instance that the generator creates. */
const arrivals = new WeakMap<object, { readonly value: unknown; readonly hasToJson: boolean }>();
const unsendable = new WeakSet<object>();
class Dto {}
class Wrapper {
  readonly #content: unknown;
  constructor(content: unknown) {
    this.#content = content;
  }
  toJSON(): unknown {
    return this.#content;
  }
}
class Money {
  readonly currency = 'eur';
  readonly #cents = 500;
  get cents(): number {
    return this.#cents;
  }
}
const nest = (levels: number, wrap: (inner: unknown) => object): object =>
  wrap(levels === 0 ? 0 : nest(levels - 1, wrap));
const badValues = {
  function: () => () => {},
  symbol: () => [Symbol('s')],
  promise: () => Promise.resolve(),
  privateField: () => new Money(),
  headers: () => new Headers({ a: 'b' }),
  mapWithField: () => Object.assign(new (class extends Map {})(), { owner: 'ada' }),
  cycle: () => ((list: unknown[]) => (list.push({ list }), list))([]),
  sparse: () => Object.assign([], { 10_000_000: 'ada' }),
  deep: () => nest(70, (inner) => ({ inner })),
};
/** These take a route some milliseconds to reject, so they are not part of generated values. */
export const hugeValues: Record<string, () => object> = {
  'shared arrays': () => nest(40, (inner) => [inner, inner]),
};
const arrivingAs = (instance: object, value: unknown): object => (
  arrivals.set(instance, { value, hasToJson: 'toJSON' in instance }),
  instance
);
const helpers = {
  dto: (id: unknown) => arrivingAs(Object.assign(new Dto(), { id }), { id }),
  json: (content: unknown) => arrivingAs(new Wrapper(content), content),
  url: () => arrivingAs(new URL('https://shop.example/a'), 'https://shop.example/a'),
  bad: (name: keyof typeof badValues) => ((value) => (unsendable.add(value), value))(badValues[name]()),
};
type Build = (given: typeof helpers) => unknown;
const asFunction = (source: string): string => `(({ dto, json, url, bad }) => (${source}))`;

export const inThisRealm = (source: string): unknown =>
  (runInThisContext(asFunction(source)) as Build)(helpers);
export const inOtherRealm = (source: string): unknown =>
  (runInContext(asFunction(source), otherRealm) as Build)(helpers);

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
    fc.constantFrom(0, 8, 64, 4_200),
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
  fc.constantFrom(
    'null',
    'undefined',
    '[1, , 3]',
    'true',
    '-0',
    '2n ** 63n',
    'new Date(1.7e12)',
    'new Date(1.7e12 + 1)',
  ),
);
const instance = fc.constantFrom(
  '/a+/gi',
  'url()',
  `Object.assign(new TypeError('half \\ud83d', { cause: new Error('why') }), { code: 'E_CUT', limit: 5 })`,
  `new Error('failed', { cause: { status: 503 } })`,
  `new AggregateError([new RangeError('one'), 'two'], 'all failed')`,
);

/** Returns the source code of a value. */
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
        list(fc.tuple(key, item)).map((all) => `Object.fromEntries(${pairs(all)})`),
        list(fc.tuple(key, item)).map((all) => `new Map(${pairs(all)})`),
        list(leaf).map((items) => `new Set([${items.join()}])`),
        fc.oneof(
          tie('value').map((one) => `dto(${one})`),
          tie('value').map((one) => `json([${one}])`),
        ),
      ),
    };
  }).value;

const badLeaf = fc.constantFrom(...Object.keys(badValues).map((name) => `bad('${name}')`));
export const valueSource = sourceOf(
  fc.oneof(
    { weight: 12, arbitrary: plainLeaf },
    { weight: 2, arbitrary: instance },
    { weight: 1, arbitrary: badLeaf },
  ),
);
/** Sources that every run includes. */
export const fixedSources = [
  ...Object.keys(badValues).map((name) => `{ part: bad('${name}') }`),
  '{ email: undefined }',
  '{ $set: undefined, $inc: 1 }',
  '{ $set: undefined }',
  '{ link: url() }',
  '[dto(new Date(5))]',
];

/** What a destination can't hold, as docs/reference/payloads.md states it. */
export interface Destination {
  readonly holds?: 'state' | 'client';
  readonly omitsUndefinedFields?: boolean;
}

/** Returns what should arrive of a value in the form of {@link toComparable}, or `rejected`. */
export function expectedAt(destination: Destination, value: unknown): unknown {
  try {
    return toComparable(value, destination);
  } catch {
    return 'rejected';
  }
}

/**
 * Returns a form of the value that `deepStrictEqual` compares by type and content, and not by realm.
 * @param to - applies the model of the rule for this destination, and throws for a value that it rejects
 */
export function toComparable(value: unknown, to?: Destination): unknown {
  const compare = (part: unknown): unknown => toComparable(part, to);
  const rejectIf = (isRejected: boolean): void => assert(!isRejected);
  if (to !== undefined) rejectIf(unsendable.has(value as object));
  if (typeof value !== 'object' || value === null) return to?.holds === 'client' && value === 0 ? 0 : value;
  const arrival = arrivals.get(value);
  if (arrival !== undefined) {
    rejectIf(to === undefined || (to.holds === 'state' && arrival.hasToJson));
    return compare(arrival.value);
  }
  const isBuffer = Buffer.isBuffer(value) && to?.holds !== 'client';
  const type = isBuffer ? 'Buffer' : Object.prototype.toString.call(value).slice(8, -1);
  const memory = bytesOf(value);
  rejectIf(to?.holds === 'client' && memory !== undefined && type !== 'Uint8Array');
  rejectIf(to?.holds !== undefined && (type === 'RegExp' || type === 'Error'));
  if (memory !== undefined) return [type, Buffer.from(memory).toString('hex')];
  if (type === 'Date') return [type, (value as Date).getTime()];
  if (type === 'RegExp') return [type, (value as RegExp).toString()];
  if (type === 'Object' && to?.omitsUndefinedFields === true)
    return [
      type,
      Object.entries(value)
        .filter(([, field]) => field !== undefined)
        .map(compare),
    ];
  if (type !== 'Error') return [type, childrenOf(value).map(compare)];
  const { name, message, cause, errors } = value as AggregateError;
  // An error that is sent loses its other fields, and a cause that is only data.
  const fields = Object.entries(value).filter(([key]) => to === undefined || key === 'code');
  const isCauseKept = to === undefined || Object.prototype.toString.call(cause) === '[object Error]';
  return [type, [name, message, isCauseKept ? cause : undefined, errors, fields].map(compare)];
}

/** Overwrites all bytes in the value, like a sender that reuses its buffers. */
export function overwriteBytes(value: unknown, seen: Set<object> = new Set()): void {
  if (typeof value !== 'object' || value === null || seen.has(value)) return;
  seen.add(value);
  const memory = bytesOf(value);
  if (unsendable.has(value)) return;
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
