// The public Standard Schema interface (version 1), structurally: a schema of any library that has it can describe a
// payload, and core needs none of those libraries.

import { messageOf } from '../thrown.ts';

export interface SchemaIssue {
  readonly message: string;
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}

export type SchemaResult<T> =
  | { readonly value: T; readonly issues?: undefined }
  | { readonly issues: readonly SchemaIssue[] };

/** A schema whose input and output are one type: a payload has the same type for whoever sends it and for whoever gets it. */
export interface StandardSchema<T = unknown> {
  readonly '~standard': {
    readonly version: 1;
    readonly vendor: string;
    readonly validate: (value: unknown) => SchemaResult<T> | Promise<SchemaResult<T>>;
    readonly types?: { readonly input: T; readonly output: T } | undefined;
  };
}

/**
 * Checks a value at once. A schema that validates asynchronously is refused: waiting for it would let later messages
 * overtake this one. A schema that throws refuses the value: it must cost one message and not a whole link.
 */
export function validate<T>(schema: StandardSchema<T>, value: unknown): SchemaResult<T> {
  try {
    const result = schema['~standard'].validate(value);
    if (!('then' in result)) return result;
    result.catch(() => {});
    return refused('The schema is asynchronous; messages need one that answers at once.');
  } catch (error) {
    return refused(`The schema failed: ${messageOf(error)}`);
  }
}

const refused = (message: string): SchemaResult<never> => ({ issues: [{ message }] });

/**
 * What the schema makes of a value, or why it refuses the value. Never throws, whatever the schema is and gives.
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
    return { why: 'The schema gave a result that is none.' };
  }
}

/** The issues in one line, with the path of each: `sku: expected a string`. */
export function describeIssues(issues: readonly SchemaIssue[]): string {
  return issues
    .map(({ message, path }) => {
      const at = path?.map((step) => String(typeof step === 'object' ? step.key : step)).join('.');
      return at === undefined || at === '' ? message : `${at}: ${message}`;
    })
    .join('; ');
}
