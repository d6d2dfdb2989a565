// Compacts the log of a group whose state is in memory: writes a snapshot file when one is due, then discards
// the entries that it covers.
import type { Logger } from '@actor/core';
import type { Entry } from '../core/entry.ts';
import type { SnapshotStore } from '../snapshot/store.ts';
import { CompactionPolicy, type CompactionPolicyOptions } from './compaction-policy.ts';
import { stoppedError } from './leader-tracker.ts';
import { toStoredMark } from './log-codec.ts';
import type { Replica } from './replica.ts';

export interface CompactorOptions extends CompactionPolicyOptions {
  readonly number: number;
  readonly replica: Replica;
  readonly store: SnapshotStore;
  readonly logger: Logger;
  readonly onFailure: (error: unknown) => void;
}

export class Compactor {
  readonly #options: CompactorOptions;
  readonly #policy: CompactionPolicy;
  #lastSnapshotBytes: number;
  #isSnapshotDamaged = false;
  #runningCompaction: Promise<void> | undefined;
  #isStopped = false;

  constructor(options: CompactorOptions) {
    this.#options = options;
    this.#policy = new CompactionPolicy(options);
    this.#lastSnapshotBytes = options.replica.restoredBytes;
  }

  /**
   * Counts newly applied entries and takes a snapshot if one is due. The replica and the core must be at the
   * same index. `entries` is empty if the replica was restored from a snapshot.
   */
  onApplied(entries: readonly Entry[]): void {
    if (entries.length === 0) {
      this.#lastSnapshotBytes = this.#options.replica.restoredBytes;
      this.#policy.reset();
    }
    this.#policy.count(entries);
    this.maybeSnapshot();
  }

  /**
   * Marks the last snapshot as unreadable, so that the next `maybeSnapshot` takes a new one. Returns false if
   * it was already marked.
   */
  markSnapshotDamaged(): boolean {
    const isFirstReport = !this.#isSnapshotDamaged && !this.#isStopped;
    this.#isSnapshotDamaged = true;
    return isFirstReport;
  }

  /** Takes a snapshot if one is due. The replica and the core must be at the same index. */
  maybeSnapshot(): void {
    const { core, onFailure } = this.#options;
    // Take no snapshot while one from the leader is waiting to be applied, because the applied index is then
    // no longer in the log.
    if (core.isRestoring) return;
    const isDue = this.#isSnapshotDamaged || this.#policy.isDue(this.#lastSnapshotBytes);
    if (!isDue || this.#runningCompaction !== undefined || this.#isStopped) return;
    this.#runningCompaction = this.#compact(this.#policy.reset())
      .catch(onFailure)
      .finally(() => {
        this.#runningCompaction = undefined;
        // The flag means that the stored snapshot is unreadable, and it forces a new snapshot. Clear it even
        // if writing the new one failed, so that the write isn't retried in a loop. The flag is set again
        // when a follower next requests the unreadable snapshot.
        this.#isSnapshotDamaged = false;
      });
  }

  /** Stops compacting, and resolves once a snapshot in progress has finished with the disk. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#runningCompaction;
  }

  /**
   * Writes a snapshot and compacts the log.
   * @param bytes - The size of the entries applied since the last snapshot.
   */
  async #compact(bytes: number): Promise<void> {
    const { number: group, core, store, journal, logger } = this.#options;
    const mark = core.markAt(core.appliedIndex);
    const key = { group, index: mark.index, term: mark.term };
    try {
      this.#lastSnapshotBytes = (await store.write(key, this.#captureState())).sizeBytes;
    } catch (error) {
      // Nothing is lost, because the log still has all entries. Retry after some more entries are applied.
      this.#policy.retrySoon(bytes, this.#lastSnapshotBytes);
      if (!this.#isStopped)
        logger.warn({ err: error, ...key }, 'failed to write a Raft snapshot; will retry');
      return;
    }
    if (this.#isStopped || !core.compact(mark, this.#policy.countRetainedEntries(mark.index))) return;
    const dropThrough = { index: mark.index, term: mark.term };
    const write = { group, snapshot: toStoredMark(mark), dropThrough };
    journal.write(write, () => void store.retain(group, mark.index));
  }

  #captureState(): AsyncIterable<Uint8Array> {
    // Capture the state now, not when the stream is first read.
    const state = this.#options.replica.snapshot();
    const isStopped = (): boolean => this.#isStopped;
    return (async function* () {
      for await (const piece of state) {
        if (isStopped()) throw stoppedError();
        yield piece;
      }
    })();
  }
}
