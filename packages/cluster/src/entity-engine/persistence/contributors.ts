// The interfaces through which reminders and queries add their data to a write of an entity's state. The
// store commits the state, its reminders and its index row atomically. With these interfaces, the persistence
// code does not need to know how reminders work or how index rows are computed.

import type { KeepOptions } from '@actor/core/internal';
import type { RowOptions, StateTimes } from '@actor/core/plugin';

/**
 * The fraction of the store's `valueMaxBytes` that reminders may use. It applies to the reminders of one
 * entity, and to a per-shard reminder list.
 */
export const remindersMaxFraction = 0.5;

/**
 * A function that writes a state together with the entity's encoded reminders. `times` holds those reminders,
 * and is undefined if they don't change.
 */
export type WriteWithReminders = (times: StateTimes | undefined) => Promise<void>;

/**
 * A function that adds reminder changes to a write of an entity's state. It computes the new reminders, and
 * calls `write` with them.
 */
export type ReminderWriteWrapper = (write: WriteWithReminders) => Promise<void>;

/** Adds reminder changes to the writes of one entity. */
export interface ReminderContributor {
  /**
   * Returns a function that adds the reminder changes to a state write, or undefined if the write changes no
   * reminder.
   * @param receipts - the deduplication keys that the write stores. A reminder whose key is among them has
   * been handled.
   * @throws {@link ActorError} for an invalid reminder, as `ctx.remind` does.
   */
  wrapperForSave(
    options: KeepOptions | undefined,
    receipts: Iterable<string | undefined>,
  ): ReminderWriteWrapper | undefined;
  /** Returns those of the keys that belong to occurrences of reminders which can't be delivered again. */
  finishedKeysAmong(receipts: readonly string[]): readonly string[];
}

/** Decodes stored bytes for a {@link RowContributor}. */
export interface StateDecoder {
  /** True if all plain data is decoded unchanged. */
  readonly preservesPlainData?: boolean;
  /** Returns the state that a load of this snapshot and these events would produce. */
  readonly replay: (value: Uint8Array | undefined, events: readonly Uint8Array[]) => unknown;
  /** Returns the state after one more stored event. */
  readonly applyEvent: (state: unknown, event: Uint8Array) => unknown;
}

/**
 * Computes the index row for each write of one entity. The methods return `'same'` instead of a row if the
 * stored row is still correct.
 */
export interface RowContributor<Fields = unknown> {
  /**
   * Returns the indexed fields of a state in memory. Pass them as `hint` to the methods below, which may
   * then skip decoding the snapshot.
   */
  fieldsOf(state: unknown): Fields | undefined;
  /** Throws if the state's fields can't be indexed. The state must be immutable. */
  requireIndexable(state: unknown): void;
  /** Returns the index row for an encoded snapshot. */
  rowForSnapshot(value: Uint8Array, hint?: Fields): WrittenRow;
  /**
   * Returns the index row for the state that results from appending `event` to the stored snapshot and
   * events.
   */
  rowForEvent(
    value: Uint8Array | undefined,
    events: readonly Uint8Array[],
    event: Uint8Array,
    hint?: Fields,
  ): WrittenRow;
  /** Records that the store has accepted a write with this index row. */
  recordWrittenRow(row: RowOption): void;
  /** Marks the stored index row as stale, so that the next write sends the full row instead of `'same'`. */
  markStale(): void;
}

/**
 * Adds reminder changes to a state write that is the last step of a database transaction.
 *
 * `withReminders`, which computes the changes, blocks all other reminder writes of the entity while it runs. It is
 * therefore started only at the end of the transaction, when
 * `transact` asks for the reminders. If it started earlier, a `remind` call in the body of the transaction
 * would deadlock.
 */
export async function addRemindersToTransaction(
  withReminders: ReminderWriteWrapper,
  transact: (times: () => Promise<StateTimes | undefined>) => Promise<void>,
): Promise<void> {
  let times: Promise<StateTimes | undefined> | undefined;
  let carried: Promise<unknown> | undefined;
  const startReminderWrite = (): Promise<StateTimes | undefined> =>
    new Promise((resolve, reject) => {
      carried = withReminders((taken) => {
        resolve(taken);
        return ended;
      });
      carried.catch(reject);
    });
  const ended = transact(() => (times ??= startReminderWrite()));
  await ended;
  await carried;
}

/** The index row that a write passes to the store, or the instruction to keep or drop the stored row. */
export type RowOption = RowOptions['row'];
export type WrittenRow = NonNullable<RowOption>;
