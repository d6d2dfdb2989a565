// Declares version 1 of the Standard Schema interface structurally. Any library that implements it can
// validate payloads, and core depends on none of them.

import { messageOf } from '../thrown.ts';

/** A validation problem, with the path of the invalid value. */
export interface SchemaIssue {
  readonly message: string;
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}

/** The result of a validation: the parsed value or a list of issues. */
export type SchemaResult<T> =
  | { readonly value: T; readonly issues?: undefined }
  | { readonly issues: readonly SchemaIssue[] };

/** A schema that validates a value of the type `Input`, and returns a `T`. */
export interface StandardSchema<T = unknown, Input = T> {
  readonly '~standard': {
    readonly version: 1;
    readonly vendor: string;
    readonly validate: (value: unknown) => SchemaResult<T> | Promise<SchemaResult<T>>;
    readonly types?: { readonly input: Input; readonly output: T } | undefined;
  };
}

/**
 * Validates a value synchronously. An asynchronous schema is reported as an issue, because waiting for it
 * would let later messages overtake this one. A schema that throws is reported as an issue too, so that it
 * fails one message instead of a whole link.
 */
export function validate<T>(schema: StandardSchema<T, unknown>, value: unknown): SchemaResult<T> {
  try {
    const result = schema['~standard'].validate(value);
    if (!('then' in result)) return result;
    result.catch(() => {});
    return failureResult('Asynchronous schemas are not supported. Use a synchronous schema.');
  } catch (error) {
    return failureResult(`The schema threw an error: ${messageOf(error)}`);
  }
}

const failureResult = (message: string): SchemaResult<never> => ({ issues: [{ message }] });

/**
 * Returns the parsed value, or the reason why the value is invalid. It never throws, even if the schema is
 * broken.
 * @experimental
 */
export function conform(
  schema: StandardSchema,
  value: unknown,
): { readonly value: unknown; readonly why?: undefined } | { readonly why: string } {
  try {
    const result = validate(schema, value);
    return result.issues === undefined ? result : { why: describeIssues(result.issues) };
  } catch {
    return { why: 'The schema returned an invalid result.' };
  }
}

/** Formats validation issues as one line, each with its path: `sku: expected a string`. */
export function describeIssues(issues: readonly SchemaIssue[]): string {
  return issues
    .map(({ message, path }) => {
      const at = path?.map((step) => String(typeof step === 'object' ? step.key : step)).join('.');
      return at === undefined || at === '' ? message : `${at}: ${message}`;
    })
    .join('; ');
}
