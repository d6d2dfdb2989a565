// Applies committed entries to a replica in log order, and restores the replica from snapshots.
import type { Runtime } from '@actor/core';
import type { Entry, SnapshotMark } from '../core/entry.ts';
import type { Apply } from '../core/ready.ts';
import type { ApplyResult, Replica } from './replica.ts';

export interface ApplierOptions {
  readonly runtime: Pick<Runtime, 'macrotask' | 'monotonicMs'>;
  readonly replica: Replica;
  /** Restores the replica from a snapshot that is stored on this node. */
  readonly restore: (mark: SnapshotMark) => Promise<void>;
  /** While this returns true, no entry is applied. Call `resume` when that may have changed. */
  readonly isPaused: () => boolean;
  readonly onEntryApplied: (entry: Entry, answer: ApplyResult) => void;
  /**
   * Called when the replica has reached `index`. `entries` is empty if the replica was restored from a
   * snapshot.
   */
  readonly onApplied: (index: number, entries: readonly Entry[]) => void;
  readonly onFailure: (error: unknown) => void;
}

const emptyResult: ApplyResult = new Uint8Array(0);
/**
 * The time spent applying after which the applier yields to the event loop. A node that replays its log after a
 * restart must keep renewing its lease.
 */
const busyMaxMs = 50;
const entriesPerClockRead = 16;

export class Applier {
  readonly #options: ApplierOptions;
  /** The batches that arrived while a snapshot was being restored, or applying was paused. */
  #queue: Apply[] = [];
  #isRestoring = false;
  #isStopped = false;
  /** The time spent applying since the last yield. At `busyMaxMs`, applying pauses until the next turn. */
  #busyMs = 0;

  constructor(options: ApplierOptions) {
    this.#options = options;
  }

  /** Whether the replica can be read. It is false during a snapshot restore, when the state is incomplete. */
  get isReadable(): boolean {
    return !this.#isRestoring;
  }

  enqueue(apply: Apply): void {
    // A snapshot covers all earlier batches. The log no longer has their entries, so they can't be committed.
    if (apply.snapshot !== undefined) this.#queue = [];
    this.#queue.push(apply);
    this.resume();
  }

  resume(): void {
    if (!this.#isRestoring) this.#drainQueue();
  }

  stop(): void {
    this.#isStopped = true;
    this.#queue = [];
  }

  #drainQueue(): void {
    try {
      for (let apply = this.#queue.shift(); apply !== undefined; apply = this.#queue.shift()) {
        const { snapshot, entries } = apply;
        if (snapshot !== undefined) {
          this.#restoreSnapshot(snapshot);
          return;
        }
        const applied = this.#applyUntilPaused(entries);
        const isPaused = applied.length < entries.length;
        if (isPaused) this.#queue.unshift({ snapshot, entries: entries.slice(applied.length) });
        const last = applied.at(-1);
        if (last !== undefined) this.#options.onApplied(last.index, applied);
        if (isPaused) return;
      }
    } catch (error) {
      this.#stopWithError(error);
    }
  }

  #restoreSnapshot(mark: SnapshotMark): void {
    const { restore, onApplied } = this.#options;
    this.#isRestoring = true;
    const onRestored = (): void => {
      if (this.#isStopped) return;
      this.#isRestoring = false;
      onApplied(mark.index, []);
      this.#drainQueue();
    };
    restore(mark)
      .then(onRestored)
      .catch((error: unknown) => this.#stopWithError(error));
  }

  /** Returns the entries that were applied. */
  #applyUntilPaused(entries: readonly Entry[]): readonly Entry[] {
    const { runtime, replica, isPaused, onEntryApplied } = this.#options;
    let [count, sinceMs] = [0, runtime.monotonicMs()];
    for (const entry of entries) {
      if (this.#busyMs >= busyMaxMs || isPaused()) return entries.slice(0, count);
      onEntryApplied(entry, entry.kind === 'command' ? replica.apply(entry.data, entry) : emptyResult);
      count += 1;
      if (count % entriesPerClockRead === 0 || count === entries.length) sinceMs = this.#addBusyTime(sinceMs);
    }
    return entries;
  }

  /** Counts the time since `sinceMs`, and returns the current time. */
  #addBusyTime(sinceMs: number): number {
    const { runtime } = this.#options;
    const nowMs = runtime.monotonicMs();
    this.#busyMs += nowMs - sinceMs;
    if (this.#busyMs >= busyMaxMs)
      runtime.macrotask(() => {
        this.#busyMs = 0;
        this.resume();
      });
    return nowMs;
  }

  /**
   * Stops applying after an error, because later entries would be applied to a state that differs from the
   * other replicas.
   */
  #stopWithError(error: unknown): void {
    if (this.#isStopped) return;
    this.stop();
    this.#options.onFailure(error);
  }
}
