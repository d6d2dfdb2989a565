// Tracks which log entries have been handed to the driver, and builds the next batch to persist and the next
// batch to apply.
import { assert } from '@actor/core/plugin';
import type { SnapshotMark } from './entry.ts';
import type { PeerId } from './peer.ts';
import type { Log } from './log.ts';
import type { SendQueue } from './send-queue.ts';
import type { Apply, Persist } from './ready.ts';
import type { Settings } from './settings.ts';
import type { WriteTracker } from './write-tracker.ts';

/** The part of the hard state that must be persisted whenever it changes. */
export interface TermAndVote {
  readonly term: number;
  readonly vote: PeerId;
}

export interface CoreParts {
  readonly settings: Settings;
  readonly log: Log;
  readonly writes: WriteTracker;
  readonly sendQueue: SendQueue;
}

export class ReadyTracker {
  readonly #settings: Settings;
  readonly #log: Log;
  readonly #writeTracker: WriteTracker;
  readonly #sendQueue: SendQueue;
  /** The term and vote in the last write that was given to the driver. */
  #lastWrittenTermAndVote: TermAndVote;
  /** A snapshot from the leader that has not yet been given to the driver for persisting. */
  #snapshotToPersist: SnapshotMark | undefined;
  #snapshotToApply: SnapshotMark | undefined;
  #applyingThroughIndex: number;
  #appliedIndex: number;
  /** Whether the state machine has its state, has lost it, or is about to get it back from a snapshot. */
  #state: 'present' | 'lost' | 'returning' = 'present';

  constructor(parts: CoreParts, durable: TermAndVote, applied: number) {
    this.#settings = parts.settings;
    this.#log = parts.log;
    this.#writeTracker = parts.writes;
    this.#sendQueue = parts.sendQueue;
    this.#lastWrittenTermAndVote = durable;
    this.#applyingThroughIndex = this.#appliedIndex = applied;
  }

  /** The last index that the state machine has applied. */
  get applied(): number {
    return this.#appliedIndex;
  }

  get hasState(): boolean {
    return this.#state === 'present';
  }

  get needsSnapshot(): boolean {
    return this.#state === 'lost';
  }

  reportStateLost(): void {
    this.#state = 'lost';
  }

  reportApplied(index: number): void {
    assert(
      index >= this.#appliedIndex && index <= this.#applyingThroughIndex,
      `applied index ${index} is out of range: entries were handed out up to ${this.#applyingThroughIndex}`,
    );
    this.#appliedIndex = index;
    this.#state = 'present';
  }

  /** Records that a snapshot replaced the log. The snapshot is persisted first and applied afterwards. */
  onSnapshotRestored(snapshot: SnapshotMark): void {
    this.#snapshotToPersist = snapshot;
    this.applySnapshot(snapshot);
  }

  /** Hands a snapshot to the state machine, in place of the entries that it covers. */
  applySnapshot(snapshot: SnapshotMark): void {
    this.#snapshotToApply = snapshot;
    if (this.#state === 'lost') this.#state = 'returning';
  }

  takeChangesToPersist({ term, vote }: TermAndVote): Persist | undefined {
    const { commit, base, last } = this.#log;
    const from = Math.max(this.#writeTracker.lastSubmittedIndex, base) + 1;
    const isDirty = term !== this.#lastWrittenTermAndVote.term || vote !== this.#lastWrittenTermAndVote.vote;
    const needsWrite = isDirty || this.#snapshotToPersist !== undefined || from <= last;
    if (!needsWrite && !this.#sendQueue.hasDeferred) return undefined;
    if (this.#writeTracker.inFlightWriteCount >= this.#settings.writesMax) return undefined;
    if (!needsWrite && this.#writeTracker.inFlightWriteCount === 0) {
      // No write is needed or in flight, so the messages that were waiting for a write can be sent now.
      for (const message of this.#sendQueue.takeDeferred()) this.#sendQueue.send(message);
      return undefined;
    }
    const snapshot = this.#snapshotToPersist;
    this.#snapshotToPersist = undefined;
    this.#lastWrittenTermAndVote = { term, vote };
    return {
      seq: this.#writeTracker.registerWrite(term, last),
      term,
      hardState: { term, vote, commit },
      snapshot,
      entries: this.#log.slice(from, last, Number.MAX_SAFE_INTEGER),
      messages: this.#sendQueue.takeDeferred(),
    };
  }

  takeEntriesToApply(): Apply | undefined {
    const { applyMaxBytes, applyMaxEntries } = this.#settings;
    // Apply only entries that are durable on this node, so that the state machine is never ahead of the log
    // on disk.
    const durable = Math.min(this.#log.commit, this.#writeTracker.durable);
    const snapshot = this.#snapshotToApply;
    if (snapshot !== undefined) {
      if (durable < snapshot.index) return undefined;
      this.#snapshotToApply = undefined;
      this.#applyingThroughIndex = snapshot.index;
      return { snapshot, entries: [] };
    }
    const to = Math.min(durable, this.#appliedIndex + applyMaxEntries);
    if (to <= this.#applyingThroughIndex || !this.hasState) return undefined;
    const entries = this.#log.slice(this.#applyingThroughIndex + 1, to, applyMaxBytes);
    this.#applyingThroughIndex += entries.length;
    return { snapshot: undefined, entries };
  }
}
