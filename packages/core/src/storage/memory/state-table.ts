// A deterministic in-memory table of states, on which both the memory store and the replicated store are
// built. It stores the changes that the rules in `../records` accept, and keeps the index and the total size in step.

import { assert } from '../../errors.ts';
import { digestOf } from '../../runtime/system-digest.ts';
import type { CatalogTables, KeyGroup, TableEntry } from '../records/catalog-tables.ts';
import { CatalogWriter, type ListedState } from '../records/catalog-writer.ts';
import { StateCatalog } from '../records/state-catalog.ts';
import { type FencedWrite, fitsTotalLimit, judgeChange, type StateChange } from '../records/state-change.ts';
import type { ReplicaTable, TableView } from '../records/state-replica.ts';
import type { ShardTally } from '../state-index.ts';
import type { StateLimits } from '../state-limits.ts';
import {
  hasPendingReminders,
  type Listing,
  applyListingChange,
  fromLatin1,
  type OwnedState,
  ensureListing,
  toLatin1,
  withoutName,
} from '../state-listing.ts';
import { eventHeadBytes } from '../state-store.ts';
import { bytesAfter, type StateRefusal } from '../state-write.ts';
import { growthBoundOf, ItemTable } from './item-table.ts';
import { QueueTable } from './queue-table.ts';
import { SnapshotMap } from './snapshot-map.ts';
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
import {
  bytesCountedTowardsLimit,
  contentAfterWrite,
  hasContent,
  hasContentOrReminders,
  hasContentWithoutKeyName,
  isTombstone,
  recordParts,
  recordSizeBytes,
  type StateRecord,
  toOwnedState,
  withOwnerAndListing,
} from './state-record.ts';

/** A deterministic in-memory table of fenced states, for building state stores. */
export class StateTable implements ReplicaTable {
  readonly #buckets: Bucket[] = Array.from({ length: bucketCount }, createBucket);
  /** For each open {@link TableView}, the records that have been replaced since it was opened. */
  readonly #replacedRecords = new Set<Map<string, StateRecord>>();
  #heldBytes = 0;
  #hashOnlyKeyCount = 0;
  #shouldDropUnusedKeyNames = false;
  /** The index is derived from the records, so snapshots don't contain it. It lacks the states whose name is unknown. */
  readonly #catalogTables = {
    groups: new SnapshotMap<KeyGroup>(),
    ids: new SnapshotMap<string>(),
    places: new SnapshotMap<TableEntry<string>>(),
    tallies: new SnapshotMap<TableEntry<ShardTally>>(),
    wakes: new SnapshotMap<TableEntry<string>>(),
    tieBreak: 'id',
  } as const;
  readonly #catalogWriter = new CatalogWriter();
  readonly catalog: StateCatalog = openCatalog(this.#catalogTables, (key) => this.#recordOf(key));
  readonly queue: QueueTable = new QueueTable();
  readonly items: ItemTable = new ItemTable();
  readonly #retainsWrites: boolean;

  /** With `retainsWrites`, the table may keep the array of a write, so the caller must not modify it. */
  constructor(options?: { readonly retainsWrites?: boolean | undefined }) {
    this.#retainsWrites = options?.retainsWrites ?? false;
  }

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
    const record = this.#recordOf(key);
    return this.#hasDroppedName(record) ? adds : record.listing === undefined;
  }

  read(key: string): OwnedState {
    return toOwnedState(this.#recordOf(key));
  }

  ownerOf(key: string): number {
    return this.#recordOf(key).owner;
  }

  change(key: string, change: StateChange, limits: StateLimits, name?: string): StateRefusal | undefined {
    const bucket = this.#bucketOf(key);
    const record = getRecord(bucket, key);
    const listing = this.#listingOf(record, name);
    if (change.kind === 'times' && listing === undefined) return 'outdated';
    const verdict = judgeChange(record, recordParts, change, limits.valueMaxBytes);
    if (verdict !== 'taken') return verdict === 'ignored' ? undefined : verdict;
    if (change.kind === 'write') return this.#write(bucket, key, record, listing, change, limits);
    if (change.kind === 'claim') {
      const claimed = withOwnerAndListing(record, change.epoch, ensureListing(record.listing, name));
      this.#storeRecord(bucket, key, claimed);
      return undefined;
    }
    if (listing === undefined) return undefined;
    const part = change.kind === 'row' ? { row: toLatin1(change.row) } : { times: toLatin1(change.times) };
    const next = withOwnerAndListing(record, record.owner, { ...listing, ...part });
    const growth = bytesCountedTowardsLimit(key, next) - bytesCountedTowardsLimit(key, record);
    if (!fitsTotalLimit(this.heldBytes, growth, limits.totalMaxBytes)) return 'full';
    this.#storeRecord(bucket, key, next);
    return undefined;
  }

  #write(
    bucket: Bucket,
    key: string,
    record: StateRecord,
    before: Listing | undefined,
    change: FencedWrite,
    { totalMaxBytes }: StateLimits,
  ): 'full' | undefined {
    const { write, changes } = change;
    const isDeleted = write.kind === 'delete';
    const listing = before && applyListingChange(before, isDeleted ? { times: change.times } : change);
    const bytes = bytesAfter(record, write);
    const size = isDeleted && !hasPendingReminders(listing) ? 0 : recordSizeBytes(key, bytes, listing);
    const growth = size - bytesCountedTowardsLimit(key, record);
    if (changes !== undefined) {
      const messages = this.queue.prepare(changes.receiver, changes);
      const fits = (itemsGrowth: number): boolean =>
        fitsTotalLimit(this.heldBytes, growth + messages.growth + itemsGrowth, totalMaxBytes);
      if (!fits(growthBoundOf(changes.items)) && !fits(this.items.growthOf(changes.items))) return 'full';
      messages.apply();
      for (const item of changes.items) this.items.put(item);
    } else if (!fitsTotalLimit(this.heldBytes, growth, totalMaxBytes)) return 'full';
    const { epoch, version } = change.fence;
    const { value, events, eventCount } = contentAfterWrite(
      record,
      write,
      bucket.memory,
      this.#retainsWrites,
    );
    const fence = { epoch, version };
    this.#storeRecord(bucket, key, { owner: epoch, fence, bytes, value, events, eventCount, listing });
    return undefined;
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

  /** Opens a view, whose memory grows with the number of keys that change. */
  openView(): TableView {
    const replaced = new Map<string, StateRecord>();
    this.#replacedRecords.add(replaced);
    const recordOf = (key: string): StateRecord => replaced.get(key) ?? this.#recordOf(key);
    const { groups, ids, places, tallies, wakes, tieBreak } = this.#catalogTables;
    const tables = {
      groups: groups.copy(),
      ids: ids.copy(),
      places: places.copy(),
      tallies: tallies.copy(),
      wakes: wakes.copy(),
      tieBreak,
    };
    return {
      read: (key) => toOwnedState(recordOf(key)),
      ownerOf: (key) => recordOf(key).owner,
      catalog: openCatalog(tables, recordOf),
      queue: this.queue.copy(),
      items: this.items.copy(),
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

  #storeRecord(bucket: Bucket, key: string, record: StateRecord): void {
    detachView(bucket);
    const before = getRecord(bucket, key);
    for (const replaced of this.#replacedRecords) if (!replaced.has(key)) replaced.set(key, before);
    this.#heldBytes += bytesCountedTowardsLimit(key, record) - bytesCountedTowardsLimit(key, before);
    this.#hashOnlyKeyCount +=
      Number(hasContentWithoutKeyName(record)) - Number(hasContentWithoutKeyName(before));
    this.#updateCatalog(before, record);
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

  #updateCatalog(before: StateRecord, after: StateRecord): void {
    const { listing } = after;
    if (listing === undefined || (listing === before.listing && hasContent(before) === hasContent(after)))
      return;
    const [tables, writer] = [this.#catalogTables, this.#catalogWriter];
    const [from, to] = [listedRowOf(before), listedRowOf(after)];
    if (from !== to) writer.replaceRow(tables, listing.name, toListedState(from), toListedState(to));
    if (isTombstone(before) !== isTombstone(after))
      writer.setTombstone(tables, listing.name, isTombstone(after));
    if (before.listing?.times !== listing.times)
      writer.replaceTimes(tables, listing.name, recordParts.timesOf(before), recordParts.timesOf(after));
  }

  #recordOf(key: string): StateRecord {
    return getRecord(this.#bucketOf(key), key);
  }

  #bucketOf(key: string): Bucket {
    const bucket = this.#buckets[bucketIndexOf(key)];
    assert(bucket !== undefined, 'every key has a bucket');
    return bucket;
  }
}

const openCatalog = (tables: CatalogTables, recordOf: (key: string) => StateRecord): StateCatalog =>
  new StateCatalog(tables, (name, part) => fromLatin1(recordOf(digestOf(name)).listing?.[part] ?? ''));

/** Returns the row with which the index lists a record, which is empty if it has none, or undefined if it isn't listed. */
const listedRowOf = (record: StateRecord): string | undefined =>
  record.listing !== undefined && recordParts.isListed(record) ? (record.listing.row ?? '') : undefined;

const toListedState = (row: string | undefined): ListedState | undefined =>
  row === undefined ? undefined : { row: row === '' ? undefined : fromLatin1(row) };
