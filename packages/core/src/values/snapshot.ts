// Copies a payload that is encoded later or more than once, because by then the sender may have changed the
// payload or reused its buffer.

import { containsBytes } from './byte-search.ts';
import { classSurvivesStructuredClone, isSharedArrayBuffer, copyViewBytes } from './cloning.ts';
import { wouldLoseFieldData } from './hidden-content.ts';
import { isMarkedToMove } from './move.ts';
import { isSubclass, type ObjectKind, objectKind, usesToJson } from './object-kind.ts';

type Fields = Record<string, unknown>;

interface DeepCopyState {
  /** Maps each original to its copy, which preserves cycles and shared parts. */
  readonly copies: Map<object, unknown>;
  readonly instances: 'flatten' | 'keep';
}

/**
 * Returns a copy of a value, as `withSnapshot` makes of a payload.
 * @experimental
 */
export function snapshotOf(value: unknown, instances: 'flatten' | 'keep' = 'keep'): unknown {
  if (typeof value !== 'object' || value === null) return value;
  try {
    return deepCopy(value, { copies: new Map(), instances });
  } catch {
    // Reading the value threw an error, which the encoder will report to the sender.
    return value;
  }
}

/**
 * Returns a deep copy of the value if it contains binary data, and otherwise the value itself. Class
 * instances keep their class.
 */
export function copyIfContainsBytes(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  try {
    return containsBytes(value) ? deepCopy(value, { copies: new Map(), instances: 'keep' }) : value;
  } catch {
    // Reading the value threw an error, which the receiver will get when it reads the value.
    return value;
  }
}

/** Returns true if the snapshot refers to the original object, because a copy would not be equivalent. */
function isKeptByReference(value: object, kind: ObjectKind, { instances }: DeepCopyState): boolean {
  if (kind === 'plain' || kind === 'view') return false;
  if (instances === 'flatten') return kind === 'other' && classSurvivesStructuredClone(value);
  return kind === 'other' ? !containsBytes(value) : isSubclass(value);
}

function deepCopy(value: unknown, snapshot: DeepCopyState): unknown {
  if (typeof value !== 'object' || value === null) return value;
  const { copies, instances } = snapshot;
  const known = copies.get(value);
  if (known !== undefined) return known;
  const kind = objectKind(value);
  if (isKeptByReference(value, kind, snapshot)) return value;
  if (instances === 'flatten' && usesToJson(value, kind)) {
    const json = value.toJSON();
    if (json !== value) return deepCopy(json, snapshot);
  }
  const remember = <T>(copy: T): T => {
    copies.set(value, copy);
    return copy;
  };
  switch (kind) {
    case 'plain':
      return copyFields(remember({ ...value }), snapshot);
    case 'array':
      return copyItems(value as unknown[], snapshot);
    case 'view':
      return remember(copyView(value as ArrayBufferView));
    case 'array-buffer':
      return isMarkedToMove(value) ? value : remember((value as ArrayBuffer).slice(0));
    case 'date':
      // oxlint-disable-next-line no-restricted-globals -- no clock is read
      return remember(new Date((value as Date).getTime()));
    case 'map': {
      const map = remember(new Map<unknown, unknown>());
      for (const [key, part] of value as typeof map)
        map.set(deepCopy(key, snapshot), deepCopy(part, snapshot));
      return map;
    }
    case 'set': {
      const set = remember(new Set<unknown>());
      for (const part of value as typeof set) set.add(deepCopy(part, snapshot));
      return set;
    }
    case 'other':
      if (instances === 'keep') return copyInstance(value, snapshot);
      return wouldLoseFieldData(value) ? value : copyFields(remember({ ...value }), snapshot);
    case 'regexp':
    case 'error':
    case 'ref':
      return value;
  }
}

/**
 * Turns a shallow copy into a deep one, by replacing each field that holds an object with a copy of that
 * object.
 */
function copyFields(copy: object, snapshot: DeepCopyState): object {
  const fields = copy as Fields;
  for (const key of Object.keys(fields)) {
    const part = fields[key];
    if (typeof part === 'object') fields[key] = deepCopy(part, snapshot);
  }
  return copy;
}

function copyInstance(instance: object, snapshot: DeepCopyState): object {
  const copy = Object.create(Object.getPrototypeOf(instance) as object | null) as object;
  snapshot.copies.set(instance, copy);
  for (const key of Reflect.ownKeys(instance)) {
    const enumerable = Object.prototype.propertyIsEnumerable.call(instance, key);
    const value = deepCopy(Reflect.get(instance, key), snapshot);
    Object.defineProperty(copy, key, { value, enumerable, writable: true, configurable: true });
  }
  return copy;
}

function copyItems(items: readonly unknown[], snapshot: DeepCopyState): object {
  const copy = Object.values(items);
  if (copy.length !== items.length) {
    // The array is sparse or has named properties, like the result of `RegExp.exec`, so it is copied key by
    // key.
    const irregular = Object.assign(new Array<unknown>(items.length), items);
    snapshot.copies.set(items, irregular);
    return copyFields(irregular, snapshot);
  }
  snapshot.copies.set(items, copy);
  for (let at = 0; at < copy.length; at += 1) copy[at] = deepCopy(copy[at], snapshot);
  return copy;
}

function copyView(view: ArrayBufferView): ArrayBufferView {
  if (isMarkedToMove(view) || isSharedArrayBuffer(view.buffer)) return view;
  // The `slice` of a Buffer doesn't copy, and `Buffer.from(view)` would keep a pooled block alive.
  const isBuffer = typeof Buffer === 'function' && Buffer.isBuffer(view);
  return isBuffer ? Buffer.from(new Uint8Array(view).buffer) : copyViewBytes(view);
}
