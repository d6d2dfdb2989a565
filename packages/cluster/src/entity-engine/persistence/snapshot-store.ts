// Presents a snapshot as a read-only store, so that code which reads a store can read a snapshot instead.

import { ActorError, type StateStore } from '@actor/core';
import type { StateSnapshot } from '@actor/core/plugin';

/**
 * Opens a snapshot of a store. Resolves with undefined if it has none, or if the snapshot would bypass a wrapper.
 * @param live - the store behind its adapter, which answers the calls that a snapshot doesn't have
 */
export async function openSnapshotStore(
  store: StateStore,
  live: Pick<StateStore, 'index' | 'eventsAfter'>,
): Promise<StateStore | undefined> {
  const isReadOverridden = Object.hasOwn(store, 'read') && 'read' in Object(Object.getPrototypeOf(store));
  // A store that was written before snapshots existed may have an unrelated member of that name.
  if (typeof store.snapshot !== 'function' || isReadOverridden) return undefined;
  const snapshot: Partial<StateSnapshot> | undefined = await store.snapshot();
  if (snapshot?.store === store) return toStore(snapshot as StateSnapshot, live);
  await snapshot?.release?.();
  return undefined;
}

/** Opens a snapshot of the store behind a wrapper, if it has one that can be scanned for damage. */
export async function openVerifiableStore(backend: StateStore): Promise<StateStore | undefined> {
  if (typeof backend.snapshot !== 'function') return undefined;
  const snapshot: Partial<StateSnapshot> | undefined = await backend.snapshot();
  if (snapshot?.index?.verify !== undefined) return toStore(snapshot as StateSnapshot, backend);
  await snapshot?.release?.();
  return undefined;
}

const unsupported = (): Promise<never> =>
  Promise.reject(new ActorError('ACTOR_ASSERTION', 'A snapshot of a store does not support this call.'));

function toStore(snapshot: StateSnapshot, live: Pick<StateStore, 'index' | 'eventsAfter'>): StateStore {
  const { store, index, queue, items } = snapshot;
  const stop = (): Promise<void> => snapshot.release();
  return {
    scope: store.scope,
    valueMaxBytes: store.valueMaxBytes,
    format: store.format,
    start: () => Promise.resolve(),
    stop,
    [Symbol.asyncDispose]: stop,
    ...{ load: unsupported, save: unsupported, append: unsupported, delete: unsupported },
    read: (key) => snapshot.read(key),
    eventsAfter: live.eventsAfter,
    eventsOf: snapshot.eventsOf?.bind(snapshot),
    index: live.index &&
      index && {
        ...live.index,
        keys: index.keys.bind(index),
        due: index.due.bind(index),
        tombstones: index.tombstones?.bind(index),
        otherKinds: index.otherKinds?.bind(index),
        verify: index.verify?.bind(index),
      },
    queue: queue && {
      count: unsupported,
      update: unsupported,
      read: queue.read.bind(queue),
      heads: queue.heads.bind(queue),
    },
    items: items && { get: unsupported, clear: unsupported, range: items.range.bind(items) },
  };
}
