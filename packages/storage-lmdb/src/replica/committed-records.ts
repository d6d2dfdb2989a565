// The durable part of a replica. LMDB implements it, and so does the stand-in for simulations.

import type { RetryIfFull } from '@actor/core';

import type { RecordReader } from '../record-file.ts';

export interface RecordChange {
  readonly key: Buffer;
  /** The new record, or undefined to remove the key. */
  readonly record: Buffer | undefined;
}

/** The records of one commit. */
export interface CommitView {
  readonly file: Omit<RecordReader, 'keys' | 'firstKeyFrom'> & { lengthOf(key: Buffer): number | undefined };
  /** The number of records, which is stored with the commit. */
  readonly recordCount: number;
  release(): void;
}

/** Calls of `commit`, `replace` and `close` must not overlap. No view may be open during the last two. */
export interface CommittedRecords {
  openView(): CommitView;
  /** Applies the changes in order, atomically and durably. After a full disk, it can be called again. */
  commit(changes: readonly RecordChange[]): Promise<void>;
  /** Replaces all records, atomically and durably. */
  replace(batches: AsyncIterable<readonly RecordChange[]>, retryIfFull: RetryIfFull): Promise<void>;
  close(): Promise<void>;
}
