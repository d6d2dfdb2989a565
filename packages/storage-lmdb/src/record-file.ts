// The ordered key-value interface on which the state records are built. An LMDB file implements it, and so does a
// replica's view of that file together with its uncommitted changes.

/** A key range that includes `from` and excludes `before`. */
export interface KeyRange {
  readonly from: Buffer;
  readonly before: Buffer;
}

export interface KeyedRecord {
  readonly key: Buffer;
  readonly value: Buffer;
}

/** The maximum key length that LMDB accepts. */
export const keyMaxBytes = 1_978;

/**
 * Reads records, whose keys sort bytewise. The caller must not change a returned buffer. A read throws
 * ACTOR_STORAGE_CORRUPT if a damaged key may hide a record from it. Only `firstKeyFrom` and `keys` may pass over such a
 * key, so that callers can skip or delete corrupt records.
 */
export interface RecordReader {
  get(key: Buffer): Buffer | undefined;
  /** Returns the first key that is greater than or equal to `start`. */
  firstKeyFrom(start: Buffer): Buffer | undefined;
  /** Yields the records of a range in key order. The caller must consume them before its next `await`. */
  range(range: KeyRange, isDescending?: boolean): Iterable<KeyedRecord>;
  /** Like `range`, but yields only the keys. */
  keys(range: KeyRange): Iterable<Buffer>;
  /** Counts the records of a range, but stops at `max`, so that the cost is bounded for any range. */
  countUpTo(range: KeyRange, max: number): number;
  countKeysInRange(range: KeyRange): number;
}

export interface RecordWriter {
  put(key: Buffer, record: Buffer): void;
  remove(key: Buffer): void;
}
