// Reads a reminder list: an older format, which holds all reminders of a shard in one event-sourced record. A shard's
// list is converted when the shard opens (reminder-migration.ts).
//
// A list outlasts that only while the store is too full. Its reminders then wait, and it only shrinks, so that the
// application can delete entities to free space.

import { ActorError } from '@actor/core';
import type { StateKeeper } from '@actor/core/internal';
import {
  applyChange,
  createRemovalChanges,
  type ReminderChange,
  type RemindersByName,
  type StoredReminder,
} from './reminder.ts';

/** Reminders by entity id and then by name. */
type RemindersByEntity = Map<string, Map<string, StoredReminder>>;

/** The stored record that holds a reminder list. */
export type ListRecord = Pick<StateKeeper, 'restore' | 'save'>;

export class ReminderList {
  readonly #record: ListRecord;
  #remindersByEntity: RemindersByEntity;
  #lastWrite: Promise<void> = Promise.resolve();
  #isClosed = false;

  constructor(record: ListRecord) {
    this.#record = record;
    this.#remindersByEntity = record.restore(() => new Map()).state as RemindersByEntity;
  }

  /** The ids of the entities that have reminders. */
  get ids(): readonly string[] {
    return [...this.#remindersByEntity.keys()];
  }

  read(id: string): RemindersByName {
    return this.#remindersByEntity.get(id) ?? new Map();
  }

  /** Rewrites the list without those reminders of a deleted entity that its tombstone names. */
  async drop(id: string, renewals: ReadonlySet<string>): Promise<void> {
    if (this.#isClosed)
      throw new ActorError('ACTOR_LEASE_LOST', 'The reminders of this shard are being converted.');
    const written = this.#lastWrite.then(() => {
      const rest = new Map(this.#remindersByEntity).set(id, new Map(this.read(id)));
      const removals = createRemovalChanges(id, this.read(id), renewals);
      for (const change of removals) applyChangeToList(rest, change);
      return removals.length === 0 ? undefined : this.#save(rest);
    });
    this.#lastWrite = written.catch(() => {});
    await written;
  }

  /** Rejects further calls of `drop`, and resolves when the earlier ones have settled. */
  close(): Promise<void> {
    this.#isClosed = true;
    return this.#lastWrite;
  }

  /** Empties the stored list, after its reminders have been converted. */
  clear(): Promise<void> {
    return this.#save(new Map());
  }

  async #save(reminders: RemindersByEntity): Promise<void> {
    await this.#record.save({ state: reminders.size === 0 ? undefined : reminders, receipts: [] });
    this.#remindersByEntity = reminders;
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
