// Computes the differences between two states that were prepared for display.

import type { HistoryStep, Shown } from './questions.ts';
import { isPlainObject } from './display-json.ts';

type Change = HistoryStep['changes'][number];

/** Yields the differences in field order. It is lazy, so the caller can stop at any limit. */
export function* diffValues(before: Shown, after: Shown, path = ''): Generator<Change> {
  if (isSameJson(before, after)) return;
  const [beforeItems, afterItems] = [childrenOf(before), childrenOf(after)];
  if (Array.isArray(before) && Array.isArray(after)) yield* diffArrays(before, after, path);
  else if (beforeItems === undefined || afterItems === undefined) yield { path, before, after };
  else
    for (const segment of new Set([...beforeItems.keys(), ...afterItems.keys()]))
      yield* diffValues(
        beforeItems.get(segment),
        afterItems.get(segment),
        path === '' ? segment.replace(/^\./, '') : path + segment,
      );
}

/** Compares two arrays. An inserted or removed item counts as one change, although the later items shift. */
function* diffArrays(before: readonly Shown[], after: readonly Shown[], path: string): Generator<Change> {
  const shortest = Math.min(before.length, after.length);
  let [head, tail] = [0, 0];
  while (head < shortest && isSameJson(before[head], after[head])) head += 1;
  while (head + tail < shortest && isSameJson(before.at(-1 - tail), after.at(-1 - tail))) tail += 1;
  const [beforeItems, afterItems] = [
    before.slice(head, before.length - tail),
    after.slice(head, after.length - tail),
  ];
  for (let at = 0; at < Math.max(beforeItems.length, afterItems.length); at += 1)
    yield* diffValues(beforeItems[at], afterItems[at], `${path}[${head + at}]`);
}

/** Returns the children of an object, map or set, keyed by path segment. Returns undefined for any other value. */
function childrenOf(value: Shown): ReadonlyMap<string, Shown> | undefined {
  if (!isPlainObject(value)) return undefined;
  const keys = Object.keys(value);
  const segment = (key: Shown): string => `[${JSON.stringify(key)}]`;
  if (keys.length !== 1 || keys[0]?.startsWith('$') !== true)
    return new Map(keys.map((key) => [/^[\w$]+$/.test(key) ? `.${key}` : segment(key), value[key]]));
  const { $map, $set } = value as { $map?: readonly Shown[]; $set?: readonly Shown[] };
  if ($set !== undefined) return new Map($set.map((item) => [segment(item), item]));
  return (
    $map && new Map($map.map((item) => (Array.isArray(item) ? [segment(item[0]), item[1]] : ['…', item])))
  );
}

export const isSameJson = (a: Shown, b: Shown): boolean => a === b || JSON.stringify(a) === JSON.stringify(b);
