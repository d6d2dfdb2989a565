// The stored reminders of one entity, which the store holds next to its state. They change with a write of
// the state, or in a separate write. Loads and writes of one entity are serialized here, so each write builds
// on the revision that the store has.

import { isDeepStrictEqual } from 'node:util';

import { isActorError, type Runtime } from '@actor/core';
import type { StateIndex, StateTimes, Wake } from '@actor/core/plugin';
import { type WriteWithReminders, remindersMaxFraction } from '../persistence/contributors.ts';
import { isOutcomeUnknown, retryStoreCall } from '../../primitives/store-calls.ts';
import { unlessDiscarded } from '../persistence/fenced-writer.ts';
import type { EntityLocation, Shard } from '../shards/shard.ts';
import { remindersAfter } from './occurrence.ts';
import {
  type RemindersByName,
  type ReminderChange,
  reminderLimitError,
  spaceFractionPerReminderMax,
} from './reminder.ts';
import type { ReminderNotes } from './reminder-notes.ts';

/** The result of loading an entity's key, which makes this node its owner in the store. */
export interface ClaimedState {
  /** The epoch of the load, which later writes must pass to the store. */
  readonly epoch: number;
  readonly times: StateTimes | undefined;
}

/** The reminder operations of one entity type's store. */
export interface ReminderStorage {
  readonly type: string;
  readonly index: StateIndex;
  readonly valueMaxBytes: number;
  /** Takes ownership of the entity in the store, without activating it. */
  claim(entity: EntityLocation): Promise<ClaimedState>;
  read(id: string): Promise<StateTimes | undefined>;
  readonly notes: ReminderNotes;
}

/** The object that manages the reminder records of an entity type, and is notified of their changes. */
export interface ReminderRecordHost {
  readonly store: ReminderStorage;
  readonly runtime: Runtime;
  /**
   * Called when a record's reminders have changed.
   * @param isOwn - true if a write of this node changed them
   */
  onRemindersChanged(record: ReminderRecord, before: ReminderSnapshot, isOwn: boolean): void;
  /** Called when a write of a record's reminders has an unknown outcome. */
  onUnknownOutcome(record: ReminderRecord): void;
  /** Called when the last reference to a reminder record has been released. */
  onRecordReleased(record: ReminderRecord): void;
}

/** The reminders of an entity, as the store has them. */
export interface ReminderSnapshot {
  readonly revision: number;
  readonly reminders: RemindersByName;
  readonly wake: Wake | undefined;
  /**
   * The error from decoding the stored reminders, if that failed. Removing all reminders of the entity still
   * works then.
   */
  readonly fault?: { readonly error: unknown } | undefined;
}

interface ChangeBatch {
  readonly changes: ReminderChange[];
  bytes: number;
  readonly written: Promise<void>;
}

const emptySnapshot: ReminderSnapshot = { revision: 0, reminders: new Map(), wake: undefined };

export class ReminderRecord implements EntityLocation {
  readonly id: string;
  readonly shard: Shard;
  readonly #host: ReminderRecordHost;
  #storedSnapshot = emptySnapshot;
  /** The epoch with which this node loaded the entity's key. Undefined until it has done so. */
  #claimEpoch: number | undefined;
  /**
   * True if `#storedSnapshot` is known to match the store. That requires that this node owns the entity's key, and
   * that no write has had an unknown outcome.
   */
  #isInSync = false;
  /**
   * True from a write with an unknown outcome until the next successful write or load. A read can return such a
   * write before it is durable, so a change is written even if the store seems to have it already.
   */
  #hasUnconfirmedWrite = false;
  #referenceCount = 0;
  /** The tail of the operation queue. Undefined while the queue is empty. */
  #queueTail: Promise<unknown> | undefined;
  /** The next write. Changes that arrive during a write are batched into it. */
  #nextBatch: ChangeBatch | undefined;

  constructor(host: ReminderRecordHost, { id, shard }: EntityLocation) {
    this.#host = host;
    this.id = id;
    this.shard = shard;
  }

  get storedSnapshot(): ReminderSnapshot {
    return this.#storedSnapshot;
  }

  addReference(): this {
    this.#referenceCount += 1;
    return this;
  }

  release(): void {
    this.#referenceCount -= 1;
    if (this.#referenceCount === 0) this.#host.onRecordReleased(this);
  }

  /** Loads the entity for an activation, and adopts the reminders that the load returns. */
  loadWithState<T extends ClaimedState>(load: () => Promise<T>): Promise<T> {
    return this.#enqueue(async () => {
      const loaded = await load();
      this.#claimEpoch = loaded.epoch;
      this.#hasUnconfirmedWrite = false;
      this.#adoptStoredReminders(loaded.times, true);
      return loaded;
    });
  }

  /** Makes the shard read its counts again, after a write that didn't go through this record. */
  markCountsStale(): void {
    this.#host.onUnknownOutcome(this);
  }

  /**
   * Caches the reminders that a query for due reminders has returned. They may be stale, but the entity is
   * loaded before any delivery, which corrects them.
   */
  cacheQueriedReminders(times: StateTimes): void {
    if (this.#queueTail === undefined && times.revision > this.#storedSnapshot.revision)
      this.#adoptStoredReminders(times, false);
  }

  /** Reads the reminders without taking ownership of the entity. */
  read(): Promise<RemindersByName> {
    return this.#enqueue(async () => {
      if (!this.#isInSync) await this.#reload();
      if (this.#storedSnapshot.fault !== undefined) throw this.#storedSnapshot.fault.error;
      return this.#storedSnapshot.reminders;
    });
  }

  /** Stores a change in a separate write. See {@link ReminderStore.change}. */
  change(change: ReminderChange): Promise<void> {
    const bytes = change.set?.bytes ?? 0;
    const last = this.#nextBatch;
    // Batch the change only while the entity's reminders are far below their size limit. A change that
    // exceeded the limit would fail the whole batch.
    if (
      last !== undefined &&
      countedBytesOf(this.#storedSnapshot.reminders) + last.bytes + bytes <=
        this.#maxBytes * spaceFractionPerReminderMax
    ) {
      last.bytes += bytes;
      last.changes.push(change);
      return last.written;
    }
    const changes = [change];
    const written = this.#enqueue(async () => {
      if (this.#nextBatch?.changes === changes) this.#nextBatch = undefined;
      try {
        await this.#writeSeparately(changes);
      } catch (error) {
        // The write was rejected, but the store may merely have forgotten that this node owns the key, as it
        // can for a key without data. Load the key again to renew the ownership, and retry. That load fails
        // if this node has really lost the shard.
        if (!isActorError(error, 'ACTOR_LEASE_LOST')) throw error;
        this.#claimEpoch = undefined;
        await this.#writeSeparately(changes);
      }
    });
    this.#nextBatch = { changes, bytes, written };
    return written;
  }

  /**
   * Writes the given reminders, and replaces any stored reminders with the same names, including their
   * schedule states.
   */
  replace(reminders: RemindersByName): Promise<void> {
    const { id } = this;
    // Without the removal, a recurring reminder would keep its old schedule state.
    const changes = [...reminders].flatMap(([name, set]) => [
      { id, name },
      { id, name, set },
    ]);
    return this.#enqueue(() => this.#writeSeparately(changes));
  }

  /** Stores changes together with a write of the state. */
  writeWithState(changes: readonly ReminderChange[], write: WriteWithReminders): Promise<void> {
    this.#nextBatch = undefined;
    return this.#enqueue(async () => {
      if (!this.#isInSync) await this.#reload();
      await this.#write(changes, write);
    });
  }

  /** See {@link EntityReminders.checkChanges}. */
  checkChanges(earlier: readonly ReminderChange[], changes: readonly ReminderChange[]): boolean {
    if (!this.#areRemindersKnown) return false;
    if (changes.some(({ set }) => set !== undefined))
      this.#requireSpace(changes, remindersAfter(this.#storedSnapshot.reminders, [...earlier, ...changes]));
    return true;
  }

  /** The stored reminders, or undefined if the store may hold others. */
  get confirmedReminders(): RemindersByName | undefined {
    return this.#areRemindersKnown && !this.#hasUnconfirmedWrite ? this.#storedSnapshot.reminders : undefined;
  }

  get #areRemindersKnown(): boolean {
    return this.#isInSync && this.#storedSnapshot.fault === undefined;
  }

  get #maxBytes(): number {
    return this.#host.store.valueMaxBytes * remindersMaxFraction;
  }

  async #writeSeparately(changes: readonly ReminderChange[]): Promise<void> {
    const { store, runtime } = this.#host;
    if (this.#claimEpoch === undefined) {
      const claim = await retryStoreCall(runtime, () => store.claim(this));
      this.#claimEpoch = claim.epoch;
      this.#adoptStoredReminders(claim.times, true);
    } else if (!this.#isInSync) await this.#reload();
    const epoch = this.#claimEpoch;
    await this.#write(changes, async (times) => {
      if (times !== undefined)
        await retryStoreCall(
          runtime,
          () => unlessDiscarded(this.shard) ?? store.index.putTimes(`${store.type}/${this.id}`, times, epoch),
        );
    });
  }

  async #write(changes: readonly ReminderChange[], write: WriteWithReminders): Promise<void> {
    const before = this.#storedSnapshot;
    const unchanged = this.#hasUnconfirmedWrite ? { ...before, revision: before.revision + 1 } : undefined;
    const next = this.#applyChanges(changes) ?? unchanged;
    try {
      await write(next && { revision: next.revision, wake: next.wake });
    } catch (error) {
      if (isOutcomeUnknown(error) || isActorError(error, 'ACTOR_LEASE_LOST')) this.#isInSync = false;
      if (isOutcomeUnknown(error) && next !== undefined) {
        this.#hasUnconfirmedWrite = true;
        this.#host.onUnknownOutcome(this);
      }
      throw error;
    }
    if (next === undefined) return;
    this.#hasUnconfirmedWrite = false;
    this.#isInSync = true;
    this.#storedSnapshot = next;
    this.#host.onRemindersChanged(this, before, true);
  }

  /**
   * Returns the stored reminders after the changes, or undefined if nothing changes.
   * @throws {@link ActorError} ACTOR_STORAGE_FULL
   */
  #applyChanges(changes: readonly ReminderChange[]): ReminderSnapshot | undefined {
    const { revision, fault, wake: before } = this.#storedSnapshot;
    if (fault !== undefined && changes[0]?.name !== undefined) throw fault.error;
    const reminders = remindersAfter(this.#storedSnapshot.reminders, changes);
    if (reminders.size === 0) return before && { revision: revision + 1, reminders, wake: undefined };
    if (isDeepStrictEqual(reminders, this.#storedSnapshot.reminders)) return undefined;
    const { store, runtime } = this.#host;
    const wake = store.notes.encode(reminders, this.shard.number, runtime.wallMs());
    if (changes.some(({ set }) => set !== undefined)) this.#requireSpace(changes, reminders);
    return { revision: revision + 1, reminders, wake };
  }

  /**
   * Throws if a new reminder, or all reminders of the entity together, exceed their size limit. Each
   * reminder's size includes a reserve for the growth of its schedule state.
   */
  #requireSpace(changes: readonly ReminderChange[], reminders: RemindersByName): void {
    const maxBytes = this.#maxBytes;
    const oneMaxBytes = maxBytes * spaceFractionPerReminderMax;
    for (const { set } of changes)
      if (set !== undefined && set.bytes > oneMaxBytes)
        throw reminderLimitError('The reminder is too large', set.bytes, oneMaxBytes);
    const total = countedBytesOf(reminders);
    if (total > maxBytes) throw reminderLimitError('The entity has too many reminders', total, maxBytes);
  }

  async #reload(): Promise<void> {
    const { store, runtime } = this.#host;
    this.#adoptStoredReminders(
      await retryStoreCall(runtime, () => store.read(this.id)),
      // The store may apply an unconfirmed write after this read.
      this.#claimEpoch !== undefined && !this.#hasUnconfirmedWrite,
    );
  }

  #adoptStoredReminders(times: StateTimes | undefined, isInSync: boolean): void {
    const before = this.#storedSnapshot;
    this.#isInSync = isInSync;
    if (times === undefined && before === emptySnapshot) return;
    this.#storedSnapshot = times === undefined ? emptySnapshot : decodeReminders(times, this.#host.store);
    this.#host.onRemindersChanged(this, before, false);
  }

  #enqueue<T>(body: () => Promise<T>): Promise<T> {
    this.addReference();
    const done = (this.#queueTail ?? Promise.resolve()).then(body);
    const end = (): void => {
      if (this.#queueTail === tail) this.#queueTail = undefined;
      this.release();
    };
    const tail: Promise<void> = done.then(end, end);
    this.#queueTail = tail;
    return done;
  }
}

function countedBytesOf(reminders: RemindersByName): number {
  let total = 0;
  for (const { bytes } of reminders.values()) total += bytes;
  return total;
}

export function decodeReminders(
  { revision, wake }: StateTimes,
  store: Pick<ReminderStorage, 'notes'>,
): ReminderSnapshot {
  if (wake === undefined) return { ...emptySnapshot, revision };
  try {
    return { revision, wake, reminders: store.notes.decode(wake) };
  } catch (error) {
    return { ...emptySnapshot, revision, wake, fault: { error } };
  }
}
