// The schemas of the values that a pattern builds itself, and that a gateway may send to clients.

import type { StandardSchema } from '@actor/core';

/** Returns a schema that converts a value that needs no validation. */
export const mappingSchema = <T>(map: (value: T) => T): StandardSchema<T> => ({
  '~standard': { version: 1, vendor: 'actor', validate: (value) => ({ value: map(value as T) }) },
});

/** Returns a schema that removes all other fields of an object. */
export const fieldsSchema = <T extends object>(...fields: readonly (keyof T)[]): StandardSchema<T> =>
  mappingSchema(
    (value) =>
      Object.fromEntries(Object.entries(value).filter(([name]) => fields.includes(name as keyof T))) as T,
  );
