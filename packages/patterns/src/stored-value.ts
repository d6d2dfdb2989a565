// Stores an application's value with the version of its type. The patterns convert a value when they use it, instead of
// when they read it, so that they can still delete or replace a value whose migration fails.

import { ActorError, type StandardSchema } from '@actor/core';
import { conform, optionRules as rules, type OptionRows } from '@actor/core/plugin';

/** The options of a pattern that stores values of the type `T`. Set both when you change that type. */
export interface Versioned<T> {
  /**
   * The version of the type, which is stored with each value.
   * @defaultValue 1
   */
  readonly version?: number | undefined;
  /** Converts a stored value of any earlier version to the current type. */
  readonly migrate?: ((value: never, version: number) => T) | undefined;
}

export const versionRows: OptionRows<Versioned<unknown>, 'migrate'> = {
  version: { rule: rules.whole(1), default: 1 },
  migrate: { rule: rules.callable },
};

export interface StoredValue {
  readonly value: unknown;
  readonly version: number;
}

/** Returns a stored value in the current version of its type. */
export function readValue(stored: StoredValue, { version = 1, migrate }: Versioned<unknown>): unknown {
  if (stored.version === version) return stored.value;
  if (stored.version < version && migrate !== undefined)
    return migrate(stored.value as never, stored.version);
  const why = `A stored value has version ${stored.version}, but this node has version ${version}. Deploy code that can read it.`;
  throw new ActorError('ACTOR_CONFIG_INVALID', why);
}

/** Returns why a value doesn't pass a schema, or undefined if it does or there is no schema. */
export const issueOf = (schema: StandardSchema | undefined, value: unknown): string | undefined =>
  schema && conform(schema, value).why;

/** Returns a schema that leaves a valid value unchanged, so that the final receiver's schema transforms it only once. */
export function checkingSchema<T>(findIssue: (value: T) => string | undefined): StandardSchema<T> {
  const validate = (value: unknown) => {
    const message = findIssue(value as T);
    return message === undefined ? { value: value as T } : { issues: [{ message }] };
  };
  return { '~standard': { version: 1, vendor: 'actor', validate } };
}
