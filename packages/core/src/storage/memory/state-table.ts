// A deterministic in-memory table of states, on which both the memory store and the replicated store are
// built. It is split into copy-on-write buckets, so taking a snapshot never stalls the process: a write
// during a snapshot copies only its own bucket.

import { assert } from '../../errors.ts';
import { ItemTable } from './item-table.ts';
import { QueueTable } from './queue-table.ts';
import { StateCatalog } from './state-catalog.ts';
import type { StateLimits } from '../state-limits.ts';
import {
  fromLatin1,
  hasPendingReminders,
  listingBytes,
  type Listing,
  applyListingChange,
  type ListingChange,
  ensureListing,
  toLatin1,
  withoutName,
} from '../state-listing.ts';
import { StateMemory } from './state-memory.ts';
import { eventHeadBytes, type Fence, type StoredState } from '../state-store.ts';
import { judgeTimes } from '../state-times.ts';
import {
  bytesAfter,
  judgeWrite,
  noState,
  type StateMark,
  type StateRefusal,
  type StateWrite,
} from '../state-write.ts';
import type { WriteChanges } from '../write-changes.ts';

/** The messages and items of a write to a {@link StateTable}. */
export interface TableChanges extends WriteChanges {
  /**
   * The original, unhashed key of the entity that writes. The messages in `consume` are deleted from this
   * entity's queue.
   */
  readonly receiver: string;
}

/** The stored state of a key, with its owner. */
export interface OwnedState extends StoredState {
  /** The epoch that last loaded the key, or 0 if it is unknown. */
  readonly owner: number;
  /**
   * The original key, the index row and the reminder record. It is undefined if the table knows only the hash
   * of the key.
   */
  readonly listing?: Listing | undefined;
}

/** The content of a {@link StateTable} at one moment. @experimental */
export interface TableView extends Pick<
  StateTable,
  'read' | 'ownerOf' | 'catalog' | 'queue' | 'items' | 'unnamed'
> {
  /** Lets the table forget the records that have been replaced. The view must not be read afterwards. */
  release(): void;
}

interface StateRecord extends StateMark {
  /** The saved value. Like the events, it is allocated from the bucket's memory. */
  readonly value: Uint8Array | undefined;
  /**
   * The events of the key. Records are immutable, but to avoid copying, the record that replaces this one
   * appends to the same array. Only the first `eventCount` events therefore belong to this record.
   */
  readonly events: Uint8Array[];
  readonly eventCount: number;
  readonly listing: Listing | undefined;
}

interface Bucket {
  readonly occupied: Map<string, StateRecord>;
  /** The records that have no value, events or pending reminders, least recently loaded or written first. */
  readonly empty: Map<string, StateRecord>;
  emptyBytes: number;
  memory: StateMemory;
  /** The view through which running snapshots read this bucket. */
  view: BucketView | undefined;
}

/** The overhead that each record counts in addition to its key and content. */
const recordOverheadBytes = 64;
const bucketCount = 256;
const noContent: Content = { value: undefined, events: [], eventCount: 0 };
const absentRecord: StateRecord = { ...noState, ...noContent, listing: undefined };
/**
 * The size limit for the records of one bucket that hold no data, which allows about 1,300 keys. It is not
 * configurable, because all replicas of a store must evict the same records.
 */
const emptyRecordsMaxBytes = 131_072;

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

  /** Applies a write and copies its bytes. Returns the reason for a rejection, or undefined on success. */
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
      const growth = messages.growth + this.items.growthOf(changes.items);
      if (!this.#fitsTotalLimit(key, record, size + growth, limits)) return 'full';
      messages.apply();
      for (const item of changes.items) this.items.put(item);
    } else if (!this.#fitsTotalLimit(key, record, size, limits)) return 'full';
    const { epoch, version } = fence;
    const { value, events, eventCount } = contentAfterWrite(record, write, bucket.memory);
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

/**
 * A snapshot of a bucket as of a call of `entries`. It copies the records only when they are about to change.
 */
class BucketView {
  readonly #bucket: Bucket;
  #copiedRecordLists: readonly RecordList[] | undefined;

  constructor(bucket: Bucket) {
    this.#bucket = bucket;
  }

  copyRecords(): void {
    this.#copiedRecordLists = this.recordLists();
  }

  recordLists(): readonly RecordList[] {
    return this.#copiedRecordLists ?? [toRecordList(this.#bucket.occupied), toRecordList(this.#bucket.empty)];
  }
}

/**
 * A copy of a bucket's map as two arrays. Copying it as a Map would take forty times as long, and stall the
 * process.
 */
interface RecordList {
  readonly keys: readonly string[];
  readonly records: readonly StateRecord[];
}

const toRecordList = (map: ReadonlyMap<string, StateRecord>): RecordList => ({
  keys: [...map.keys()],
  records: [...map.values()],
});

function createBucket(): Bucket {
  return { occupied: new Map(), empty: new Map(), emptyBytes: 0, memory: new StateMemory(), view: undefined };
}

/** Gives running snapshots their own copy of the bucket. It must be called before the bucket changes. */
function detachView(bucket: Bucket): void {
  bucket.view?.copyRecords();
  bucket.view = undefined;
}

const getRecord = ({ occupied, empty }: Bucket, key: string): StateRecord =>
  occupied.get(key) ?? empty.get(key) ?? absentRecord;

const hasContent = ({ value, eventCount }: StateRecord): boolean => value !== undefined || eventCount > 0;

const hasContentOrReminders = (record: StateRecord): boolean =>
  hasContent(record) || hasPendingReminders(record.listing);

const hasContentWithoutKeyName = (record: StateRecord): boolean =>
  record.listing === undefined && hasContent(record);

function withOwnerAndListing(record: StateRecord, owner: number, listing: Listing | undefined): StateRecord {
  const { fence, bytes, value, events, eventCount } = record;
  return { owner, fence, bytes, value, events, eventCount, listing };
}

function checkReminderTimesWrite(
  { listing }: StateRecord,
  times: Uint8Array,
  limits: StateLimits,
): ReturnType<typeof judgeTimes> {
  return judgeTimes(
    listing?.times === undefined ? undefined : fromLatin1(listing.times),
    times,
    limits.valueMaxBytes,
  );
}

const recordSizeBytes = (key: string, bytes: number, listing: Listing | undefined): number =>
  Math.max(key.length, listing?.name.length ?? 0) + recordOverheadBytes + bytes + listingBytes(listing);

/** Returns the bytes that a record counts towards the total limit. */
const bytesCountedTowardsLimit = (key: string, record: StateRecord): number =>
  hasContentOrReminders(record) ? recordSizeBytes(key, record.bytes, record.listing) : 0;

/**
 * Returns the bucket index of a key. It is FNV-1a over the key's last 32 characters, which spreads both ids
 * and digests, and is the same on every node.
 */
function bucketIndexOf(key: string): number {
  let hash = 0x811c9dc5;
  for (let at = Math.max(0, key.length - 32); at < key.length; at += 1)
    hash = Math.imul(hash ^ key.charCodeAt(at), 0x01000193);
  return (hash ^ (hash >>> 16)) & (bucketCount - 1);
}

/**
 * Evicts the oldest empty records once they exceed their limit. It evicts many at once, because finding the
 * first key of a Map gets slower with each deletion before it.
 */
function evictEmptyRecords(bucket: Bucket): void {
  if (bucket.emptyBytes <= emptyRecordsMaxBytes) return;
  for (const [key, { listing }] of bucket.empty) {
    // The newest record is never evicted, because its owner is using it right now.
    if (bucket.emptyBytes <= emptyRecordsMaxBytes / 2 || bucket.empty.size === 1) return;
    bucket.empty.delete(key);
    bucket.emptyBytes -= recordSizeBytes(key, 0, listing);
  }
}

/**
 * Frees the memory that only the previous record used, and compacts the bucket if most of its memory is free.
 */
function freeReplacedContent(bucket: Bucket, before: StateRecord, { value, events }: StateRecord): void {
  const { occupied, memory } = bucket;
  if (before.value !== undefined && before.value !== value) memory.free(before.value);
  if (before.events !== events) for (const event of before.events) memory.free(event);
  if (!memory.needsCompaction) return;
  bucket.memory = new StateMemory();
  const move = (part: Uint8Array): Uint8Array => bucket.memory.move(part);
  for (const [key, record] of occupied)
    occupied.set(key, {
      ...record,
      value: record.value && move(record.value),
      events: record.events.map(move),
    });
}

type Content = Pick<StateRecord, 'value' | 'events' | 'eventCount'>;

function contentAfterWrite(
  { value, events, eventCount }: StateRecord,
  write: StateWrite,
  memory: StateMemory,
): Content {
  switch (write.kind) {
    case 'save':
      return { ...noContent, value: memory.copy(write.bytes) };
    case 'append': {
      const event = memory.copy(write.bytes);
      if (eventCount === 0) return { value, events: [event], eventCount: 1 };
      events.push(event);
      return { value, events, eventCount: eventCount + 1 };
    }
    case 'delete':
      return noContent;
  }
}

/** Returns true if the record's last write had the same content as this one. */
function matchesLastWrite({ value, events, eventCount }: StateRecord, write: StateWrite): boolean {
  switch (write.kind) {
    case 'save':
      return eventCount === 0 && value !== undefined && areBytesEqual(value, write.bytes);
    case 'append': {
      const event = events[eventCount - 1];
      return event !== undefined && areBytesEqual(event, write.bytes);
    }
    case 'delete':
      return value === undefined && eventCount === 0;
  }
}

const areBytesEqual = (a: Uint8Array, b: Uint8Array): boolean =>
  a.length === b.length && a.every((byte, at) => byte === b[at]);

function* entriesOf(views: readonly BucketView[]): Iterable<readonly [string, OwnedState]> {
  for (const view of views)
    for (const { keys, records } of view.recordLists())
      for (let at = 0; at < keys.length; at += 1) {
        const [key, record] = [keys[at], records[at]];
        assert(key !== undefined && record !== undefined, 'both lists have every key');
        yield [key, toOwnedState(record)];
      }
}

/**
 * Converts a record to its public form. A snapshot calls this for every key, so it allocates as little as
 * possible.
 */
function toOwnedState({ owner, fence, value, events, eventCount, listing }: StateRecord): OwnedState {
  return { owner, fence, value, events: eventCount === 0 ? [] : events.slice(0, eventCount), listing };
}
