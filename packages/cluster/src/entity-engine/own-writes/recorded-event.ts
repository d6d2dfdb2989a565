// Stores the event of a `ctx.record()` call, and applies it to the actor's state. The application's `apply` may throw,
// and the store never keeps an event for which it has.

import { isActorError } from '@actor/core';
import type { RetryPolicy } from '../../primitives/store-calls.ts';
import { markersOf } from '../persistence/commit.ts';
import type { ReminderWriteWrapper } from '../persistence/contributors.ts';
import {
  appendAppliedEvent,
  type EventWrite,
  isRejectedAsFull,
  writeSnapshot,
  writeToFullStore,
} from '../persistence/event-write.ts';
import type { StateRecord } from '../persistence/state-record.ts';
import { StoredParts } from '../persistence/stored-parts.ts';
import type { EventDryRun } from './event-dry-run.ts';

/** Writes an event that can still be retracted if `apply` throws. */
export async function writeEvent(record: StateRecord, dryRun: EventDryRun, event: EventWrite): Promise<void> {
  const { bytes, state, apply, withReminders, options } = event;
  try {
    if (record.isSnapshotDue(bytes)) await writeSnapshot(record, state);
    const append = withStoredBase(record, event, () => record.appendEvent(bytes, withReminders, options));
    if (dryRun.failsToApply(bytes, state.state)) await applyThenWrite(record, dryRun, append, apply);
    else await writeThenApply(record, dryRun, append, apply);
  } catch (error) {
    if (!isRejectedAsFull(record, error)) throw error;
    await writeThenApply(record, dryRun, () => writeToFullStore(record, event), apply);
  }
}

/** Writes an event together with changes, such as outbox messages, that couldn't be taken back if `apply` threw afterwards. */
export async function writeEventWithChanges(
  record: StateRecord,
  dryRun: EventDryRun,
  event: EventWrite,
): Promise<void> {
  if (record.isSnapshotDue(event.bytes)) await writeSnapshot(record, event.state);
  const append = withStoredBase(record, event, () => appendAppliedEvent(record, event));
  event.apply();
  dryRun.reset();
  await append();
}

/** Writes an event and then applies it to the actor's state. This is the usual order. */
async function writeThenApply(
  record: StateRecord,
  dryRun: EventDryRun,
  write: () => Promise<ReminderWriteWrapper | undefined>,
  apply: () => void,
): Promise<void> {
  const [before, count] = [record.parts, record.parts.events.length];
  let undo: ReminderWriteWrapper | undefined;
  try {
    undo = await write();
  } catch (error) {
    dryRun.reset();
    throw error;
  }
  try {
    apply();
  } catch (error) {
    // `apply` succeeded on the copy of the state but threw on the real state. The event is already stored
    // and would make the next load fail, so replace it with a snapshot of the previous state.
    record.needsSnapshot = true;
    record.parts = new StoredParts(record.options.store, before.snapshot, before.events.slice(0, count));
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
  dryRun: EventDryRun,
  write: () => Promise<unknown>,
  apply: () => void,
): Promise<void> {
  apply();
  dryRun.disable();
  try {
    await write();
  } catch (error) {
    // The event was applied in memory but may not be stored, so the entity must be reloaded.
    throw record.writer.markStateUnknown(error);
  }
}

/**
 * Wraps `append` so that it first stores the base, which is the state that the event applies to, if the store lacks it.
 * Such a state comes from `state()` or a migration, whose results may differ at the next load.
 * Call this before the event is applied, because the base must not hold the event's deduplication key.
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
