// A deterministic in-memory table of states, on which both the memory store and the replicated store are
// built. It accepts or rejects each change, and keeps the indexes and the total size in step with the records.

import { assert } from '../../errors.ts';
import { growthBoundOf, ItemTable } from './item-table.ts';
import { QueueTable } from './queue-table.ts';
import {
  type Bucket,
  bucketCount,
  bucketIndexOf,
  BucketView,
  createBucket,
  detachView,
  entriesOf,
  evictEmptyRecords,
  freeReplacedContent,
  getRecord,
} from './state-bucket.ts';
import { StateCatalog } from './state-catalog.ts';
import type { StateLimits } from '../state-limits.ts';
import {
  hasPendingReminders,
  type Listing,
  applyListingChange,
  type ListingChange,
  ensureListing,
  toLatin1,
  withoutName,
} from '../state-listing.ts';
import {
  absentRecord,
  bytesCountedTowardsLimit,
  checkReminderTimesWrite,
  contentAfterWrite,
  hasContent,
  hasContentOrReminders,
  hasContentWithoutKeyName,
  matchesLastWrite,
  type OwnedState,
  recordSizeBytes,
  type StateRecord,
  toOwnedState,
  withOwnerAndListing,
} from './state-record.ts';
import { eventHeadBytes, type Fence } from '../state-store.ts';
import { bytesAfter, judgeWrite, type StateRefusal, type StateWrite } from '../state-write.ts';
import type { WriteChanges } from '../write-changes.ts';

export type { OwnedState } from './state-record.ts';

/** The messages and items of a write to a {@link StateTable}. */
export interface TableChanges extends WriteChanges {
  /**
   * The original, unhashed key of the entity that writes. The messages in `consume` are deleted from this
   * entity's queue.
   */
  readonly receiver: string;
}

/** The content of a {@link StateTable} at one moment. @experimental */
export interface TableView extends Pick<
  StateTable,
  'read' | 'ownerOf' | 'catalog' | 'queue' | 'items' | 'unnamed'
> {
  /** Lets the table forget the records that have been replaced. The view must not be read afterwards. */
  release(): void;
}

/** A deterministic in-memory table of fenced states, for building state stores. */
export class StateTable {
  readonly #buckets: Bucket[] = Array.from({ length: bucketCount }, createBucket);
  /** For each open {@link TableView}, the records that have been replaced since it was opened. */
  readonly #replacedRecords = new Set<Map<string, StateRecord>>();
  #heldBytes = 0;
  #hashOnlyKeyCount = 0;
  #shouldDropUnusedKeyNames = false;
  /** The secondary indexes. They cover only the states whose original, unhashed key is known. */
  readonly catalog: StateCatalog = new StateCatalog();
  readonly queue: QueueTable = new QueueTable();
  readonly items: ItemTable = new ItemTable();
  readonly #retainsWrites: boolean;

  /** With `retainsWrites`, the table may keep the array that is passed to `write`, so the caller must not modify it. */
  constructor(options?: { readonly retainsWrites?: boolean | undefined }) {
    this.#retainsWrites = options?.retainsWrites ?? false;
  }

  /** The bytes that count towards `totalMaxBytes`. */
  get heldBytes(): number {
    return this.#heldBytes + this.queue.heldBytes + this.items.heldBytes;
  }

  /** The number of stored states for which the table knows only the hash of the key. */
  get unnamed(): number {
    return this.#hashOnlyKeyCount;
  }

  /**
   * Makes the table forget the original key (the name) of every record that has no value, events or pending
   * reminders, now and after each later change. Such a record keeps its fencing token and its reminder
   * revision. A later change that stores data in it must pass the name again.
   */
  dropUnusedNames(): void {
    if (this.#shouldDropUnusedKeyNames) return;
    this.#shouldDropUnusedKeyNames = true;
    for (const bucket of this.#buckets) {
      detachView(bucket);
      bucket.emptyBytes = 0;
      for (const [key, record] of bucket.empty) {
        const listing = withoutName(record.listing);
        bucket.empty.set(key, withOwnerAndListing(record, record.owner, listing));
        bucket.emptyBytes += recordSizeBytes(key, 0, listing);
      }
    }
  }

  /**
   * Returns true if a change of this record must pass the original, unhashed key (the name), because the
   * table doesn't have it.
   * @param adds - whether the change stores a value, events or pending reminders
   */
  needsName(key: string, adds: boolean): boolean {
    const record = getRecord(this.#bucketOf(key), key);
    return this.#hasDroppedName(record) ? adds : record.listing === undefined;
  }

  isNamed(key: string): boolean {
    return !this.needsName(key, true);
  }

  /** Returns the state of a key. The bytes belong to the table and must not be changed. */
  read(key: string): OwnedState {
    return toOwnedState(getRecord(this.#bucketOf(key), key));
  }

  /** Returns the epoch that last loaded the key, or 0. */
  ownerOf(key: string): number {
    return getRecord(this.#bucketOf(key), key).owner;
  }

  /**
   * Makes the epoch the owner of the key, and records the original, unhashed key (`name`). Returns false if a
   * later epoch owns the key.
   */
  claim(key: string, epoch: number, name?: string): boolean {
    const bucket = this.#bucketOf(key);
    const record = getRecord(bucket, key);
    if (!Number.isSafeInteger(epoch) || epoch < record.owner) return false;
    this.#storeRecord(bucket, key, withOwnerAndListing(record, epoch, ensureListing(record.listing, name)));
    return true;
  }

  /** Applies a write. Returns the reason for a rejection, or undefined on success. */
  write(
    key: string,
    write: StateWrite,
    fence: Fence,
    limits: StateLimits,
    change?: ListingChange,
    changes?: TableChanges,
  ): StateRefusal | undefined {
    const bucket = this.#bucketOf(key);
    const record = getRecord(bucket, key);
    const verdict = judgeWrite(record, write, fence, limits.valueMaxBytes);
    const timesVerdict = change?.times && checkReminderTimesWrite(record, change.times, limits);
    if (verdict === 'repeated') {
      const hasTimes = timesVerdict === undefined || timesVerdict === 'repeated' || timesVerdict === 'passed';
      return hasTimes && matchesLastWrite(record, write) ? undefined : 'outdated';
    }
    if (verdict !== 'taken') return verdict;
    if (timesVerdict !== undefined && timesVerdict !== 'taken')
      return timesVerdict === 'too-large' ? timesVerdict : 'outdated';
    const isDeleted = write.kind === 'delete';
    const before = this.#listingOf(record, change?.name);
    const listing = applyListingChange(before, isDeleted ? { ...change, row: undefined } : change);
    const bytes = bytesAfter(record, write);
    const size = isDeleted && !hasPendingReminders(listing) ? 0 : recordSizeBytes(key, bytes, listing);
    if (changes !== undefined) {
      const messages = this.queue.prepare(changes.receiver, changes);
      const fits = (growth: number): boolean =>
        this.#fitsTotalLimit(key, record, size + messages.growth + growth, limits);
      if (!fits(growthBoundOf(changes.items)) && !fits(this.items.growthOf(changes.items))) return 'full';
      messages.apply();
      for (const item of changes.items) this.items.put(item);
    } else if (!this.#fitsTotalLimit(key, record, size, limits)) return 'full';
    const { epoch, version } = fence;
    const { value, events, eventCount } = contentAfterWrite(
      record,
      write,
      bucket.memory,
      this.#retainsWrites,
    );
    this.#storeRecord(bucket, key, {
      owner: epoch,
      fence: { epoch, version },
      bytes,
      value,
      events,
      eventCount,
      listing,
    });
    return undefined;
  }

  /** Implements `StateIndex.putRow` for an encoded row. */
  putRow(
    key: string,
    row: Uint8Array,
    fence: Fence,
    limits: StateLimits,
    name?: string,
  ): StateRefusal | undefined {
    const record = getRecord(this.#bucketOf(key), key);
    const listing = ensureListing(record.listing, name);
    const isCurrent = fence.epoch === record.fence.epoch && fence.version === record.fence.version;
    if (!isCurrent || !hasContent(record) || listing === undefined || listing.row === '') return undefined;
    return this.#updateListing(key, record, { ...listing, row: toLatin1(row) }, limits);
  }

  /** Implements `StateIndex.putTimes` for an encoded reminder record. */
  putTimes(
    key: string,
    times: Uint8Array,
    epoch: number,
    limits: StateLimits,
    name?: string,
  ): StateRefusal | undefined {
    const record = getRecord(this.#bucketOf(key), key);
    const listing = this.#listingOf(record, name);
    if (record === absentRecord || epoch !== record.owner || listing === undefined) return 'outdated';
    const verdict = checkReminderTimesWrite(record, times, limits);
    if (verdict === 'taken')
      return this.#updateListing(key, record, { ...listing, times: toLatin1(times) }, limits);
    if (verdict === 'repeated') return undefined;
    return verdict === 'passed' ? 'outdated' : verdict;
  }

  /** Sets a key to a state that was read from another table, and copies its bytes. */
  put(key: string, { owner, fence, value, events, listing }: OwnedState): void {
    const bucket = this.#bucketOf(key);
    const record: StateRecord = {
      owner,
      fence,
      bytes: (value?.length ?? 0) + events.reduce((sum, { length }) => sum + length + eventHeadBytes, 0),
      value: value && bucket.memory.copy(value),
      events: events.map((event) => bucket.memory.copy(event)),
      eventCount: events.length,
      listing,
    };
    this.#storeRecord(bucket, key, record);
  }

  /**
   * Returns a snapshot of all keys, which later writes don't affect. Putting the entries into an empty table
   * in this order reproduces this table, except for `queue` and `items`, which have their own snapshots.
   */
  entries(): Iterable<readonly [string, OwnedState]> {
    return entriesOf(this.#buckets.map((bucket) => (bucket.view ??= new BucketView(bucket))));
  }

  /** Opens a view, which later changes don't affect. Its memory grows with the number of keys that change. */
  openView(): TableView {
    const replaced = new Map<string, StateRecord>();
    this.#replacedRecords.add(replaced);
    const recordOf = (key: string): StateRecord => replaced.get(key) ?? getRecord(this.#bucketOf(key), key);
    return {
      read: (key) => toOwnedState(recordOf(key)),
      ownerOf: (key) => recordOf(key).owner,
      catalog: this.catalog.copy(),
      queue: this.queue.copy(),
      items: this.items.copy(),
      unnamed: this.unnamed,
      release: () => void this.#replacedRecords.delete(replaced),
    };
  }

  #hasDroppedName(record: StateRecord): boolean {
    return this.#shouldDropUnusedKeyNames && !hasContentOrReminders(record);
  }

  /**
   * Returns the index data of a record before a change. `name` supplies the original key if the table doesn't
   * have it.
   */
  #listingOf(record: StateRecord, name: string | undefined): Listing | undefined {
    if (!this.#hasDroppedName(record)) return ensureListing(record.listing, name);
    return { name: name ?? '', row: undefined, times: record.listing?.times };
  }

  #updateListing(
    key: string,
    record: StateRecord,
    listing: Listing,
    limits: StateLimits,
  ): 'full' | undefined {
    const next = withOwnerAndListing(record, record.owner, listing);
    if (!this.#fitsTotalLimit(key, record, bytesCountedTowardsLimit(key, next), limits)) return 'full';
    this.#storeRecord(this.#bucketOf(key), key, next);
    return undefined;
  }

  /** Returns true if the new size fits the total limit. A change that doesn't grow the table always fits. */
  #fitsTotalLimit(key: string, record: StateRecord, size: number, { totalMaxBytes }: StateLimits): boolean {
    const growth = size - bytesCountedTowardsLimit(key, record);
    return growth <= 0 || this.heldBytes + growth <= totalMaxBytes;
  }

  #storeRecord(bucket: Bucket, key: string, record: StateRecord): void {
    detachView(bucket);
    const before = getRecord(bucket, key);
    for (const replaced of this.#replacedRecords) if (!replaced.has(key)) replaced.set(key, before);
    this.#heldBytes += bytesCountedTowardsLimit(key, record) - bytesCountedTowardsLimit(key, before);
    this.#hashOnlyKeyCount +=
      Number(hasContentWithoutKeyName(record)) - Number(hasContentWithoutKeyName(before));
    this.catalog.replace(before.listing, hasContent(before), record.listing, hasContent(record));
    if (!hasContentOrReminders(before) && bucket.empty.delete(key))
      bucket.emptyBytes -= recordSizeBytes(key, 0, before.listing);
    if (hasContentOrReminders(record)) {
      bucket.occupied.set(key, record);
    } else {
      const empty = this.#shouldDropUnusedKeyNames
        ? withOwnerAndListing(record, record.owner, withoutName(record.listing))
        : record;
      bucket.occupied.delete(key);
      bucket.empty.set(key, empty);
      bucket.emptyBytes += recordSizeBytes(key, 0, empty.listing);
      evictEmptyRecords(bucket);
    }
    if (hasContent(before)) freeReplacedContent(bucket, before, record);
  }

  #bucketOf(key: string): Bucket {
    const bucket = this.#buckets[bucketIndexOf(key)];
    assert(bucket !== undefined, 'every key has a bucket');
    return bucket;
  }
}
