// The interface to the stored reminders of one shard. The usual implementation stores each entity's reminders with its state
// (indexed-reminder-store.ts). A state store that is not upgraded has one list for each shard (reminder-list.ts).

import type { RemindersByName, ReminderChange, ReminderCounts, ReminderEntry } from './reminder.ts';

/** Receives the changes of a {@link ReminderStore}. */
export interface ReminderListener {
  /** Called for each reminder that was set, or was loaded into memory. */
  onSet(id: string, name: string): void;
  /** Called with the token (the unique id) of each reminder that was removed or replaced. */
  onRemoved(token: string): void;
  /** Called when the state store may contain reminders that this node has not counted. */
  onStale(): void;
}

export interface ReminderStore {
  /** True if reminders are stored with each entity's state, so that one write can change both. */
  readonly isIndexed: boolean;
  /**
   * The time before which no reminder in memory is due, so that the scheduler can skip scanning this store.
   * The scheduler sets it after each scan, and the store lowers it when a reminder changes.
   */
  quietUntilMs: number;
  /** True if the shard has no reminders and no maintenance is pending. */
  readonly isIdle: boolean;
  readonly counts: ReminderCounts;
  /** Sets the listener for reminder changes. A store has at most one listener. */
  subscribe(listener: ReminderListener): void;
  /** Starts to load the reminders that are due soon. It is called once, after `subscribe`. */
  start?(): void;
  /** Returns the reminders in memory, which include those that are due soon. */
  all(): Iterable<ReminderEntry>;
  /** Returns one entity's reminders, if they are in memory. */
  of(id: string): RemindersByName;
  /**
   * Yields, page by page, the reminders that are not in memory and appear to have been set after `nowMs`.
   * They were set by a clock that was ahead, so their due times may need correcting. A store that is entirely in
   * memory doesn't have this method.
   */
  remindersSetAfter?(nowMs: number): AsyncIterable<readonly ReminderEntry[]>;
  /** Resolves with one entity's stored reminders. */
  read(id: string): Promise<RemindersByName>;
  /** Resolves with a page of entities and all of their reminders. `last` is the cursor to pass as `after` for the next page. */
  page(
    after: string | undefined,
  ): Promise<{ entities: readonly (readonly [string, RemindersByName])[]; last?: string | undefined }>;
  /**
   * Stores a reminder change, and resolves when it is written.
   * @throws {@link ActorError} ACTOR_STORAGE_FULL if a new reminder does not fit; also any error of the state
   * store.
   */
  change(change: ReminderChange): Promise<void>;
  /**
   * Resolves with tokens that identify the entity's current reminders, so that the caller can pass them to
   * `drop` after it has deleted the entity. The result is empty if the write that deletes the entity also
   * removes its reminders.
   */
  renewalsOf(id: string): Promise<readonly string[]>;
  /**
   * Removes the entity's reminders that have these renewal tokens. A reminder that was set again in the
   * meantime has a new token, and is kept.
   */
  drop(id: string, renewals: ReadonlySet<string>): Promise<void>;
  /**
   * Performs periodic maintenance: frees memory and storage that are no longer needed, and refreshes stale
   * counts.
   */
  runMaintenance(): Promise<void>;
  /**
   * Prepares a per-shard reminder list for its migration: rejects further changes, and resolves when the last
   * one is written. Other reminder stores don't have this method.
   * @param mayRetry - if false and a migration was already attempted, the list stays open and the result is
   * undefined
   */
  closeForMigration?(mayRetry: boolean): Promise<void> | undefined;
}
