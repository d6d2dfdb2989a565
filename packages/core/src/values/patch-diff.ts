// Computes the patch between two results of `toWire`. A tagged value, such as a date or a map, is replaced whole, so
// that a patch decoded with `fromWire` also applies to the decoded value.

import type { Patch, PatchOperation, PatchPath } from './patch.ts';
import { align, type Hunk } from './patch-align.ts';

type Fields = Readonly<Record<string, unknown>>;

/** A shorter string is replaced, because a splice would save nothing. */
const splicedStringLengthMin = 32;
/** If more adjacent items differ, the range is mostly new, and one splice replaces the rest of it. */
const adjacentChangesMax = 1_024;

/**
 * Returns the patch that turns one JSON value into another, including the order of keys. It is empty if they are equal.
 * @experimental
 */
export function diff(before: unknown, after: unknown): Patch {
  const patch: PatchOperation[] = [];
  if (!isEqual(before, after)) addChanges(before, after, [], patch);
  return patch;
}

/** Adds the operations for two values that are known to differ. */
function addChanges(before: unknown, after: unknown, path: PatchPath, patch: PatchOperation[]): void {
  if (typeof before === 'string' && typeof after === 'string' && isExtension(before, after))
    patch.push([path, before.length, 0, after.slice(before.length)]);
  else if (Array.isArray(before) && Array.isArray(after)) addArrayChanges(before, after, path, patch);
  else if (isUntaggedObject(before) && isUntaggedObject(after) && keepsKeyOrder(before, after))
    addFieldChanges(before, after, path, patch);
  else patch.push([path, after]);
}

function addFieldChanges(before: Fields, after: Fields, path: PatchPath, patch: PatchOperation[]): void {
  for (const key of Object.keys(before)) if (!Object.hasOwn(after, key)) patch.push([[...path, key]]);
  for (const key of Object.keys(after)) {
    if (!Object.hasOwn(before, key)) patch.push([[...path, key], after[key]]);
    else if (!isEqual(before[key], after[key])) addChanges(before[key], after[key], [...path, key], patch);
  }
}

/** Skips the common start and end, and aligns the rest. Within a hunk, the items at the same offset are compared. */
function addArrayChanges(
  before: readonly unknown[],
  after: readonly unknown[],
  path: PatchPath,
  patch: PatchOperation[],
): void {
  let [start, beforeEnd, afterEnd] = [0, before.length, after.length];
  const hasItems = (): boolean => start < beforeEnd && start < afterEnd;
  while (hasItems() && isEqual(before[start], after[start])) start += 1;
  for (; hasItems() && isEqual(before[beforeEnd - 1], after[afterEnd - 1]); afterEnd -= 1) beforeEnd -= 1;
  const [oldItems, newItems] = [before.slice(start, beforeEnd), after.slice(start, afterEnd)];
  for (const { from, to, removed, inserted, isRest } of hunksOf(oldItems, newItems)) {
    const paired = isRest === true ? 0 : Math.min(removed, inserted, adjacentChangesMax);
    for (let at = 0; at < paired; at += 1) {
      const [oldItem, newItem] = [oldItems[from + at], newItems[to + at]];
      if (!isEqual(oldItem, newItem)) addChanges(oldItem, newItem, [...path, start + to + at], patch);
    }
    if (paired < removed || paired < inserted)
      patch.push([path, start + to + paired, removed - paired, newItems.slice(to + paired, to + inserted)]);
  }
}

function hunksOf(before: readonly unknown[], after: readonly unknown[]): readonly Hunk[] {
  const [removed, inserted] = [before.length, after.length];
  // Numbering the items encodes them, which is wasted if there is only one way to align them.
  if (removed * inserted <= 1) return [{ from: 0, to: 0, removed, inserted }];
  const numbers = new Map<string, number>();
  const numberOf = (item: unknown): number => {
    const text = JSON.stringify(item);
    const number = numbers.get(text) ?? numbers.size;
    numbers.set(text, number);
    return number;
  };
  return align(before.map(numberOf), after.map(numberOf));
}

function isExtension(before: string, after: string): boolean {
  return before.length >= splicedStringLengthMin && after.startsWith(before);
}

function isUntaggedObject(value: unknown): value is Fields {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return false;
  const keys = Object.keys(value);
  return keys.length !== 1 || keys[0]?.[0] !== '$';
}

/** Returns true if deleting and adding keys gives the key order of `after`. */
function keepsKeyOrder(before: Fields, after: Fields): boolean {
  const keys = Object.keys(after);
  // An object is built because JavaScript puts integer keys first, wherever they were added.
  const patched = Object.create(null) as Record<string, true>;
  for (const key of Object.keys(before)) if (Object.hasOwn(after, key)) patched[key] = true;
  for (const key of keys) patched[key] = true;
  return Object.keys(patched).every((key, index) => key === keys[index]);
}

function isEqual(left: unknown, right: unknown): boolean {
  if (left === right) return true;
  if (typeof left !== 'object' || typeof right !== 'object' || left === null || right === null) return false;
  if (Array.isArray(left) !== Array.isArray(right)) return false;
  if (Array.isArray(left) && Array.isArray(right))
    return left.length === right.length && left.every((item, index) => isEqual(item, right[index]));
  const leftKeys = Object.keys(left);
  const rightKeys = Object.keys(right);
  return (
    leftKeys.length === rightKeys.length &&
    leftKeys.every(
      (key, index) => key === rightKeys[index] && isEqual((left as Fields)[key], (right as Fields)[key]),
    )
  );
}
