// Keeps the identity of unchanged parts when a page receives a whole value instead of a patch, as after a reconnect.

import { toWire } from '@actor/core/internal';

type Parts = Record<string, unknown>;

/** Returns a string that is the same for equal values. */
export const toText = (value: unknown): string => JSON.stringify(toWire(value));

/**
 * Returns `after`, with each part replaced by the equal part of `before`, if there is one. The items of an array may
 * have moved. `after` is changed in place.
 */
export function keepEqualParts(before: unknown, after: unknown, movedItems?: Map<string, unknown>): unknown {
  if (typeof after !== 'object' || after === null || (before === undefined && !movedItems)) return after;
  const text = toText(after);
  if (text === toText(before)) return before;
  if (movedItems?.has(text)) return movedItems.get(text);
  if (ArrayBuffer.isView(after)) return after;
  const items = Array.isArray(before) ? new Map(before.map((item) => [toText(item), item])) : undefined;
  const parts = new Map(Object.entries(before ?? {}));
  for (const [key, part] of Object.entries(after))
    (after as Parts)[key] = keepEqualParts(parts.get(key), part, items);
  return after;
}
