// The formats in which a value stays a JavaScript value: for a receiver in this process, and for a payload that is
// encoded later or more than once, by when the sender may have changed it or reused its buffer.

import { convertError, errorFromParts, type ErrorParts } from './error-parts.ts';
import { copyLeaf } from './leaves.ts';
import { isSubclass, objectKind } from './object-kind.ts';
import { convertValue, type SpecialKind, type ValueFormat } from './value-rule.ts';

/**
 * Returns a value of its own type that shares nothing that can change with the original.
 * @experimental
 */
export function copySpecial(value: unknown, kind: SpecialKind): unknown {
  if (kind === 'date' || kind === 'view' || kind === 'array-buffer') return copyLeaf(value as object);
  if (kind === 'map') return new Map(value as [unknown, unknown][]);
  if (kind === 'set') return new Set(value as unknown[]);
  if (kind === 'regexp') return new RegExp((value as RegExp).source, (value as RegExp).flags);
  return kind === 'error' ? errorFromParts(value as ErrorParts) : value;
}

/**
 * The format of a plain copy.
 * @experimental
 */
export const copyFormat: ValueFormat = { encode: copySpecial, convertError };

/** Only the route that finally carries the value converts these, because it may be a custom serializer, or none. */
function isInstance(value: object): boolean {
  const kind = objectKind(value);
  return kind === 'other' || kind === 'error' || (kind !== 'view' && isSubclass(value));
}

const snapshotFormat: ValueFormat = { encode: copySpecial, passes: isInstance };

const bytesFormat: ValueFormat = {
  encode: (value, kind) => (kind === 'date' || kind === 'regexp' ? value : copySpecial(value, kind)),
  passes: isInstance,
  sharesUnchanged: true,
};

function convertOrKeep(value: unknown, format: ValueFormat): unknown {
  if (typeof value !== 'object' || value === null) return value;
  try {
    return convertValue(value, format);
  } catch {
    // The route that carries the value reports this to the sender.
    return value;
  }
}

/**
 * Returns a copy of the plain data in a value. It has the originals of class instances and functions.
 * @experimental
 */
export const snapshotOf = (value: unknown): unknown => convertOrKeep(value, snapshotFormat);

/** Like {@link snapshotOf}, but shares the objects and arrays that lead to no bytes, map or set. */
export const withOwnBytes = (value: unknown): unknown => convertOrKeep(value, bytesFormat);
