// Compacts the log of a group whose state is in memory: writes a snapshot file when one is due, then discards
// the entries that it covers.
import type { Logger, MachineView } from '@actor/core';
import type { Entry, SnapshotMark } from '../core/entry.ts';
import type { SnapshotStore } from '../snapshot/store.ts';
import { CompactionPolicy, type CompactionPolicyOptions } from './compaction-policy.ts';
import { stoppedError } from './leader-tracker.ts';
import { toStoredMark } from './log-codec.ts';

/** Saves and restores the state of one replica, so that its log can be discarded. */
export interface Compaction {
  /** Whether the replica must not apply entries now. */
  readonly isPaused: boolean;
  /** Counts newly applied entries, of which there are none after a restore, and calls `maybeCompact`. */
  onApplied(entries: readonly Entry[]): void;
  /** Compacts the log if that is due. The replica and the core must be at the same index. */
  maybeCompact(): void;
  /** Restores the replica from a snapshot file. */
  restore(mark: SnapshotMark): Promise<void>;
  /** Returns a snapshot of the replica as of this call. */
  capture(): MachineView;
  /** Stops compacting, and resolves once the replica no longer uses the disk. */
  stop(): Promise<void>;
}

export interface CompactorOptions extends CompactionPolicyOptions {
  readonly number: number;
  readonly store: SnapshotStore;
  readonly logger: Logger;
  readonly onFailure: (error: unknown) => void;
}

export class Compactor implements Compaction {
  readonly isPaused = false;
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

  onApplied(entries: readonly Entry[]): void {
    this.#policy.count(entries);
    this.maybeCompact();
  }

  /**
   * Marks the last snapshot as unreadable, so that the next `maybeCompact` takes a new one. Returns false if
   * it was already marked.
   */
  markSnapshotDamaged(): boolean {
    const isFirstReport = !this.#isSnapshotDamaged && !this.#isStopped;
    this.#isSnapshotDamaged = true;
    return isFirstReport;
  }

  maybeCompact(): void {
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

  async restore({ index, term }: SnapshotMark): Promise<void> {
    const { number: group, replica, store } = this.#options;
    await replica.restore(store.read({ group, index, term }));
    this.#lastSnapshotBytes = replica.restoredBytes;
    this.#policy.reset();
  }

  capture(): MachineView {
    return { chunks: this.#options.replica.snapshot(), release: () => {} };
  }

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
