// An error as plain data, which is what of it travels to another node, and the error that is made of that there. What a program
// throws may be anything, and so may what a peer sends: neither makes this throw.

import { ActorError, isActorErrorCode, type RefusalName } from '../errors.ts';
import { PlainCopies } from './plain-copies.ts';
import { isError, messageOf } from '../thrown.ts';

/**
 * What anybody may be told of an error.
 * @experimental
 */
export interface ErrorHead {
  readonly code?: string | number;
  readonly name: string;
  readonly message: string;
}

/**
 * What is left of an error on its way to another node.
 * @experimental
 */
export interface ErrorData extends ErrorHead {
  /** What else it has, where that is plain data. */
  readonly fields?: Readonly<Record<string, unknown>>;
  readonly cause?: ErrorData;
  /** A cause that is not an error. Only an error inside a value has it. */
  readonly causeValue?: unknown;
  /** The members of an AggregateError. Only an error inside a value has them. */
  readonly errors?: readonly (ErrorData | { readonly value: unknown })[];
}

/** For the fields of an error and its causes together. */
const fieldsMaxBytes = 4_096;
/** How many causes travel, each that of the one before. */
export const causesMax = 4;

const notFields = new Set(['name', 'message', 'code', 'stack', 'cause']);

/** @experimental */
export function errorData(error: unknown): ErrorData {
  return dataOf(error, new PlainCopies(fieldsMaxBytes), causesMax);
}

/** Like {@link errorData}, for an error inside a value. It also has a plain cause that is not an error, and the members of an AggregateError. */
export function errorValueData(error: unknown, causesLeft: number = causesMax): ErrorData {
  const data = dataOf(error, new PlainCopies(fieldsMaxBytes), 0);
  const part = (value: unknown): ErrorData | { readonly value: unknown } =>
    isError(value)
      ? errorValueData(value, causesLeft - 1)
      : { value: new PlainCopies(fieldsMaxBytes).fieldsOf({ value }, notFields)?.['value'] };
  try {
    if (!isError(error) || causesLeft === 0) return data;
    const cause = part(error.cause);
    const errors: unknown = data.name === 'AggregateError' && (error as AggregateError).errors;
    return {
      ...data,
      ...('name' in cause ? { cause } : cause.value !== undefined && { causeValue: cause.value }),
      ...(Array.isArray(errors) && { errors: errors.map(part) }),
    };
  } catch {
    return data;
  }
}

function dataOf(error: unknown, copies: PlainCopies, causesLeft: number): ErrorData {
  const head = errorHead(error);
  // Anything can be thrown, also what throws when it is looked at.
  try {
    if (!isError(error)) return head;
    const { cause } = error;
    const fields = copies.fieldsOf(error, notFields);
    return {
      ...head,
      ...(fields !== undefined && { fields }),
      ...(isError(cause) && causesLeft > 0 && { cause: dataOf(cause, copies, causesLeft - 1) }),
    };
  } catch {
    return head;
  }
}

/** @experimental */
export function errorHead(error: unknown): ErrorHead {
  if (!isError(error)) return { name: typeof error, message: messageOf(error) };
  try {
    const code: unknown = 'code' in error ? error.code : undefined;
    const isCoded = typeof code === 'string' || typeof code === 'number';
    return { ...(isCoded && { code }), name: String(error.name), message: messageOf(error) };
  } catch {
    return { name: typeof error, message: messageOf(error) };
  }
}

const natives: ReadonlyMap<unknown, ErrorConstructor> = new Map(
  [Error, EvalError, RangeError, ReferenceError, SyntaxError, TypeError, URIError].map((one) => [
    one.name,
    one,
  ]),
);

/**
 * The error that the data are of; undefined when they are of none. It is an instance of its class for the classes of JavaScript and for
 * `ActorError`, and of `Error` for any other.
 * @experimental
 */
export function errorFrom(data: unknown, causesLeft: number = causesMax): Error | undefined {
  if (!isRecord(data)) return undefined;
  const { name, message, code } = data;
  if (typeof name !== 'string' || typeof message !== 'string') return undefined;
  const fields = isRecord(data['fields']) ? data['fields'] : {};
  const part = (one: unknown): Error | undefined =>
    causesLeft > 0 ? errorFrom(one, causesLeft - 1) : undefined;
  const cause = part(data['cause']) ?? data['causeValue'];
  const members: readonly unknown[] = Array.isArray(data['errors']) ? data['errors'] : [];
  const errors = members.map((one) => part(one) ?? (isRecord(one) ? one['value'] : undefined));
  const options = cause === undefined ? {} : { cause };
  if (name === 'ActorError' && isActorErrorCode(code))
    return new ActorError(code, message, { ...actorFields(fields), ...options });
  const error =
    name === 'AggregateError'
      ? new AggregateError(errors, message, options)
      : new (natives.get(name) ?? Error)(message, options);
  // The place where it was made here says nothing.
  hide(error, 'stack', `${name}: ${message}`);
  if (error.name !== name) hide(error, 'name', name);
  if (typeof code === 'string' || typeof code === 'number') show(error, 'code', code);
  for (const [key, value] of Object.entries(fields)) if (!notFields.has(key)) show(error, key, value);
  return error;
}

function actorFields({ details, outcome, refusal }: Readonly<Record<string, unknown>>): object {
  return {
    ...(isRecord(details) && { details }),
    ...((outcome === 'none' || outcome === 'unknown') && { outcome }),
    ...(isRefusalName(refusal) && { refusal }),
  };
}

/** @experimental */
export function isRefusalName(value: unknown): value is RefusalName {
  if (!isRecord(value)) return false;
  const { protocol, name, actor } = value;
  return [protocol, name, actor ?? ''].every((text) => typeof text === 'string');
}

const isRecord = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

/** As a field that a program sets: a key like `__proto__` is a key. */
const show = (error: Error, key: string, value: unknown): void => define(error, key, value, true);
const hide = (error: Error, key: string, value: unknown): void => define(error, key, value, false);

function define(error: Error, key: string, value: unknown, enumerable: boolean): void {
  Object.defineProperty(error, key, { value, enumerable, writable: true, configurable: true });
}
