// Decides when one Raft group compacts its log. All groups share the log's segment files, so a group with few
// writes also compacts when the other groups have written a lot. Otherwise its old entries would keep those
// segments from being deleted.
import { heldBytesOf, type Entry } from '../core/entry.ts';
import type { Raft } from '../core/raft.ts';
import type { Journal } from './journal.ts';
import type { Replica } from './replica.ts';

export interface CompactionPolicyOptions {
  readonly core: Raft;
  readonly journal: Journal;
  readonly replica: Replica;
  /** The minimum size of the entries to apply between two compactions, in bytes. */
  readonly snapshotAfterBytes: number;
  /** The number of compacted entries to retain in memory for slow followers. */
  readonly keepEntries: number;
}

/**
 * A group with few writes compacts once all groups together have written these multiples of
 * `snapshotAfterBytes` and of the cost. The cost counts twice because the journal overestimates small writes.
 */
const idleMultipliers = { snapshotAfterBytes: 4, cost: 2 };
/** The fraction of the usual amount of entries after which a failed compaction is retried. */
const retryFraction = 1 / 4;
/**
 * The size of a group's entries since its last compaction, below which it doesn't compact just to free disk
 * space. If its entries are this small, the write-ahead log copies them to a newer file instead.
 */
const idleMinBytes = 524_288;
const idleMinAppendFraction = 1 / 8;

export class CompactionPolicy {
  readonly #options: CompactionPolicyOptions;
  #appliedBytes = 0;
  #countedExpandedBytes = 0;
  /** The total bytes that all groups had written at the last compaction. */
  #journalBytesAtCompaction = 0;

  constructor(options: CompactionPolicyOptions) {
    this.#options = options;
  }

  /** Counts applied entries, and the data that the machine has rebuilt from them, since a restart repeats that work. */
  count(entries: readonly Entry[]): void {
    const { expandedBytes } = this.#options.replica;
    for (const entry of entries) this.#appliedBytes += heldBytesOf(entry);
    this.#appliedBytes += expandedBytes - this.#countedExpandedBytes;
    this.#countedExpandedBytes = expandedBytes;
  }

  /**
   * Returns whether to compact now. A compaction waits until it frees at least as much log as it writes, so
   * the cost of an entry doesn't grow with the state.
   * @param costBytes - What the last compaction wrote.
   */
  isDue(costBytes: number): boolean {
    const { journal, snapshotAfterBytes } = this.#options;
    if (this.#appliedBytes >= Math.max(snapshotAfterBytes, costBytes)) return true;
    const isOld =
      journal.writtenBytes - this.#journalBytesAtCompaction >=
      Math.max(idleMultipliers.snapshotAfterBytes * snapshotAfterBytes, idleMultipliers.cost * costBytes);
    return (
      isOld && this.#appliedBytes > Math.min(idleMinBytes, idleMinAppendFraction * journal.entryMaxBytes)
    );
  }

  /** Starts counting from zero, and returns the size of the entries that were counted. */
  reset(): number {
    const bytes = this.#appliedBytes;
    this.#appliedBytes = 0;
    this.#journalBytesAtCompaction = this.#options.journal.writtenBytes;
    return bytes;
  }

  /** Brings the next compaction forward after one failed. `bytes` is what `reset` returned for it. */
  retrySoon(bytes: number, costBytes: number): void {
    const dueBytes = Math.max(this.#options.snapshotAfterBytes, costBytes);
    this.#appliedBytes += Math.min(bytes, dueBytes * (1 - retryFraction));
  }

  /**
   * Returns how many entries up to `index` to retain in memory: at most `keepEntries`, and at most
   * `snapshotAfterBytes` in size.
   */
  countRetainedEntries(index: number): number {
    const { core, keepEntries, snapshotAfterBytes } = this.#options;
    let bytes = 0;
    for (let count = 0; count < keepEntries; count += 1) {
      const entry = core.entryAt(index - count);
      bytes += entry === undefined ? Infinity : heldBytesOf(entry);
      if (bytes > snapshotAfterBytes) return count;
    }
    return keepEntries;
  }
}
