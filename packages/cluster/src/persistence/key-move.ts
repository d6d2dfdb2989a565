// Defines how older deduplication keys are moved out of an entity's state. One of the entity's ordinary
// writes also stores them as separate items. The actor drops the keys from memory only after that write has
// succeeded, so a failed move loses nothing and needs no reload.

import { isOfReminder, type KeptState, type StateKeeper } from '@actor/core/internal';
import type { WriteChanges } from '@actor/core/plugin';
import type { KeyExpiries } from './key-expiries.ts';

/** The number of keys in a state at which a write moves the older ones. */
const keyCountArchiveThreshold = 32;

/** A write of the entity that may also move older deduplication keys out of its state. */
export interface KeyArchivingWrite {
  readonly state: KeptState;
  /** The write's own outbox messages and collection changes. */
  readonly changes: WriteChanges | undefined;
  readonly isInTransaction?: boolean | undefined;
}

/** The keys that one write moves. */
export interface KeyMove {
  /** The keys that stay in the state. */
  readonly remaining: readonly string[];
  /** The write's own changes, plus those that store the moved keys. */
  readonly changes: WriteChanges;
  /** A random marker to store with the value, like that of a commit. */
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
  planMove(carrier: KeyArchivingWrite, expiries: KeyExpiries | undefined): KeyMove | undefined;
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

/** Returns true if a state has enough keys for a move. */
export function isKeyMoveDue({ receipts, releaseReceipts }: KeptState): boolean {
  if (releaseReceipts === undefined) return false;
  let count = 0;
  for (const receipt of receipts)
    if (!isOfReminder(receipt) && (count += 1) >= keyCountArchiveThreshold) return true;
  return false;
}
