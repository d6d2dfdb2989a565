// Stores plain data of a known layout as one flat array, without its field names. This is a stored format, and so is
// each table that uses it.
//
// A record is a number, followed by the values of its fields. The table gives each field a list of choices, and the
// number has one digit for each field, which says which choice applies. A constant takes no further space. Fields that
// the table lacks, or whose values fit no choice, are stored as an object, so only undefined fields are lost.
//
// A list is its length, followed by its elements from the last to the first. A time is its distance from the base, which
// is the last element of the array. So if a table begins with the fields that change, a growing value retains its end, which
// a store that logs differences need not write again.

import { assert } from '../errors.ts';
import { storageCorrupt } from './storage-error.ts';

/** Collects the array from its end to its start. */
interface Output {
  readonly items: unknown[];
  baseMs: number | undefined;
}

interface Input {
  readonly items: readonly unknown[];
  readonly baseMs: number;
  at: number;
}

/** One way to store a value. */
export interface Form {
  fits(value: unknown): boolean;
  write(value: never, output: Output): void;
  read(input: Input): unknown;
}

/** A field may be absent even if its choices omit `undefined`. The first choice should be the most frequent. */
type Choices = readonly (Form | string | number | boolean | null | undefined)[];

const isCount = (value: unknown): value is number =>
  Number.isSafeInteger(value) && (value as number) >= 0 && !Object.is(value, -0);

const isPlainObject = (value: unknown): value is Record<string, unknown> =>
  typeof value === 'object' &&
  value !== null &&
  Object.getPrototypeOf(Object.getPrototypeOf(value) ?? value) === null;

function requireIntact(isIntact: boolean): asserts isIntact {
  if (!isIntact) throw storageCorrupt('a stored record has an invalid compact form');
}

function next(input: Input): unknown {
  requireIntact(input.at < input.items.length);
  return input.items[input.at++];
}

function nextInteger(input: Input): number {
  const value = next(input);
  requireIntact(Number.isSafeInteger(value));
  return value as number;
}

const implied = (fits: Form['fits'], read: () => unknown): Form => ({ fits, write() {}, read });

const constant = (known: unknown): Form =>
  implied(
    (value) => Object.is(value, known),
    () => known,
  );

const any: Form = {
  fits: (value) => value !== undefined,
  write: (value, { items }) => items.push(value),
  read: next,
};

const time: Form = {
  fits: isCount,
  write(value: number, output) {
    if (output.baseMs === undefined) output.items.unshift((output.baseMs = value));
    output.items.push(value - output.baseMs);
  },
  read: (input) => input.baseMs + nextInteger(input),
};

const list = (element: Form): Form => ({
  fits: (value) => Array.isArray(value) && value.findIndex((one) => !element.fits(one)) < 0,
  write(values: readonly never[], output) {
    for (const value of values) element.write(value, output);
    output.items.push(values.length);
  },
  read(input) {
    const values = [];
    for (let left = nextInteger(input); left > 0; left -= 1) values.push(element.read(input));
    return values.reverse();
  },
});

function map(element: Form): Form {
  const entries = list({
    fits: (entry) => element.fits((entry as unknown[])[1]),
    write([key, value]: readonly [string, never], output) {
      element.write(value, output);
      output.items.push(key);
    },
    read: (input) => [next(input), element.read(input)],
  });
  return {
    fits: (value) => isPlainObject(value) && entries.fits(Object.entries(value)),
    write: (value, output) => entries.write(Object.entries(value) as never, output),
    read: (input) => Object.fromEntries(entries.read(input) as [string, unknown][]),
  };
}

function record(table: Readonly<Record<string, Choices>>): Form {
  const fields = Object.entries(table).map(([name, given]) => {
    const choices = given.includes(undefined) ? given : [...given, undefined];
    const all = choices.map((one) => (typeof one === 'object' && one !== null ? one : constant(one)));
    return { name, all, absent: choices.indexOf(undefined) };
  });
  const codes = fields.reduce((count, { all }) => count * all.length, 1);
  assert(Number.isSafeInteger(codes), 'the choices of a record fit in one number');
  const [names, lastFirst] = [new Set(Object.keys(table)), fields.toReversed()];
  return {
    fits: isPlainObject,
    write(value: Record<string, never>, output) {
      let others: [string, unknown][] | undefined;
      let code = 0;
      for (const { name, all, absent } of lastFirst) {
        const field = value[name] as never;
        const digit = field === undefined ? absent : all.findIndex((form) => form.fits(field));
        if (digit < 0) (others ??= []).push([name, field]);
        else all[digit]?.write(field, output);
        code = code * all.length + (digit < 0 ? absent : digit);
      }
      for (const name of Object.keys(value))
        if (!names.has(name) && value[name] !== undefined) (others ??= []).push([name, value[name]]);
      if (others === undefined) output.items.push(code);
      else output.items.push(Object.fromEntries(others), -1 - code);
    },
    read(input) {
      const signed = nextInteger(input);
      const value: Record<string, unknown> = signed < 0 ? { ...(next(input) as object) } : {};
      let code = signed < 0 ? -1 - signed : signed;
      for (const { name, all, absent } of fields) {
        const digit = code % all.length;
        code = (code - digit) / all.length;
        if (digit !== absent) value[name] = all[digit]?.read(input);
      }
      requireIntact(code === 0);
      return value;
    },
  };
}

/** The parts of a table. */
export const forms: {
  readonly [Name in 'any' | 'time' | 'emptyList' | 'emptyMap']: Form;
} & { readonly list: typeof list; readonly map: typeof map; readonly record: typeof record } = {
  any,
  time,
  emptyList: implied(
    (value) => Array.isArray(value) && value.length === 0,
    () => [],
  ),
  emptyMap: implied(
    (value) => isPlainObject(value) && Object.keys(value).length === 0,
    () => ({}),
  ),
  list,
  map,
  record,
};

/**
 * Returns the compact form of a record or of a list of records, or the value itself if it doesn't fit.
 * @param baseMs - a time that is stored elsewhere, and that `fromCompactForm` gets too
 */
export function toCompactForm(form: Form, value: unknown, baseMs?: number): unknown {
  if (!form.fits(value)) return value;
  const output: Output = { items: [], baseMs };
  form.write(value as never, output);
  return output.items.reverse();
}

/**
 * Restores a value from its compact form, which is an array that starts with a number. Any other value is returned as it is.
 * @throws {@link ActorError} ACTOR_STORAGE_CORRUPT
 */
export function fromCompactForm(form: Form, stored: unknown, baseMs?: number): unknown {
  if (!Array.isArray(stored) || typeof stored[0] !== 'number') return stored;
  return form.read({ items: stored, baseMs: baseMs ?? (stored.at(-1) as number), at: 0 });
}
