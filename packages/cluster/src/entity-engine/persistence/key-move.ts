// Defines how older deduplication keys are moved out of an entity's state. One of the entity's ordinary
// writes also stores them as separate items. The actor drops the keys from memory only after that write has
// succeeded, so a failed move loses nothing and needs no reload.

import { isOfReliableAsk, isOfReminder, type KeptState, type StateKeeper } from '@actor/core/internal';
import type { WriteChanges } from '@actor/core/plugin';
import type { KeyExpiries } from './key-expiries.ts';
import { isShortKey } from './key-hashes.ts';

/** The number of keys in a state at which a write moves the older ones. */
const keyCountArchiveThreshold = 32;
/** The number of newest keys that then stay in the state. */
const keysKeptInStateCount = 16;
/**
 * The number of keys of reliable asks at which a snapshot moves all keys. An ask writes an item anyway, and its repeats
 * read that item. With fewer keys, a move would cost more than rewriting them does.
 */
const askKeyCountArchiveThreshold = 3;
/** The same for keys that the state holds as hashes, which are shorter. */
const hashCountArchiveThreshold = 16;

/** A write of the entity that may also move older deduplication keys out of its state. */
export interface KeyArchivingWrite {
  readonly state: KeptState;
  /** The write's own outbox messages and collection changes. */
  readonly changes: WriteChanges | undefined;
  readonly isSnapshot: boolean;
  readonly isInTransaction?: boolean | undefined;
}

/** The keys that one write moves. */
export interface KeyMove {
  /** The keys that stay in the state. */
  readonly remaining: readonly string[];
  /** The write's own changes, plus those that store the moved keys. */
  readonly changes: WriteChanges;
  /** A unique token to store with the value, if the write has no commit that provides one. */
  readonly token: string;
  /**
   * Returns the outbox metadata to store with an event, updated to say which keys have been moved. Earlier
   * events still contain those keys, and the metadata tells a later load to skip them.
   */
  markEvent(outboxMarker: string | undefined): string | undefined;
  /** Wraps the write, so that its outcome completes or cancels the move. */
  track(write: () => Promise<unknown>): () => Promise<void>;
}

/** The deduplication keys that one entity has moved out of its state. */
export interface MovedKeys {
  /**
   * Selects the deduplication keys that this write moves out of the state. Returns undefined if it can't move
   * any. The call may change the entity's outbox marker.
   */
  planMove(
    write: KeyArchivingWrite,
    keptCount: number,
    expiries: KeyExpiries | undefined,
  ): KeyMove | undefined;
  readonly find: NonNullable<StateKeeper['findReceipt']>;
  /**
   * Filters the deduplication keys that were loaded from a snapshot and its events, and omits those already
   * moved.
   */
  withoutMoved(stored: Iterable<string>): Iterable<string>;
  /**
   * Returns the state's deduplication keys plus the most recently moved ones. They go into the tombstone of a
   * deleted entity, so that it still recognizes duplicates.
   */
  withRecentlyMoved(receipts: readonly string[]): Promise<readonly string[]>;
}

/** Returns how many of the newest keys stay in the state, or undefined if the write should move none. */
export function countKeysToKeep({
  state,
  isSnapshot,
  isInTransaction,
}: KeyArchivingWrite): number | undefined {
  if (state.releaseReceipts === undefined) return undefined;
  let count = 0;
  let askCount = 0;
  let hashCount = 0;
  for (const receipt of state.receipts) {
    const isHash = isShortKey(receipt);
    const movesAll = isHash
      ? (hashCount += 1) >= hashCountArchiveThreshold
      : isOfReliableAsk(receipt) && (askCount += 1) >= askKeyCountArchiveThreshold;
    // The application's transaction may be undone, so the actor doesn't have the key of such a write yet.
    if (isSnapshot && movesAll) return isInTransaction === true ? 1 : 0;
    if ((isHash || !isOfReminder(receipt)) && (count += 1) >= keyCountArchiveThreshold)
      return keysKeptInStateCount;
  }
  return undefined;
}
