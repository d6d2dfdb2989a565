// Copies the payload of a message that leaves its thread but is not encoded at once, or may be encoded again. By then the sender may have
// changed the payload or reused its buffer.

import { Envelope } from '../contract/envelope.ts';
import { hidesContent } from '../contract/hidden-content.ts';
import { objectKind } from '../contract/object-kind.ts';
import { isMarkedToMove } from './move.ts';
import { isShared, partOf } from './payload.ts';

type Fields = Record<string, unknown>;

interface Snapshot {
  /** Maps each original to its copy, which preserves cycles and shared parts. */
  readonly copies: Map<object, unknown>;
  readonly instances: 'flatten' | 'keep';
}

const builtInPrototypes: ReadonlySet<unknown> = new Set(
  // oxlint-disable-next-line no-restricted-globals -- no clock is read
  [Object, Array, Map, Set, Date, ArrayBuffer].map(({ prototype }) => prototype as unknown),
);

/**
 * Returns the envelope with a copy of its payload. Shared memory and bytes marked by `move` are not copied.
 * @param instances - `flatten` copies the public fields of a class instance, as a thread gets them. `keep` leaves it for a serializer.
 * @experimental
 */
export function withSnapshot(envelope: Envelope, instances: 'flatten' | 'keep'): Envelope {
  const { method, payload, sender, reply, headers } = envelope;
  if (typeof payload !== 'object' || payload === null) return envelope;
  try {
    return new Envelope(method, copyOf(payload, { copies: new Map(), instances }), sender, reply, headers);
  } catch {
    // The payload throws when it is read. Encoding it reports that to the sender.
    return envelope;
  }
}

function copyOf(value: unknown, snapshot: Snapshot): unknown {
  if (typeof value !== 'object' || value === null) return value;
  const { copies, instances } = snapshot;
  const known = copies.get(value);
  if (known !== undefined) return known;
  const kind = objectKind(value);
  if (instances === 'keep' && kind !== 'view' && !builtInPrototypes.has(Object.getPrototypeOf(value)))
    return value;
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
      for (const [key, part] of value as typeof map) map.set(copyOf(key, snapshot), copyOf(part, snapshot));
      return map;
    }
    case 'set': {
      const set = remember(new Set<unknown>());
      for (const part of value as typeof set) set.add(copyOf(part, snapshot));
      return set;
    }
    case 'other':
      return hidesContent(value) ? value : copyFields(remember({ ...value }), snapshot);
    case 'regexp':
    case 'error':
    case 'ref':
      return value;
  }
}

/** Replaces the objects in a shallow copy by copies of their own. */
function copyFields(copy: object, snapshot: Snapshot): object {
  const fields = copy as Fields;
  for (const key of Object.keys(fields)) {
    const part = fields[key];
    if (typeof part === 'object') fields[key] = copyOf(part, snapshot);
  }
  return copy;
}

function copyItems(items: readonly unknown[], snapshot: Snapshot): object {
  const copy = Object.values(items);
  if (copy.length !== items.length) {
    // The array has holes, or named properties as the result of a regular expression does.
    const irregular = Object.assign(new Array<unknown>(items.length), items);
    snapshot.copies.set(items, irregular);
    return copyFields(irregular, snapshot);
  }
  snapshot.copies.set(items, copy);
  for (let at = 0; at < copy.length; at += 1) copy[at] = copyOf(copy[at], snapshot);
  return copy;
}

function copyView(view: ArrayBufferView): ArrayBufferView {
  if (isMarkedToMove(view) || isShared(view.buffer)) return view;
  // The `slice` of a Buffer doesn't copy, and `Buffer.from(view)` would keep a pooled block alive.
  return Buffer.isBuffer(view) ? Buffer.from(new Uint8Array(view).buffer) : partOf(view);
}
