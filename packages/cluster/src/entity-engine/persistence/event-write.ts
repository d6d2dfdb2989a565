// Stores one event and applies it to the actor's state. The store never keeps an event that `apply` has rejected, and
// a snapshot replaces the earlier events when one is due.

import { isActorError } from '@actor/core';
import type { KeptState } from '@actor/core/internal';
import type { ChangeOptions } from '@actor/core/plugin';
import type { RetryPolicy } from '../../shared/store-calls.ts';
import { markersOf } from './commit.ts';
import type { ReminderWriteWrapper } from './contributors.ts';
import type { StateRecord } from './state-record.ts';
import { storedEventBytes } from './state-sizes.ts';
import { StoredParts } from './stored-parts.ts';

export interface EventWrite {
  readonly bytes: Uint8Array;
  /** A live view of the state that the event applies to. */
  readonly state: KeptState;
  readonly apply: () => void;
  readonly withReminders: ReminderWriteWrapper | undefined;
  readonly options: ChangeOptions | undefined;
  /** The indexed fields of the state after the event, if they are known. */
  readonly fields: unknown;
}

/** Writes an event that can still be retracted if `apply` throws. */
export async function writeEvent(record: StateRecord, event: EventWrite): Promise<void> {
  const { bytes, state, apply, withReminders, options } = event;
  try {
    if (record.isSnapshotDue(bytes)) await writeSnapshot(record, state);
    const append = withStoredBase(record, event, () => record.appendEvent(bytes, withReminders, options));
    if (record.dryRun?.failsToApply(bytes, state.state) === true) await applyThenWrite(record, append, apply);
    else await writeThenApply(record, append, apply);
  } catch (error) {
    if (!isActorError(error, 'ACTOR_STORAGE_FULL') || record.writer.isStateUnknown) throw error;
    await writeThenApply(record, () => writeToFullStore(record, event, error), apply);
  }
}

/** Writes an event together with changes, such as outbox messages, that couldn't be taken back if `apply` threw afterwards. */
export async function writeCommittedEvent(record: StateRecord, event: EventWrite): Promise<void> {
  const { bytes, state, apply, withReminders, options } = event;
  if (record.isSnapshotDue(bytes)) await writeSnapshot(record, state);
  const mayOverflow = record.options.store.retainsEvents;
  const append = withStoredBase(record, event, () =>
    record.appendEvent(bytes, withReminders, { changes: options?.changes, mayOverflow }, event.fields),
  );
  apply();
  record.dryRun?.reset();
  await append();
}

/** Writes an event and then applies it to the actor's state. This is the usual order. */
async function writeThenApply(
  record: StateRecord,
  write: () => Promise<ReminderWriteWrapper | undefined>,
  apply: () => void,
): Promise<void> {
  const [before, count] = [record.parts, record.parts.events.length];
  let undo: ReminderWriteWrapper | undefined;
  try {
    undo = await write();
  } catch (error) {
    record.dryRun?.reset();
    throw error;
  }
  try {
    apply();
  } catch (error) {
    // `apply` succeeded on the copy of the state but threw on the real state. The event is already stored
    // and would make the next load fail, so replace it with a snapshot of the previous state.
    record.needsSnapshot = true;
    record.parts = new StoredParts(before.snapshot, before.events.slice(0, count));
    const value = record.encodeReplayed();
    await record.putSnapshot(
      value,
      { withdraws: true, row: record.rows?.tryRowForSnapshot(value) },
      { withReminders: undo, mayRepeat: retryWhileOwned(record) },
    );
    throw error;
  }
}

const retryWhileOwned =
  ({ options }: StateRecord): RetryPolicy =>
  (error) =>
    options.holder?.isActive?.() !== false &&
    !isActorError(error, 'ACTOR_LEASE_LOST') &&
    !isActorError(error, 'ACTOR_NODE_STOPPED');

/**
 * Applies an event to the actor's state before writing it. This order is used when `apply` has thrown in the dry run.
 * Usually `apply` throws again, and nothing is written.
 */
async function applyThenWrite(
  record: StateRecord,
  write: () => Promise<unknown>,
  apply: () => void,
): Promise<void> {
  apply();
  record.dryRun?.disable();
  try {
    await write();
  } catch (error) {
    // The event was applied in memory but may not be stored, so the entity must be reloaded.
    throw record.writer.markStateUnknown(error);
  }
}

async function writeSnapshot(record: StateRecord, state: KeptState): Promise<void> {
  const { options, parts, needsSnapshot } = record;
  const { format, holder } = options;
  let value: Uint8Array;
  try {
    // If the entity uses the outbox or collections, build the snapshot from the stored events instead of
    // from memory. A handler may have changed the state in memory and staged a message, and that change
    // must not be stored without the message.
    const usesOutbox = holder?.changes !== undefined || state.hasUnfinishedChanges === true;
    const isReplayed = usesOutbox && !needsSnapshot;
    const stored = isReplayed
      ? format.replay(parts.snapshot, parts.events, record.createInitialState)
      : state;
    const kept = { state: stored.state, receipts: state.receipts, expiries: record.keyExpiries?.times };
    value = format.encode(kept, markersOf(record.outboxMarker), parts.snapshot);
  } catch (error) {
    // If the state can't be encoded, skip the snapshot. A load can still rebuild the state from its events,
    // until they reach the size limit.
    if (!isActorError(error, 'ACTOR_NOT_SERIALIZABLE') || needsSnapshot) throw error;
    format.warnSnapshotFailed(error);
    return;
  }
  await record.putSnapshot(value, { row: record.rows?.rowForSnapshot(value) });
  format.alignWithSnapshot(state.state);
}

/**
 * Returns a function that runs `append` after it has stored the state that the event builds on, unless the store has
 * that state. Call it before the event is applied, because the base must not hold the event's deduplication key.
 */
function withStoredBase<T>(
  record: StateRecord,
  { bytes, state }: EventWrite,
  append: () => Promise<T>,
): () => Promise<T> {
  const { unstoredBase, parts, options } = record;
  if (unstoredBase === undefined) return append;
  const kept = { state: unstoredBase.state, receipts: state.receipts, expiries: record.keyExpiries?.times };
  const value = options.format.encode(kept, markersOf(record.outboxMarker), parts.snapshot);
  return async () => {
    // An event that can't be indexed fails here, before any write. The base itself need not have a valid row.
    record.rows?.rowForEvent(value, [], bytes);
    await record.putSnapshot(value, { row: record.rows?.tryRowForSnapshot(value) });
    try {
      return await append();
    } catch (error) {
      // An event that the store has rejected must not create the entity.
      if (parts.isEmpty && record.writer.canWrite) {
        await record.delete();
        record.needsSnapshot = false;
        record.unstoredBase = unstoredBase;
      }
      throw error;
    }
  };
}

/**
 * Tries again to store an event after the store has rejected it for lack of space. This is allowed if the
 * resulting state is within the size limit, or is smaller than the current state. Otherwise the original
 * error, `full`, is rethrown.
 */
async function writeToFullStore(
  record: StateRecord,
  { bytes, state, withReminders, options }: EventWrite,
  full: unknown,
): Promise<ReminderWriteWrapper | undefined> {
  const { format, store } = record.options;
  if (storedEventBytes(bytes) > store.valueMaxBytes) throw full;
  const before =
    state.hasUnfinishedChanges === true
      ? record.encodeReplayed()
      : format.encode(
          { state: state.state, receipts: state.receipts, expiries: record.keyExpiries?.times },
          undefined,
          record.parts.snapshot,
        );
  const value = record.encodeReplayed({ snapshot: before, events: [bytes] });
  const fits = value.length <= store.valueMaxBytes;
  if (!fits && value.length >= before.length) throw full;
  // Consumers of `events()` need the event itself, so append it even though the store is full. A later
  // snapshot replaces it.
  if (store.retainsEvents) return record.appendEvent(bytes, withReminders, { ...options, mayOverflow: true });
  if (!fits) return record.appendEvent(bytes, withReminders, options);
  return record.putSnapshot(
    value,
    { ...options, row: record.rows?.rowForSnapshot(value) },
    { withReminders },
  );
}
