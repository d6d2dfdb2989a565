// Defines the storage for a consensus plugin's durable state: the entries, hard state and snapshot metadata
// of many groups. `logStorageSuite` in `@actor/core/testkit` tests an implementation.

import type { CapacitySource } from '../runtime/capacity.ts';
import type { Startable } from '../runtime/startable.ts';

/** A position in a log. The position before the first entry is `{ index: 0, term: 0 }`. */
export interface LogPosition {
  readonly index: number;
  readonly term: number;
}

export interface LogEntry extends LogPosition {
  /** The entry type, from 0 to 255. The consensus plugin defines its meaning. */
  readonly kind: number;
  readonly data: Uint8Array;
}

/** The state that a member must persist before it responds (Raft §5.2). */
export interface HardState {
  readonly term: number;
  /** The candidate that this member voted for in the term, or `''` if it hasn't voted. */
  readonly vote: string;
  readonly commit: number;
}

/**
 * The metadata of the snapshot that covers the entries up to its index. The snapshot itself is stored
 * elsewhere.
 */
export interface SnapshotMark extends LogPosition {
  /**
   * The data that the consensus plugin needs to find and use the snapshot, such as its name and the
   * configuration.
   */
  readonly data: Uint8Array;
}

/**
 * An atomic set of changes to one group, applied in the order of these fields. A change that doesn't fit the
 * log is a bug in the caller, and is rejected with ACTOR_ASSERTION.
 */
export interface LogWrite {
  /**
   * The group number, from 0 to 2^32 - 1. A caller that names its groups stores the names in a separate
   * group.
   */
  readonly group: number;
  readonly snapshot?: SnapshotMark;
  /**
   * Empties the log, which then continues after this position. It is used to install a snapshot from another
   * member.
   */
  readonly resetTo?: LogPosition;
  /** Drops the entries up to and including this position, which must be in the log. */
  readonly dropThrough?: LogPosition;
  /**
   * Removes the entries after this index. The index must not be below that of the last entry that was dropped
   * from the start of the log.
   */
  readonly truncateAfter?: number;
  /** The entries to append. Their indexes must be consecutive, and continue from the end of the log. */
  readonly entries?: readonly LogEntry[];
  readonly hardState?: HardState;
}

/** The durable state of one group. A group that was never written has zeros and no snapshot. */
export interface LogState {
  readonly hardState: HardState;
  readonly snapshot: SnapshotMark | undefined;
  /** The position of the last dropped entry, after which the log starts. */
  readonly base: LogPosition;
  /** The position of the last entry. If the log is empty, it equals `base`. */
  readonly last: LogPosition;
}

/** Describes durable data that has become corrupt. */
export interface LogDamage {
  /**
   * The affected group. If it is absent, the group is unknown, and the hard state and entries of any group
   * may be older than what was durable.
   */
  readonly group?: number;
  /** The index of the corrupt entry, if known. */
  readonly index?: number;
  readonly term?: number;
  /** A human-readable description. */
  readonly why: string;
}

/**
 * Stores the logs of consensus groups. An implementation must guarantee:
 *
 * - `append` resolves only when all of its writes would survive a power loss. Appends become durable
 *   atomically and in call order. After a crash, the store holds a prefix of the appends that includes every
 *   one that resolved.
 * - No other data is ever returned. A write that a crash left incomplete is dropped. Durable data that has
 *   become corrupt is reported by `damage`, and is never returned or removed.
 * - `state`, `term` and `read` return the durable data as of the last append that resolved.
 * - After a failed write or sync, every later append rejects with the same ACTOR_STORAGE_IO until the store
 *   is reopened. A sync is never retried, because the operating system may have dropped the pages.
 * - Options bound the pending writes and the number of groups. Disk space is reclaimed only for entries that
 *   were dropped, truncated or reset.
 *
 * `start` opens the store and reads its contents. It rejects with ACTOR_STORAGE_LOCKED while another process
 * holds the store, ACTOR_STORAGE_FOREIGN if the store belongs to something else, and ACTOR_STORAGE_IO if it
 * can't be read or written. A failed start may be retried. `stop` waits for pending appends, and a stopped
 * store can't be restarted.
 *
 * For an implementation, `LogGate` of `@actor/core/plugin` validates each append, and `StorageLife` manages starting
 * and stopping. In tests, `LogModel` generates random valid appends, and tracks what the log must contain afterwards.
 */
export interface LogStorage extends Startable, CapacitySource {
  /** False if the data is lost when the process restarts. The member must then never reuse its identity. */
  readonly durable: boolean;
  /**
   * A directory on the same disk for data that is too large for the logs, such as snapshots. It exists once
   * the store has started, and only the consensus plugin uses it. It is absent if the store is volatile.
   */
  readonly directory?: string;
  /**
   * The size up to which an append is always accepted, counting its data plus 96 bytes per entry, snapshot
   * mark and hard state.
   */
  readonly appendMaxBytes: number;
  /** Returns the known corruption. While there is any, every append rejects with ACTOR_STORAGE_CORRUPT. */
  damage(): readonly LogDamage[];
  /** Returns all groups that were ever written, in ascending order. */
  groups(): readonly number[];
  state(group: number): LogState;
  /**
   * Returns the term of the entry at an index, or undefined if the index is outside the log. The term of the
   * last entry that was dropped from the start of the log is still available.
   */
  term(group: number, index: number): number | undefined;
  /**
   * Reads the entries from `from` to `to` inclusive: at least one, and then as many as fit into `maxBytes` of
   * data. The caller owns the returned data.
   * @throws {@link ActorError} ACTOR_ASSERTION if the range is outside the log, or ACTOR_STORAGE_CORRUPT with
   * the index in `details` if an entry is corrupt.
   */
  read(group: number, from: number, to: number, maxBytes: number): Promise<readonly LogEntry[]>;
  /**
   * Makes the writes durable atomically. The caller may reuse the data once this call returns.
   * @throws {@link ActorError} ACTOR_STORAGE_FULL if the disk is full or too much is pending, in which case
   * neither this append nor any later pending one was accepted. ACTOR_FRAME_TOO_LARGE if the append can never
   * fit. ACTOR_STORAGE_IO, ACTOR_STORAGE_CORRUPT or ACTOR_STORAGE_LOCKED if the store is no longer usable.
   * ACTOR_NODE_NOT_STARTED or ACTOR_NODE_STOPPED if it isn't running.
   */
  append(writes: readonly LogWrite[]): Promise<void>;
}
