// The schemas with which a protocol declares its messages. A schema takes decoded input from a peer, and returns it with
// its type, or throws ACTOR_BAD_FRAME. It drops the fields that it doesn't declare, so a later release can add some.

import { Buffer } from 'node:buffer';
import { bad } from '@actor/core/membership';

export type Schema<T> = (input: unknown) => T;
export type Fields = Readonly<Record<string, unknown>>;

/** @param expected - describes a valid value, such as `a string` */
export const satisfying =
  <T>(expected: string, isValid: (input: unknown) => boolean): Schema<T> =>
  (input) => {
    if (!isValid(input)) throw bad(`it has a value that is not ${expected}`);
    return input as T;
  };

export const isFields = (input: unknown): input is Fields =>
  typeof input === 'object' && input !== null && Object.getPrototypeOf(input) === Object.prototype;

/** An object with any fields. */
export const fields: Schema<Fields> = satisfying('an object', isFields);
export const boolean: Schema<boolean> = satisfying('a boolean', (input) => typeof input === 'boolean');
export const bytes: Schema<Uint8Array> = satisfying('bytes', (input) => input instanceof Uint8Array);
export const string: Schema<string> = satisfying('a string', (input) => typeof input === 'string');
export const number: Schema<number> = satisfying('a finite number', Number.isFinite);

export const stringOf = (minBytes: number, maxBytes: number): Schema<string> =>
  satisfying(`a string of ${minBytes} to ${maxBytes} bytes`, (input) =>
    isWithin(Buffer.byteLength(string(input)), minBytes, maxBytes),
  );

export const numberIn = (min: number, max: number): Schema<number> =>
  satisfying(`a number from ${min} to ${max}`, (input) => isWithin(number(input), min, max));

export const integerIn = (min: number, max: number): Schema<number> =>
  satisfying(
    `an integer from ${min} to ${max}`,
    (input) => Number.isInteger(input) && isWithin(input as number, min, max),
  );

export const count: Schema<number> = integerIn(0, Number.MAX_SAFE_INTEGER);

export const oneOf = <const T>(...values: readonly T[]): Schema<T> =>
  satisfying(values.join(' or '), (input) => values.includes(input as T));

export const optional =
  <T>(schema: Schema<T>): Schema<T | undefined> =>
  (input) =>
    input === undefined ? undefined : schema(input);

/** @param itemsMax - Without it, only the limits of a frame apply. */
export function list<T>(item: Schema<T>, itemsMax: number = Infinity): Schema<readonly T[]> {
  const array = satisfying<readonly unknown[]>(
    `a list of at most ${itemsMax} items`,
    (input) => Array.isArray(input) && input.length <= itemsMax,
  );
  return (input) => array(input).map((one) => item(one));
}

export function tuple<T extends readonly unknown[]>(...items: { [K in keyof T]: Schema<T[K]> }): Schema<T> {
  const array = satisfying<readonly unknown[]>('a list', Array.isArray);
  return (input) => items.map((item, at) => item(array(input)[at])) as unknown as T;
}

/** Takes a schema for every field of `T`, so that a new field of the type doesn't compile until it is declared here. */
export function object<T>(schemas: { readonly [K in keyof T]-?: Schema<T[K]> }): Schema<T> {
  const entries = Object.entries<Schema<unknown>>(schemas);
  return (input) => {
    const given = fields(input);
    const result: Record<string, unknown> = {};
    for (const [name, schema] of entries) {
      const value = schema(given[name]);
      if (value !== undefined) result[name] = value;
    }
    return result as T;
  };
}

/** A union whose members differ in the value of the field `tag`. */
export function byTag<T>(tag: keyof T & string, members: Readonly<Record<string, Schema<T>>>): Schema<T> {
  const name = oneOf(...Object.keys(members));
  return (input) => (members[name(fields(input)[tag])] as Schema<T>)(input);
}

/** A union whose members differ in which field they have. The first field that is present selects the member. */
export function byField<T>(members: Readonly<Record<string, Schema<T>>>): Schema<T> {
  const entries = Object.entries(members);
  return (input) => {
    const [, schema] = entries.find(([name]) => name in fields(input)) ?? [];
    if (schema === undefined) throw bad('its message type is unknown');
    return schema(input);
  };
}

const isWithin = (value: number, min: number, max: number): boolean => value >= min && value <= max;
