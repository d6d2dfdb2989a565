// The part of the rule for values that concerns errors: what arrives of one, and the error that reports a rejection.

import { ActorError, isActorError } from '../errors.ts';
import { originalError, reduceError } from '../reduce-error.ts';
import { define, hasFieldsForCaller, isError } from '../thrown.ts';
// oxlint-disable-next-line no-restricted-imports -- that file is a table of strings
import { upgradeHint } from '../options/upgrade-steps.ts';
import { type ErrorData, errorFields, errorFrom, isRebuilt } from './error-data.ts';
import { ValueRejection, type ValueWalk } from './value-rule.ts';

/** What arrives of an error. `data`, `cause` and `errors` are already in the form that the format gives them. */
export interface ErrorParts {
  readonly data: ErrorData;
  readonly cause: unknown;
  readonly errors: readonly unknown[] | undefined;
  readonly original: Error;
}

/** Returns true for an error that the library has created, reduced or rebuilt, or whose fields are meant for callers. */
const keepsFields = (error: Error): boolean =>
  isActorError(error) || hasFieldsForCaller in error || isRebuilt(error) || originalError(error) !== error;

/**
 * Returns what arrives of an error. It is reduced as a thrown one is, because `Promise.allSettled` turns those into values.
 * A cause or a member that can't cross is left out.
 * @experimental
 */
export function convertError(original: Error, walk: ValueWalk, depth: number): ErrorParts {
  const enclosingErrors = (walk.enclosingErrors ??= new Set());
  if (enclosingErrors.has(original)) throw new ValueRejection('it contains itself');
  const error = keepsFields(original) ? original : reduceError(original, { isForCaller: true });
  const convert = (part: unknown): unknown => walk.convertOrOmit(part, depth);
  const { errors, name } = error as AggregateError;
  // The cause of the library's own error may be any object that a handler has thrown.
  const isOwnCause = isRebuilt(error) || hasFieldsForCaller in error;
  const isData = Object(error.cause) === error.cause && !isError(error.cause) && !isOwnCause;
  const { cause } = isData ? reduceError(error) : error;
  const hasMembers = (error instanceof AggregateError || name === 'AggregateError') && Array.isArray(errors);
  const data = convert(errorFields(error)) as ErrorData | undefined;
  if (data === undefined) throw new ValueRejection('it nests too deeply');
  enclosingErrors.add(original);
  try {
    const members = hasMembers ? Array.from(errors, convert) : undefined;
    return { data, cause: cause === undefined ? cause : convert(cause), errors: members, original };
  } finally {
    enclosingErrors.delete(original);
  }
}

/**
 * Rebuilds an error that was part of a value.
 * @experimental
 */
export function errorFromParts({ data, cause, errors }: Omit<ErrorParts, 'original'>): Error {
  const error = errorFrom(data) ?? new Error(data.message);
  if (cause !== undefined) define(error, 'cause', cause);
  if (error instanceof AggregateError && Array.isArray(errors)) define(error, 'errors', errors);
  return error;
}

/**
 * Returns the error with which a route reports a rejection.
 * @param root - the name of the whole value, with which the path starts
 * @experimental
 */
export function rejectionError(rejection: ValueRejection, root: string, verb: string): ActorError {
  const { path, why, cause } = rejection;
  const message = `${root}${path} can't be ${verb}: ${why}${upgradeHintFor(rejection)}.`;
  return new ActorError('ACTOR_NOT_SERIALIZABLE', message, {
    details: { path: root + path },
    ...(cause !== undefined && { cause }),
  });
}

/**
 * Returns the end of a message about a value that the previous release has accepted, and otherwise an empty string.
 * @experimental
 */
export const upgradeHintFor = ({ isInstance }: ValueRejection): string =>
  isInstance ? ` (${upgradeHint('payloads')})` : '';
