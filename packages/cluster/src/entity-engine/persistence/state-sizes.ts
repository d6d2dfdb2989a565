// Decides from the size of a stored state when a snapshot must replace its events, and when an event is too large.

import type { ActorError } from '@actor/core';
import type { KeptState } from '@actor/core/internal';
import { eventHeadBytes, stateRefused } from '@actor/core/plugin';
import type { EntityStateOptions } from './state-holder.ts';

/**
 * The number of events after which a snapshot replaces them. The events must also have reached
 * `snapshotMinFraction` of the last snapshot's size, so that a large state gets fewer snapshots and the cost
 * per event stays constant.
 */
const snapshotMinEvents = 100;
const snapshotMinFraction = 0.25;
/**
 * The fraction of the store's `valueMaxBytes` that an entity's events may use before a snapshot replaces
 * them.
 */
const eventsMaxFraction = 0.25;
/**
 * The fraction of `valueMaxBytes` at which a stored state counts as nearly full. From then on, each new event
 * is checked to ensure that it does not grow the state beyond the limit.
 */
const nearlyFullFraction = 0.9;
/**
 * The minimum total size of a per-shard list's events before a snapshot replaces them. The events must also
 * be larger than the last snapshot, which keeps the cost per change constant.
 */
const listSnapshotMinEventBytes = 16_384;

export type SizeCounter = Pick<EntityStateOptions['store'], 'sizeOf'>;

/** Returns the bytes that an event counts towards the store's limit. */
export const storedEventBytes = (store: SizeCounter, event: Uint8Array): number =>
  store.sizeOf(event) + eventHeadBytes;

/** Returns whether a snapshot must replace the stored events before another one is added. */
export function isSnapshotDue(
  { store, isList = false }: EntityStateOptions,
  { snapshotBytes, eventsBytes }: { readonly snapshotBytes: number; readonly eventsBytes: number },
  eventCount: number,
  event: Uint8Array,
): boolean {
  const { valueMaxBytes } = store;
  const shareBytes = isList
    ? Math.max(snapshotBytes, listSnapshotMinEventBytes)
    : valueMaxBytes * eventsMaxFraction;
  const isFull =
    eventsBytes + storedEventBytes(store, event) > Math.min(shareBytes, valueMaxBytes - snapshotBytes);
  const isDue = eventCount >= snapshotMinEvents && eventsBytes >= snapshotBytes * snapshotMinFraction;
  return isFull || (!isList && isDue);
}

/**
 * Throws if an event would grow the state beyond the store's size limit. A small event can do that, because
 * `apply` may expand it. Rejecting it keeps the remaining space for events that shrink the state.
 * @param change - receives the encoded state, and returns it with the event applied
 */
export function requireRoomForEvent(
  options: EntityStateOptions,
  { snapshotBytes, eventsBytes }: { readonly snapshotBytes: number; readonly eventsBytes: number },
  state: KeptState,
  change: (before: Uint8Array) => Uint8Array,
): void {
  if (!isNearlyFull(options, snapshotBytes + eventsBytes)) return;
  const bytes = excessiveBytesAfter(options, state, change);
  if (bytes !== undefined) throw stateTooLargeError(options, bytes);
}

/** Returns true if a stored snapshot and its events yield a new snapshot that the store accepts. */
export function fitsInSnapshot(
  { format, store }: EntityStateOptions,
  { snapshot, events }: { readonly snapshot: Uint8Array | undefined; readonly events: readonly Uint8Array[] },
  initial: () => unknown,
): boolean {
  try {
    return store.sizeOf(format.encode(format.replay(snapshot, events, initial))) <= store.valueMaxBytes;
  } catch {
    return false;
  }
}

const isNearlyFull = ({ store, isList }: EntityStateOptions, storedBytes: number): boolean =>
  isList !== true && storedBytes >= store.valueMaxBytes * nearlyFullFraction;

/**
 * Returns the size of the state after a change, if the change makes it larger, and larger than the store allows.
 * @param change - receives the encoded state, and returns it with the change applied
 */
function excessiveBytesAfter(
  { format, store }: EntityStateOptions,
  state: KeptState,
  change: (before: Uint8Array) => Uint8Array,
): number | undefined {
  try {
    const before = format.encode(state);
    const bytes = store.sizeOf(change(before));
    return bytes > Math.max(store.valueMaxBytes, store.sizeOf(before)) ? bytes : undefined;
  } catch {
    // Ignore the error here. The write that follows fails in the same way and reports it.
    return undefined;
  }
}

export function stateTooLargeError({ store }: Pick<EntityStateOptions, 'store'>, bytes: number): ActorError {
  return stateRefused(
    'too-large',
    { valueMaxBytes: store.valueMaxBytes, totalMaxBytes: Infinity },
    'none',
    bytes,
  );
}
