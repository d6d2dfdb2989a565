// Applies the schemas of a presence protocol to its list. Each state and profile was parsed when its tab joined,
// possibly by another version of the application. So the schemas only decide what stays, and transform nothing again.

import { type StandardSchema, validate } from './standard-schema.ts';

interface User {
  readonly subject: string;
  readonly state: unknown;
  readonly profile?: unknown;
}

/** Removes the fields that the schemas lack, the profiles that they reject, and the users whose state they reject. */
export function filterList<L extends { readonly users: readonly User[] }>(
  list: L,
  stateSchema: StandardSchema,
  profileSchema: StandardSchema | undefined,
): L {
  const users = list.users.flatMap(({ subject, state, profile }) => {
    const shown = filter(state, stateSchema);
    const trusted = profile === undefined ? undefined : profileSchema && filter(profile, profileSchema);
    return shown ? [{ subject, state: shown.value, ...(trusted && { profile: trusted.value }) }] : [];
  });
  return { ...list, users };
}

function filter(value: unknown, schema: StandardSchema): { readonly value: unknown } | undefined {
  const result = validate(schema, value);
  return result.issues === undefined ? { value: keepFields(value, result.value) } : undefined;
}

const isObject = (value: unknown): value is Record<string, unknown> =>
  Object.prototype.toString.call(value) === '[object Object]';

/** Returns the fields of `parsed`, each with its content in `value` if it has any. */
function keepFields(value: unknown, parsed: unknown): unknown {
  if (Array.isArray(value) && Array.isArray(parsed))
    return value.slice(0, parsed.length).map((item, index) => keepFields(item, parsed[index]));
  if (!isObject(value) || !isObject(parsed)) return value;
  return Object.fromEntries(
    Object.entries(parsed).map(([key, part]) => [
      key,
      Object.hasOwn(value, key) ? keepFields(value[key], part) : part,
    ]),
  );
}
