// Copies values that leave a transaction, so that they are ordinary data and contain no drafts. Anything that is not
// plain data is passed by reference. Nothing here recurses, so cycles and any depth are safe.

import { partOf } from './part.ts';
import { copyLeaf, dataKind, type Fields, isObject, setField } from './plain-data.ts';
import { valuesMax } from './size-bounds.ts';

/** Returns a deep copy in which each draft is replaced with its current content. */
export function plainCopy<T>(value: T, contentOf?: (value: object) => object): T {
  return isObject(value) ? (copyExcept(value, undefined, contentOf) as T) : value;
}

/** Replaces the drafts in a value with plain copies. Only the containers that lead to a draft are copied. */
export function withoutDrafts<T>(value: T): T {
  if (!isObject(value)) return value;
  const holdersByObject = new Map<object, object[]>([[value, []]]);
  const leadsToDraft = new Set<object>();
  for (const holder of holdersByObject.keys()) {
    if (partOf(holder) !== undefined) {
      leadsToDraft.add(holder);
      continue;
    }
    for (const child of childrenOf(holder)) {
      if (!isObject(child)) continue;
      const holders = holdersByObject.get(child);
      if (holders === undefined) holdersByObject.set(child, [holder]);
      else holders.push(holder);
    }
  }
  if (leadsToDraft.size === 0) return value;
  for (const one of leadsToDraft)
    for (const holder of holdersByObject.get(one) ?? []) leadsToDraft.add(holder);
  return copyExcept(value, (one) => holdersByObject.has(one) && !leadsToDraft.has(one)) as T;
}

function childrenOf(value: object): Iterable<unknown> {
  const kind = dataKind(value);
  if (kind === 'object' || kind === 'array') return Object.values(value) as unknown[];
  if (kind === 'map') return [...(value as Map<unknown, unknown>)].flat();
  return kind === 'set' ? (value as Set<unknown>) : [];
}

/**
 * Returns a deep copy that has the original of each object for which `isKept` returns true.
 * @param contentOf - returns what to copy in place of an object
 */
export function copyExcept(
  root: object,
  isKept?: (value: object) => boolean,
  contentOf?: (value: object) => object,
): unknown {
  const copies = new Map<object, object>();
  /** The containers whose copies are still empty. */
  const unfilled: [content: object, copy: object][] = [];
  const copyOf = (value: unknown): unknown => {
    if (!isObject(value) || isKept?.(value) === true) return value;
    let copy = copies.get(value);
    if (copy !== undefined) return copy;
    const part = partOf(value);
    // An adopted value may hold instances from the payload, which only its facade shows as plain data.
    const content = part === undefined || part.isAdopted ? (contentOf?.(value) ?? value) : part.content();
    const kind = dataKind(content);
    if (kind === 'ref' || kind === 'opaque') return value;
    if (kind === 'leaf') copy = copyLeaf(content);
    else {
      copy = kind === 'object' ? {} : kind === 'array' ? [] : kind === 'map' ? new Map() : new Set();
      unfilled.push([content, copy]);
    }
    copies.set(value, copy);
    return copy;
  };
  const result = copyOf(root);
  for (let next = unfilled.pop(); next !== undefined; next = unfilled.pop()) fill(next[0], next[1], copyOf);
  return result;
}

function fill(content: object, copy: object, copyOf: (value: unknown) => unknown): void {
  if (Array.isArray(copy)) {
    const items = content as unknown[];
    // A sparse array may be too long to visit every index.
    if (items.length < valuesMax) items.forEach((item, at) => (copy[at] = copyOf(item)));
    else fillFields(items, copy, copyOf);
    copy.length = items.length;
  } else if (copy instanceof Map) {
    for (const [key, value] of content as Map<unknown, unknown>) copy.set(copyOf(key), copyOf(value));
  } else if (copy instanceof Set) {
    for (const member of content as Set<unknown>) copy.add(copyOf(member));
  } else fillFields(content, copy, copyOf);
}

function fillFields(content: object, copy: object, copyOf: (value: unknown) => unknown): void {
  for (const key of Object.keys(content)) setField(copy, key, copyOf((content as Fields)[key]));
}
