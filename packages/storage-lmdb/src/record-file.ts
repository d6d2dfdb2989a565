// The ordered key-value interface on which the state records are built. An LMDB file implements it, and so does a
// replica's view of that file together with its uncommitted changes.

/** A key range that includes `from` and excludes `before`. */
export interface KeyRange {
  readonly from: Buffer;
  readonly before: Buffer;
}

/** The maximum key length that LMDB accepts. */
export const keyMaxBytes = 1_978;

/** Reads records, whose keys sort bytewise. The caller must not change a returned buffer. */
export interface RecordReader {
  get(key: Buffer): Buffer | undefined;
  /** Returns the first key that is greater than or equal to `start`. */
  firstKeyFrom(start: Buffer): Buffer | undefined;
  /** Yields the records of a range in key order. The caller must consume them before its next `await`. */
  range(range: KeyRange, isDescending?: boolean): Iterable<{ key: Buffer; value: Buffer }>;
  /** Like `range`, but yields only the keys, and doesn't read the values. */
  keys(range: KeyRange): Iterable<Buffer>;
  /** Counts the records of a range, but stops at `max`, so that the cost is bounded for any range. */
  countUpTo(range: KeyRange, max: number): number;
  countKeysInRange(range: KeyRange): number;
}

export interface RecordWriter {
  put(key: Buffer, record: Buffer): void;
  remove(key: Buffer): void;
}
