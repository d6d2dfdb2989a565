// Converts errors to and from the plain data that is sent between nodes. Applications can throw anything and
// peers can send anything, so these functions never throw.

import { ActorError, isActorErrorCode, type RefusalName } from '../errors.ts';
import { isRecord } from '../record.ts';
import { PlainDataCopier } from './plain-data-copier.ts';
import { define, errorClassOf, isError, messageOf } from '../thrown.ts';

/**
 * The code, name and message of an error, which are safe to pass to any caller.
 * @experimental
 */
export interface ErrorHead {
  readonly code?: string | number;
  readonly name: string;
  readonly message: string;
}

/**
 * The serializable form of an error, as it is sent to another node.
 * @experimental
 */
export interface ErrorData extends ErrorHead {
  /** The error's other properties, as far as they are plain data. */
  readonly fields?: Readonly<Record<string, unknown>>;
  readonly cause?: ErrorData;
  /**
   * The error's `cause`, if that is not itself an error. It is set for an error that is part of a payload or
   * reply, or that is passed between threads. {@link errorData} never sets it.
   */
  readonly causeValue?: unknown;
  /**
   * The `errors` of an AggregateError. They are set for an error that is part of a payload or reply, or that
   * is passed between threads. {@link errorData} never sets them.
   */
  readonly errors?: readonly (ErrorData | { readonly value: unknown })[];
}

/** The size limit for the properties of an error and all of its causes together. */
const fieldsMaxBytes = 4_096;
/** The maximum depth of the `cause` chain that is serialized. */
export const causesMax = 4;

const reservedKeys = new Set(['name', 'message', 'code', 'stack', 'cause']);

/**
 * Converts any thrown value to its serializable form.
 * @experimental
 */
export function errorData(error: unknown): ErrorData {
  return serializeError(error, new PlainDataCopier(fieldsMaxBytes), causesMax);
}

/** Like {@link errorData}, but without the cause. */
export const errorFields = (error: Error): ErrorData =>
  serializeError(error, new PlainDataCopier(fieldsMaxBytes), 0);

/**
 * Like {@link errorData}, but the result also includes a cause that is not an error, and the members of an
 * AggregateError. It is used for errors that a handler in another thread throws.
 */
export function serializeErrorWithAllCauses(error: unknown, causesLeft: number = causesMax): ErrorData {
  const data = serializeError(error, new PlainDataCopier(fieldsMaxBytes), 0);
  const convertNested = (value: unknown): ErrorData | { readonly value: unknown } =>
    isError(value)
      ? serializeErrorWithAllCauses(value, causesLeft - 1)
      : { value: new PlainDataCopier(fieldsMaxBytes).copyFields({ value }, reservedKeys)?.['value'] };
  try {
    if (!isError(error) || causesLeft === 0) return data;
    const cause = convertNested(error.cause);
    const errors: unknown = data.name === 'AggregateError' && (error as AggregateError).errors;
    return {
      ...data,
      ...('name' in cause ? { cause } : cause.value !== undefined && { causeValue: cause.value }),
      ...(Array.isArray(errors) && { errors: errors.map(convertNested) }),
    };
  } catch {
    return data;
  }
}

function serializeError(error: unknown, copies: PlainDataCopier, causesLeft: number): ErrorData {
  const head = errorHead(error);
  // Any value can be thrown, including one that throws when it is inspected.
  try {
    if (!isError(error)) return head;
    const { cause } = error;
    const fields = copies.copyFields(error, reservedKeys);
    return {
      ...head,
      ...(fields !== undefined && { fields }),
      ...(isError(cause) && causesLeft > 0 && { cause: serializeError(cause, copies, causesLeft - 1) }),
    };
  } catch {
    return head;
  }
}

/**
 * Returns the code, name and message of any thrown value.
 * @experimental
 */
export function errorHead(error: unknown): ErrorHead {
  if (!isError(error)) return { name: typeof error, message: messageOf(error) };
  try {
    const code: unknown = 'code' in error ? error.code : undefined;
    const hasCode = typeof code === 'string' || typeof code === 'number';
    return { ...(hasCode && { code }), name: String(error.name), message: messageOf(error) };
  } catch {
    return { name: typeof error, message: messageOf(error) };
  }
}

/**
 * Rebuilds an error from its serialized form, or returns undefined if the data is not one. Built-in error
 * classes and `ActorError` keep their class, and all others become `Error`.
 * @experimental
 */
export function errorFrom(data: unknown, causesLeft: number = causesMax): Error | undefined {
  if (!isRecord(data)) return undefined;
  const { name, message, code } = data;
  if (typeof name !== 'string' || typeof message !== 'string') return undefined;
  const fields = isRecord(data['fields']) ? data['fields'] : {};
  const convertNested = (one: unknown): Error | undefined =>
    causesLeft > 0 ? errorFrom(one, causesLeft - 1) : undefined;
  const cause = convertNested(data['cause']) ?? data['causeValue'];
  const members: readonly unknown[] = Array.isArray(data['errors']) ? data['errors'] : [];
  const errors = members.map((one) => convertNested(one) ?? (isRecord(one) ? one['value'] : undefined));
  const options = cause === undefined ? {} : { cause };
  if (name === 'ActorError' && isActorErrorCode(code))
    return new ActorError(code, message, { ...toActorErrorOptions(fields), ...options });
  const error =
    name === 'AggregateError'
      ? new AggregateError(errors, message, options)
      : new (errorClassOf(name))(message, options);
  // A stack trace that points to this decoder would be useless.
  define(error, 'stack', `${name}: ${message}`);
  if (error.name !== name) define(error, 'name', name);
  if (typeof code === 'string' || typeof code === 'number') define(error, 'code', code, true);
  for (const [key, value] of Object.entries(fields))
    if (!reservedKeys.has(key)) define(error, key, value, true);
  rebuiltErrors.add(error);
  return error;
}

const rebuiltErrors = new WeakSet<Error>();

/** Returns true for a result of {@link errorFrom}. Its fields have crossed a boundary before, and may be stored data. */
export const isRebuilt = (error: Error): boolean => rebuiltErrors.has(error);

function toActorErrorOptions({ details, outcome, refusal }: Readonly<Record<string, unknown>>): object {
  return {
    ...(isRecord(details) && { details }),
    ...((outcome === 'none' || outcome === 'unknown') && { outcome }),
    ...(isRefusalName(refusal) && { refusal }),
  };
}

/**
 * Returns true if the value has the shape of a {@link RefusalName}.
 * @experimental
 */
export function isRefusalName(value: unknown): value is RefusalName {
  if (!isRecord(value)) return false;
  const { protocol, name, actor } = value;
  return [protocol, name, actor ?? ''].every((text) => typeof text === 'string');
}
