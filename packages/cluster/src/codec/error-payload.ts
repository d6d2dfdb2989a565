// Encodes an error inside a payload as an array: the name, the message, the cause, and the errors of an
// AggregateError. The error's code and other own properties come last, and are omitted if it has none.

import { errorData, errorFromParts } from '@actor/core/internal';

/** @param error - an error that the rule for values has converted */
export function encodeError(error: Error): readonly unknown[] {
  const { name, message, code, fields } = errorData(error);
  const errors = error instanceof AggregateError ? error.errors : undefined;
  if (code !== undefined || fields !== undefined)
    return [name, message, error.cause, errors, { code, fields }];
  return errors === undefined ? [name, message, error.cause] : [name, message, error.cause, errors];
}

export function decodeError([name, message, cause, errors, extras]: readonly unknown[]): Error {
  const data = {
    ...(extras as object | undefined),
    name: name as string,
    message: typeof message === 'string' ? message : '',
  };
  return errorFromParts({ data, cause, errors: errors as unknown[] | undefined });
}
