// The reminders of one shard, stored with the state of each entity. Only the entities that are due soon are in memory, so the number of
// reminders is limited only by the store.

import type { DuePage, ShardTally, StateTimes } from '@actor/core/plugin';
import { idOf } from '../../primitives/state-key.ts';
import type { EntityLocation, Shard } from '../shards/shard.ts';
import {
  type RemindersByName,
  type ReminderChange,
  type ReminderCounts,
  createRemovalChanges,
  type ReminderEntry,
} from './reminder.ts';
import {
  type ReminderSnapshot,
  decodeReminders,
  type ReminderStorage,
  type ReminderRecord,
} from './reminder-record.ts';
import { farFutureMs } from './due-summary.ts';
import { clockToleranceMs } from './schedule-state.ts';

/** Receives the changes of a {@link ReminderStore}. */
export interface ReminderListener {
  /** Called for each reminder that was set, or was loaded into memory. */
  onSet(id: string, name: string): void;
  /** Called with the token (the unique id) of each reminder that was removed or replaced. */
  onRemoved(token: string): void;
  /** Called when the state store may contain reminders that this node has not counted. */
  onStale(): void;
}

/** The part of {@link ReminderIndex} that the reminder store of one shard uses. */
export interface SharedReminderIndex {
  readonly store: ReminderStorage;
  /** The end of the look-ahead window. Reminders that are due by this time are held in memory. */
  readonly lookaheadEndMs: number;
  /** Returns the entity's reminder record if it is in memory. */
  findRecord(entity: EntityLocation): ReminderRecord | undefined;
  /** Returns the entity's reminder record, which the caller must release. */
  acquireRecord(entity: EntityLocation): ReminderRecord;
  /** Includes the shard in the queries for due reminders. */
  attach(store: ReminderStore): void;
  /**
   * Reserves memory for the reminders of one more entity. Returns false if the limit on such entities is
   * reached.
   */
  reserveDueSoonSlot(dueMs: number): boolean;
  releaseDueSoonSlot(): void;
}

const clockScanPageSize = 500;
/** The maximum number of entities in one page of `allReminders()`. */
const entitiesPerPageMax = 100;
/** The prefix of a page's cursor. A node of the previous release starts again at the first page without it. */
const cursorPrefix = '\0due ';

const zeroCounts = { keys: 0, count: 0, failed: 0 };

export class ReminderStore {
  readonly shard: Shard;
  readonly #index: SharedReminderIndex;
  readonly #reminderTotals: { -readonly [K in Exclude<keyof ShardTally, 'shard'>]: number };
  readonly #dueSoonRecords = new Set<ReminderRecord>();
  /**
   * Whether the cached reminder counts may be stale. With `none` they are current, with `changed` they must
   * be read from the store again, and with `asked` that read has been started.
   */
  #countsStatus: 'none' | 'changed' | 'asked' = 'none';
  #isClosed = false;
  /**
   * The time before which no reminder in memory is due, so that the scheduler can skip scanning this store.
   * The scheduler sets it after each scan, and the store lowers it when a reminder changes.
   */
  quietUntilMs: number = -Infinity;
  #listener: ReminderListener | undefined;

  constructor(index: SharedReminderIndex, shard: Shard, tally: ShardTally | undefined) {
    this.#index = index;
    this.shard = shard;
    this.#reminderTotals = { ...zeroCounts, setMs: -farFutureMs, ...tally };
  }

  /** Sets the listener for reminder changes. A store has at most one listener. */
  subscribe(listener: ReminderListener): void {
    this.#listener = listener;
  }

  /** Starts to load the reminders that are due soon. It is called once, after `subscribe`. */
  start(): void {
    this.#index.attach(this);
  }

  /** True if the shard has no reminders and no maintenance is pending. */
  get isIdle(): boolean {
    return this.#reminderTotals.keys <= 0 && this.#dueSoonRecords.size === 0 && this.#countsStatus === 'none';
  }

  /**
   * The numbers of reminders in the shard. They are clamped at zero, because they may miss writes of a
   * previous owner that reached the store after the counts were read.
   */
  get counts(): ReminderCounts {
    const { count, failed } = this.#reminderTotals;
    return { reminders: Math.max(0, count), failedReminders: Math.max(0, failed) };
  }

  /** Yields the reminders in memory, which include those that are due soon. */
  *all(): Iterable<ReminderEntry> {
    for (const { id, storedSnapshot } of this.#dueSoonRecords) yield* toReminderEntries(id, storedSnapshot);
  }

  /** Returns one entity's reminders, if they are in memory. */
  of(id: string): RemindersByName {
    return this.#index.findRecord({ id, shard: this.shard })?.storedSnapshot.reminders ?? new Map();
  }

  /**
   * Yields, page by page, the reminders that appear to have been set after `nowMs`. They were set by a clock that was
   * ahead, so their due times may need correcting. It also yields the failed ones, which a deploy may have fixed.
   */
  async *remindersToRecheck(nowMs: number): AsyncIterable<readonly ReminderEntry[]> {
    const needsCheck = ({ setMs, failed }: Pick<ShardTally, 'setMs' | 'failed'>): boolean =>
      setMs > nowMs + clockToleranceMs || failed > 0;
    if (!needsCheck(this.#reminderTotals)) return;
    let after: string | undefined;
    do {
      const { hits, next } = await this.#queryDuePage(after, clockScanPageSize);
      yield hits.flatMap(({ key, ...times }) =>
        needsCheck(times.wake) ? toReminderEntries(idOf(key), decodeReminders(times, this.#index.store)) : [],
      );
      after = next;
    } while (after !== undefined);
  }

  /** Resolves with one entity's stored reminders. */
  read(id: string): Promise<RemindersByName> {
    return this.#withRecord(id, (record) => record.read());
  }

  /** Resolves with a page of entities and all of their reminders. Pass `last` as `after` for the next page. */
  async page(
    after: string | undefined,
  ): Promise<{ entities: readonly (readonly [string, RemindersByName])[]; last: string | undefined }> {
    const cursor = after?.startsWith(cursorPrefix) === true ? after.slice(cursorPrefix.length) : undefined;
    const { hits, next } = await this.#queryDuePage(cursor, entitiesPerPageMax);
    return {
      entities: hits.map(({ key, ...times }) => [
        idOf(key),
        decodeReminders(times, this.#index.store).reminders,
      ]),
      last: next === undefined ? undefined : `${cursorPrefix}${next}`,
    };
  }

  /**
   * Stores a reminder change, and resolves when it is written.
   * @throws {@link ActorError} ACTOR_STORAGE_FULL if a new reminder does not fit; also any error of the state store.
   */
  change(change: ReminderChange): Promise<void> {
    return this.#withRecord(change.id, (record) => record.change(change));
  }

  /**
   * Removes the reminders that a tombstone names, which were in the shard's list when their entity was deleted. A
   * reminder that was set again has a new token, and is kept.
   */
  async drop(id: string, renewals: ReadonlySet<string>): Promise<void> {
    await Promise.all(
      createRemovalChanges(id, await this.read(id), renewals).map((change) => this.change(change)),
    );
  }

  /** Frees the memory of reminders that are no longer due soon, and refreshes stale counts. */
  async runMaintenance(): Promise<void> {
    this.evictNotDueSoon();
    if (this.#countsStatus === 'none') return;
    this.#countsStatus = 'asked';
    const { type, index } = this.#index.store;
    const [tally] = await index.tally(type, [this.shard.number]);
    Object.assign(this.#reminderTotals, zeroCounts, tally);
    // Mark the counts as up to date, unless a write has set the status to 'changed' while `tally` was
    // running. The result may not include that write, so the counts must then be fetched again.
    if (this.#countsStatus === 'asked') this.#countsStatus = 'none';
  }

  /**
   * Evicts the reminders of entities that are no longer due soon from memory, for example after the clock was
   * set back.
   */
  evictNotDueSoon(): void {
    for (const record of this.#dueSoonRecords)
      if (!this.#isDueSoon(record.storedSnapshot)) this.#evictRecord(record);
  }

  /** Evicts an entity's reminders from memory, until a query for due reminders finds them again. */
  evict(id: string): void {
    const record = this.#index.findRecord({ id, shard: this.shard });
    if (record !== undefined) this.#evictRecord(record);
  }

  /**
   * Marks the cached reminder counts as stale, so that the next `runMaintenance` reads them from the store.
   */
  markCountsStale(): void {
    this.#countsStatus = 'changed';
    this.#listener?.onStale();
  }

  /** Adds an entity that a query for due reminders has found. */
  addDueEntity(id: string, times: StateTimes): void {
    const record = this.#index.acquireRecord({ id, shard: this.shard });
    record.cacheQueriedReminders(times);
    if (!this.#dueSoonRecords.has(record)) this.#cacheOrEvictRecord(record);
    record.release();
  }

  /**
   * Updates the counts and notifies the scheduler after an entity's reminders have changed. See
   * {@link ReminderRecordHost.onRemindersChanged}.
   */
  onRemindersChanged(record: ReminderRecord, before: ReminderSnapshot, isOwn: boolean): void {
    const { reminders, wake } = record.storedSnapshot;
    const tally = this.#reminderTotals;
    tally.setMs = Math.max(tally.setMs, wake?.setMs ?? -farFutureMs);
    if (isOwn) {
      tally.keys += Number(wake !== undefined) - Number(before.wake !== undefined);
      tally.count += (wake?.count ?? 0) - (before.wake?.count ?? 0);
      tally.failed += (wake?.failed ?? 0) - (before.wake?.failed ?? 0);
      if (this.#countsStatus !== 'none' || tally.keys < 0) this.markCountsStale();
    }
    for (const [name, { token }] of before.reminders)
      if (reminders.get(name)?.token !== token) this.#listener?.onRemoved(token);
    this.#cacheOrEvictRecord(record);
  }

  /** Frees the memory of the shard's reminders, after the shard has left this node. */
  close(): void {
    this.#isClosed = true;
    for (const record of this.#dueSoonRecords) this.#evictRecord(record);
  }

  /** Keeps an entity's reminders in memory if one is due soon, and evicts them otherwise. */
  #cacheOrEvictRecord(record: ReminderRecord): void {
    const { id, storedSnapshot } = record;
    if (!this.#isDueSoon(storedSnapshot)) this.#evictRecord(record);
    else if (
      this.#dueSoonRecords.has(record) ||
      this.#index.reserveDueSoonSlot(storedSnapshot.wake?.dueMs ?? farFutureMs)
    ) {
      if (!this.#dueSoonRecords.has(record)) this.#dueSoonRecords.add(record.addReference());
      this.quietUntilMs = -Infinity;
    }
    // Notify the scheduler of all of the entity's reminders if one is due soon, and otherwise only of the
    // earliest. The scheduler starts its periodic checks only once it knows of a reminder.
    const byTime = [...storedSnapshot.reminders].toSorted(([, a], [, b]) => a.course.dueMs - b.course.dueMs);
    for (const [name] of this.#dueSoonRecords.has(record) ? byTime : byTime.slice(0, 1))
      this.#listener?.onSet(id, name);
  }

  #isDueSoon({ wake, reminders }: ReminderSnapshot): boolean {
    if (wake === undefined || reminders.size === 0 || this.#isClosed) return false;
    return wake.dueMs <= this.#index.lookaheadEndMs;
  }

  #evictRecord(record: ReminderRecord): void {
    if (!this.#dueSoonRecords.delete(record)) return;
    record.release();
    this.#index.releaseDueSoonSlot();
  }

  #queryDuePage(after: string | undefined, limit: number): Promise<DuePage> {
    const { type, index } = this.#index.store;
    return index.due({ kind: type, shards: [this.shard.number], untilMs: farFutureMs, after, limit });
  }

  async #withRecord<T>(id: string, body: (record: ReminderRecord) => Promise<T>): Promise<T> {
    const record = this.#index.acquireRecord({ id, shard: this.shard });
    try {
      return await body(record);
    } finally {
      record.release();
    }
  }
}

const toReminderEntries = (id: string, { reminders }: ReminderSnapshot): readonly ReminderEntry[] =>
  Array.from(reminders, ([name, reminder]) => [id, name, reminder]);
