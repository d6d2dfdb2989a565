// The copy-on-write buckets of a `StateTable`. Taking a snapshot never stalls the process, because a write during
// a snapshot copies only its own bucket. Each bucket evicts its empty records and compacts its memory.

import { assert } from '../../errors.ts';
import type { OwnedState } from '../state-listing.ts';
import { StateMemory } from './state-memory.ts';
import { absentRecord, recordSizeBytes, type StateRecord, toOwnedState } from './state-record.ts';

export interface Bucket {
  readonly occupied: Map<string, StateRecord>;
  /** The records that have no value, events or pending reminders, least recently loaded or written first. */
  readonly empty: Map<string, StateRecord>;
  emptyBytes: number;
  memory: StateMemory;
  /** The view through which running snapshots read this bucket. */
  view: BucketView | undefined;
}

export const bucketCount = 256;
/**
 * The size limit for the records of one bucket that hold no data, which allows about 1,300 keys. It is not
 * configurable, because all replicas of a store must evict the same records.
 */
const emptyRecordsMaxBytes = 131_072;

/**
 * A snapshot of a bucket as of a call of `entries`. It copies the records only when they are about to change.
 */
export class BucketView {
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

export function createBucket(): Bucket {
  return { occupied: new Map(), empty: new Map(), emptyBytes: 0, memory: new StateMemory(), view: undefined };
}

/** Gives running snapshots their own copy of the bucket. It must be called before the bucket changes. */
export function detachView(bucket: Bucket): void {
  bucket.view?.copyRecords();
  bucket.view = undefined;
}

export const getRecord = ({ occupied, empty }: Bucket, key: string): StateRecord =>
  occupied.get(key) ?? empty.get(key) ?? absentRecord;

/**
 * Returns the bucket index of a key. It is FNV-1a over the key's last 32 characters, which spreads both ids
 * and digests, and is the same on every node.
 */
export function bucketIndexOf(key: string): number {
  let hash = 0x811c9dc5;
  for (let at = Math.max(0, key.length - 32); at < key.length; at += 1)
    hash = Math.imul(hash ^ key.charCodeAt(at), 0x01000193);
  return (hash ^ (hash >>> 16)) & (bucketCount - 1);
}

/**
 * Evicts the oldest empty records once they exceed their limit. It evicts many at once, because finding the
 * first key of a Map gets slower with each deletion before it.
 */
export function evictEmptyRecords(bucket: Bucket): void {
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
export function freeReplacedContent(
  bucket: Bucket,
  before: StateRecord,
  { value, events }: StateRecord,
): void {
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

export function* entriesOf(views: readonly BucketView[]): Iterable<readonly [string, OwnedState]> {
  for (const view of views)
    for (const { keys, records } of view.recordLists())
      for (let at = 0; at < keys.length; at += 1) {
        const [key, record] = [keys[at], records[at]];
        assert(key !== undefined && record !== undefined, 'both lists have every key');
        yield [key, toOwnedState(record)];
      }
}
