// Decides what the write that deletes an entity stores. Whatever that write can't finish is recorded in its tombstone,
// so that it survives a crash. This module is pure.

import { isOfReminder } from '@actor/core/internal';
import type { Tombstone } from '../persistence/stored-entry.ts';

/** What is known about an entity right before its deletion. */
export interface DeletionFacts {
  /** The deduplication keys of the messages that the entity has handled. */
  readonly receipts: readonly string[];
  /** The tokens of its reminders in an older per-shard list, which the deleting write can't change. */
  readonly listedReminders: readonly string[];
  /** True if the list of remembered entities or a sender's queue must be updated afterwards. */
  readonly hasCleanup: boolean;
  /** True if the write stores what the deleting handler has staged. */
  readonly hasHandlerChanges: boolean;
  /** True if the write stores other changes: the request to remove the items, the hook's messages or erased replies. */
  readonly hasOtherChanges: boolean;
  /** The note that records stored replies for which the write has no room. Undefined if there are none. */
  readonly erasureNote: string | undefined;
}

export interface DeletionPlan {
  /**
   * What the write does with the entity's reminders. `reload` replaces them with a deadline that has passed. After a
   * crash, that deadline loads the entity, which erases the remaining replies.
   */
  readonly reminders: 'remove' | 'reload' | 'leave';
  /** Undefined if the write removes the record, and nothing is left to do. */
  readonly tombstone: Tombstone | undefined;
  /**
   * What to do if a full store rejects the tombstone. Deleting entities is the only way to recover from that, so the
   * state's space is freed first, but never without the changes that depend on it: `drop` removes the record, and a
   * smaller tombstone stores those changes. The cleanup then stores the keys.
   */
  readonly ifFull: 'fail' | 'drop' | Tombstone;
}

export function planDeletion(facts: DeletionFacts): DeletionPlan {
  const { listedReminders: reminders, erasureNote, hasHandlerChanges } = facts;
  const notes = erasureNote === undefined ? [] : [erasureNote];
  const isListed = reminders.length > 0;
  // A reminder that the same write removes can't be delivered again.
  const receipts = isListed ? facts.receipts : facts.receipts.filter((receipt) => !isOfReminder(receipt));
  const hasChanges = hasHandlerChanges || facts.hasOtherChanges || notes.length > 0;
  const needsTombstone = isListed || receipts.length > 0 || facts.hasCleanup || hasChanges;
  const smaller = hasChanges ? { receipts: notes, reminders } : 'drop';
  const unlisted = notes.length > 0 ? 'reload' : 'remove';
  return {
    reminders: isListed ? 'leave' : unlisted,
    tombstone: needsTombstone ? { receipts: [...receipts, ...notes], reminders } : undefined,
    ifFull: hasHandlerChanges ? 'fail' : smaller,
  };
}
