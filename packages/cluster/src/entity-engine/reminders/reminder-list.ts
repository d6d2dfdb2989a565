// Stores all reminders of a shard in one record, the shard's "reminder list". It is used until the state store
// has been upgraded with `cluster.upgrade()`.
//
// The list is stored like an event-sourced state. Changes that arrive during a write are batched, and the
// next write appends them as one event. The list in memory changes only after a write has succeeded.

import { ActorError } from '@actor/core';
import type { StateKeeper } from '@actor/core/internal';
import { remindersMaxFraction } from '../persistence/contributors.ts';
import { nextSendMs } from './schedule-state.ts';
import { resolveReminderChange } from './occurrence.ts';
import {
  applyChange,
  type RemindersByName,
  type ReminderChange,
  type ReminderCounts,
  createRemovalChanges,
  type ReminderEntry,
  type StoredReminder,
  reminderLimitError,
  spaceFractionPerReminderMax,
  renewalTokenOf,
} from './reminder.ts';
import type { ReminderListener, ReminderStore } from './reminder-store.ts';

/** Reminders by entity id and then by name. */
type RemindersByEntity = Map<string, Map<string, StoredReminder>>;

/** The stored record that holds a reminder list. */
export interface ListRecord extends Pick<StateKeeper, 'restore' | 'record' | 'save'> {
  readonly valueMaxBytes: number;
}

/**
 * The size at which a page of reminders is complete. All reminders of one entity stay on the same page, so a
 * page may be larger.
 */
const pageMinBytes = 20_000;
/** The estimated size of a change, excluding the reminder that it sets. */
const changeOverheadBytes = 100;

export class ReminderList implements ReminderStore {
  readonly isIndexed = false;
  readonly #record: ListRecord;
  readonly #remindersByEntity: RemindersByEntity;
  readonly #maxBytes: number;
  readonly #onResized: (bytes: number) => void;
  #totalBytes = 0;
  #reminderCount = 0;
  #failedCount = 0;
  #nextBatch:
    | { readonly changes: ReminderChange[]; bytes: number; readonly written: Promise<void> }
    | undefined;
  #lastWrite: Promise<void> = Promise.resolve();
  /**
   * True if the stored record must be rewritten, because it still contains reminders of deleted entities or
   * because no reminder is left.
   */
  #needsCompaction = false;
  #isClosed = false;
  quietUntilMs: number = -Infinity;
  #hasTriedMigration = false;
  #listener: ReminderListener | undefined;

  /**
   * Restores the reminder list from its stored record.
   * @param onResized - called after each change with the total size of all reminders, in bytes
   */
  constructor(record: ListRecord, onResized: (bytes: number) => void = () => {}) {
    this.#onResized = onResized;
    this.#record = record;
    this.#remindersByEntity = record.restore(() => new Map()).state as RemindersByEntity;
    this.#maxBytes = record.valueMaxBytes * remindersMaxFraction;
    this.#updateCounts(
      Array.from(this.all(), ([, , reminder]) => reminder),
      1,
    );
  }

  subscribe(listener: ReminderListener): void {
    this.#listener = listener;
  }

  get isIdle(): boolean {
    return this.#remindersByEntity.size === 0 && !this.#needsCompaction;
  }

  get counts(): ReminderCounts {
    return { reminders: this.#reminderCount, failedReminders: this.#failedCount };
  }

  *all(): Iterable<ReminderEntry> {
    for (const [id, reminders] of this.#remindersByEntity)
      for (const [name, reminder] of reminders) yield [id, name, reminder];
  }

  /** The ids of the entities that have reminders. */
  get ids(): readonly string[] {
    return [...this.#remindersByEntity.keys()];
  }

  of(id: string): RemindersByName {
    return this.#remindersByEntity.get(id) ?? new Map();
  }

  read(id: string): Promise<RemindersByName> {
    return Promise.resolve(this.of(id));
  }

  async page(after = ''): ReturnType<ReminderStore['page']> {
    const entities: (readonly [string, RemindersByName])[] = [];
    let bytes = 0;
    for (const id of this.ids.filter((one) => one > after).toSorted()) {
      if (bytes >= pageMinBytes) return { entities, last: entities.at(-1)?.[0] };
      for (const reminder of this.of(id).values()) bytes += reminder.bytes;
      entities.push([id, this.of(id)]);
    }
    return { entities };
  }

  async change(change: ReminderChange): Promise<void> {
    if (this.#isClosed)
      throw new ActorError(
        'ACTOR_LEASE_LOST',
        'The reminders of this shard are being migrated to the current storage format.',
      );
    const bytes = change.set?.bytes ?? 0;
    if (bytes > this.#maxBytes * spaceFractionPerReminderMax)
      throw reminderLimitError(
        'The reminder is too large',
        bytes,
        this.#maxBytes * spaceFractionPerReminderMax,
      );
    if (bytes > 0 && this.#totalBytes + bytes > this.#maxBytes)
      throw reminderLimitError(
        'The entities of this shard have too many reminders',
        this.#totalBytes + bytes,
        this.#maxBytes,
      );
    // Reserve the space now, so that concurrent changes can't exceed the limit together.
    this.#totalBytes += bytes;
    try {
      await this.#enqueueChange(change, bytes);
    } finally {
      this.#totalBytes -= bytes;
    }
    if (change.set !== undefined && change.name !== undefined) this.#listener?.onSet(change.id, change.name);
  }

  /**
   * Waits for pending writes, and resolves with the renewal tokens of the entity's reminders. Pass them to
   * `drop` to remove exactly these reminders.
   */
  async renewalsOf(id: string): Promise<readonly string[]> {
    await this.#lastWrite;
    return Array.from(this.of(id).values(), renewalTokenOf);
  }

  async drop(id: string, renewals: ReadonlySet<string>): Promise<void> {
    const removals = createRemovalChanges(id, this.of(id), renewals);
    await Promise.all(removals.map((change) => this.change(change)));
    if (removals.length > 0) this.#needsCompaction = true;
  }

  /**
   * Rewrites the list if the stored record contains obsolete data, which removes dropped reminders from the
   * store.
   */
  async runMaintenance(): Promise<void> {
    if (!this.#needsCompaction || this.#isClosed) return;
    this.#needsCompaction = false;
    const saved = this.#lastWrite.then(() =>
      this.#record.save({
        state: this.#remindersByEntity.size === 0 ? undefined : this.#remindersByEntity,
        receipts: [],
      }),
    );
    this.#lastWrite = saved.catch(() => {
      this.#needsCompaction = true;
    });
    await saved;
  }

  /** Records that a migration of this list has been attempted. */
  markMigrationStarted(): void {
    this.#hasTriedMigration = true;
  }

  closeForMigration(mayRetry: boolean): Promise<void> | undefined {
    if (this.#hasTriedMigration && !mayRetry) return undefined;
    this.#isClosed = true;
    return this.#lastWrite;
  }

  /** Empties the stored list, after its reminders have been migrated. */
  clear(): Promise<void> {
    return this.#record.save({ state: undefined, receipts: [] });
  }

  #enqueueChange(change: ReminderChange, setBytes: number): Promise<void> {
    const last = this.#nextBatch;
    const bytes = setBytes + changeOverheadBytes;
    if (last !== undefined && last.bytes + bytes <= this.#maxBytes * spaceFractionPerReminderMax) {
      last.bytes += bytes;
      last.changes.push(change);
      return last.written;
    }
    const changes = [change];
    const written = this.#lastWrite.then(() => {
      if (this.#nextBatch === batch) this.#nextBatch = undefined;
      const event = this.#resolveChanges(changes);
      return this.#record.record({ event }, { state: this.#remindersByEntity, receipts: [] }, () =>
        this.#applyChanges(event),
      );
    });
    const batch = { changes, bytes, written };
    this.#nextBatch = batch;
    this.#lastWrite = written.catch(() => {});
    return written;
  }

  /**
   * Converts a batch of changes to the form that is stored. Each change is resolved against the reminders as
   * they will be after the earlier changes in the batch.
   */
  #resolveChanges(changes: readonly ReminderChange[]): readonly ReminderChange[] {
    const drafts: RemindersByEntity = new Map();
    return changes.map((change) => {
      const draft = drafts.get(change.id) ?? new Map(this.of(change.id));
      drafts.set(change.id, draft);
      const resolved = resolveReminderChange(draft, change);
      applyChange(draft, resolved);
      return resolved;
    });
  }

  #applyChanges(changes: readonly ReminderChange[]): void {
    for (const change of changes) {
      const before = this.#remindersAffectedBy(change);
      applyChangeToList(this.#remindersByEntity, change);
      const after = this.#remindersAffectedBy(change);
      this.#updateCounts(before, -1);
      this.#updateCounts(after, 1);
      for (const { course } of after)
        this.quietUntilMs = Math.min(this.quietUntilMs, nextSendMs(course) ?? Infinity);
      const tokens = new Set(after.map(({ token }) => token));
      for (const { token } of before) if (!tokens.has(token)) this.#listener?.onRemoved(token);
    }
    if (this.#remindersByEntity.size === 0) this.#needsCompaction = true;
  }

  /** Adds the reminders to the counters, or subtracts them. */
  #updateCounts(reminders: readonly StoredReminder[], sign: 1 | -1): void {
    for (const { bytes, course } of reminders) {
      this.#totalBytes += sign * bytes;
      this.#reminderCount += sign;
      if (course.end !== undefined) this.#failedCount += sign;
    }
    this.#onResized(this.#totalBytes);
  }

  #remindersAffectedBy({ id, name }: ReminderChange): readonly StoredReminder[] {
    const reminders = this.of(id);
    if (name === undefined) return [...reminders.values()];
    const reminder = reminders.get(name);
    return reminder === undefined ? [] : [reminder];
  }
}

/**
 * Defines how a reminder list is stored. Each event is a batch of changes, and a snapshot is the sequence of
 * changes that rebuilds the list.
 */
export const reminderListRules = {
  apply(table: unknown, changes: unknown): void {
    for (const change of changes as readonly ReminderChange[])
      applyChangeToList(table as RemindersByEntity, change);
  },
  snapshot: {
    encode: (table: unknown): readonly ReminderChange[] =>
      [...((table as RemindersByEntity | undefined) ?? [])].flatMap(([id, reminders]) =>
        Array.from(reminders, ([name, set]) => ({ id, name, set })),
      ),
    decode(changes: unknown): RemindersByEntity {
      const table: RemindersByEntity = new Map();
      reminderListRules.apply(table, changes);
      return table;
    },
  },
};

function applyChangeToList(table: RemindersByEntity, change: ReminderChange): void {
  const reminders = table.get(change.id) ?? new Map<string, StoredReminder>();
  applyChange(reminders, change);
  if (reminders.size === 0) table.delete(change.id);
  else table.set(change.id, reminders);
}
