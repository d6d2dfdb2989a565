// Checks for untrusted JSON values, which come from another node or from a disk.

export const isObject = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

export const isCount = (value: unknown): boolean => Number.isSafeInteger(value) && Number(value) >= 0;

/** Returns whether a value is an array of at most `max` objects, whose given fields are non-negative integers. */
export const isListOfCounts = (value: unknown, max: number, fields: readonly string[]): boolean =>
  Array.isArray(value) &&
  value.length <= max &&
  value.every((item) => isObject(item) && fields.every((field) => isCount(item[field])));
