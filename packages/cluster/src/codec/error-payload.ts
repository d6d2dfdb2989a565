// Encodes an error inside a payload as an array: the name, the message, the cause, and the errors of an
// AggregateError. The error's code and other own properties come last, so that nodes of the oldest supported
// release, which don't know them, can ignore them.

import { errorData, errorFrom } from '@actor/core/internal';

export function errorToParts(error: Error): readonly unknown[] {
  const { name, message, code, fields } = errorData(error);
  const errors = aggregatedErrors(error);
  if (code !== undefined || fields !== undefined)
    return [name, message, error.cause, errors, { code, fields }];
  return errors === undefined ? [name, message, error.cause] : [name, message, error.cause, errors];
}

/** Returns the errors of an AggregateError from any realm. */
export function aggregatedErrors(error: Error): unknown {
  const isAggregate = error instanceof AggregateError || error.name === 'AggregateError';
  return isAggregate ? (error as AggregateError).errors : undefined;
}

export function errorFromParts([name, message, cause, errors, extras]: readonly unknown[]): Error {
  const text = typeof message === 'string' ? message : '';
  const error = errorFrom({ ...(extras as object | undefined), name, message: text }) ?? new Error(text);
  if (cause !== undefined) defineNonEnumerable(error, 'cause', cause);
  if (error instanceof AggregateError && Array.isArray(errors)) defineNonEnumerable(error, 'errors', errors);
  return error;
}

/** Defines a non-enumerable property, as the Error constructor does. */
function defineNonEnumerable(error: Error, key: string, value: unknown): void {
  Object.defineProperty(error, key, { value, writable: true, configurable: true, enumerable: false });
}
