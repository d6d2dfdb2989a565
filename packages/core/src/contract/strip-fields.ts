// Applies a schema to a value that another node has already parsed, possibly with another version of that schema.

import { type StandardSchema, validate } from './standard-schema.ts';

/**
 * Removes the fields that the schema doesn't declare, and repeats none of its transforms. A value that the schema
 * rejects is returned unchanged, because a schema that transforms need not accept its own output.
 * @experimental
 */
export function stripFields(schema: StandardSchema, value: unknown): unknown {
  const result = validate(schema, value);
  return result.issues === undefined ? keepFields(value, result.value) : value;
}

const isObject = (value: unknown): value is Record<string, unknown> =>
  Object.prototype.toString.call(value) === '[object Object]';

/** Returns the fields of `parsed`, each with its content in `value` if it has any. */
function keepFields(value: unknown, parsed: unknown): unknown {
  if (Array.isArray(value) && Array.isArray(parsed) && value.length === parsed.length)
    return value.map((item, index) => keepFields(item, parsed[index]));
  if (value instanceof Map && parsed instanceof Map)
    return new Map(keepFields([...value], [...parsed]) as [unknown, unknown][]);
  if (value instanceof Set && parsed instanceof Set)
    return new Set(keepFields([...value], [...parsed]) as unknown[]);
  if (!isObject(value) || !isObject(parsed)) return value;
  return Object.fromEntries(
    Object.entries(parsed).map(([key, part]) => [
      key,
      Object.hasOwn(value, key) ? keepFields(value[key], part) : part,
    ]),
  );
}
