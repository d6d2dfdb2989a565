// Compacts the log of a group whose machine has its own storage. A compaction is a commit of that storage, and
// writes no snapshot file. Commits and installs run one at a time, and a failure of either is fatal. On a
// full disk they wait instead.
import { ActorError, type MachineView, type Runtime } from '@actor/core';
import type { Entry, SnapshotMark } from '../core/entry.ts';
import { withEventLoopYields } from '../snapshot/event-loop-yields.ts';
import { CompactionPolicy } from './compaction-policy.ts';
import type { Compaction, CompactorOptions } from './compactor.ts';
import { stoppedError } from './leader-tracker.ts';
import type { LogRetention } from './log-retention.ts';
import type { StoredState } from './stored-state.ts';

export interface CheckpointerOptions extends CompactorOptions {
  readonly runtime: Runtime;
}

export interface CheckpointerParts {
  readonly state: StoredState;
  readonly retention: LogRetention;
  /** Called when `isPaused` may have become false. */
  readonly resume: () => void;
}

export class Checkpointer implements Compaction {
  readonly #options: CheckpointerOptions;
  readonly #parts: CheckpointerParts;
  readonly #policy: CompactionPolicy;
  readonly #openViews = new Set<MachineView>();
  /** The index of the state in the storage. */
  #storedIndex: number;
  #lastOperation: Promise<unknown> = Promise.resolve();
  #operationCount = 0;
  /** The number of commits that have yet to hand the current state to the storage. */
  #holdCount = 0;
  #hasFailed = false;
  #stopping: Promise<void> | undefined;

  constructor(options: CheckpointerOptions, parts: CheckpointerParts) {
    this.#options = options;
    this.#parts = parts;
    this.#policy = new CompactionPolicy(options);
    this.#storedIndex = options.core.appliedIndex;
  }

  get isPaused(): boolean {
    return this.#holdCount > 0 || this.#hasFailed || this.#parts.state.storage.isFull;
  }

  /** Whether a commit or an install is running. */
  get isBusy(): boolean {
    return this.#operationCount > 0;
  }

  onApplied(entries: readonly Entry[]): void {
    this.#policy.count(entries);
    this.maybeCompact();
  }

  maybeCompact(): void {
    const { core } = this.#options;
    if (this.isBusy || this.#isEnded || core.isRestoring || core.appliedIndex === this.#storedIndex) return;
    // A commit that fails has already been reported, and one that is skipped isn't needed.
    if (this.#parts.state.storage.isFull || this.#policy.isDue(0)) this.#commit(() => {}).catch(() => {});
  }

  restore(mark: SnapshotMark): Promise<void> {
    return this.#enqueue(async () => {
      await this.#failOnError(this.#parts.state.install(mark));
      this.#policy.reset();
      this.#parts.retention.restart();
      this.#onStored(mark);
    });
  }

  capture(): MachineView {
    const opening = this.#commit((driverState) => this.#openView(driverState));
    opening.catch(() => {});
    async function* chunks(): AsyncGenerator<Uint8Array> {
      yield* (await opening).chunks;
    }
    return { chunks: chunks(), release: () => void opening.then((view) => view.release()).catch(() => {}) };
  }

  stop(): Promise<void> {
    this.#stopping ??= this.#lastOperation.then(() => {
      for (const view of this.#openViews) view.release();
      return this.#parts.state.close();
    });
    return this.#stopping;
  }

  get #isEnded(): boolean {
    return this.#hasFailed || this.#stopping !== undefined;
  }

  /**
   * Commits the state as of this call, and calls `onStored` before any later commit starts. Applying pauses
   * only until the storage has taken over the changes.
   */
  #commit<T>(onStored: (driverState: Uint8Array) => T): Promise<T> {
    const { core, replica, runtime } = this.#options;
    this.#holdCount += 1;
    return this.#enqueue(async () => {
      const pieces: Uint8Array[] = [];
      let committing: Promise<void> | undefined;
      let driverState: Uint8Array;
      try {
        if (core.isRestoring)
          throw new ActorError('ACTOR_PROPOSAL_DROPPED', 'This node is installing a snapshot. Retry later.');
        const mark = core.markAt(core.appliedIndex);
        for await (const piece of withEventLoopYields(replica.serializeDriverState(), runtime))
          pieces.push(piece);
        driverState = Buffer.concat(pieces);
        if (mark.index > this.#storedIndex) committing = this.#store(mark, driverState);
      } finally {
        this.#holdCount -= 1;
        this.#parts.resume();
      }
      await committing;
      return onStored(driverState);
    });
  }

  async #store(mark: SnapshotMark, driverState: Uint8Array): Promise<void> {
    this.#policy.reset();
    await this.#failOnError(this.#parts.state.commit(mark, driverState));
    this.#onStored(mark);
  }

  #onStored(mark: SnapshotMark): void {
    const { number: group, core, store } = this.#options;
    this.#storedIndex = mark.index;
    if (this.#isEnded || !core.compact(mark, this.#policy.countRetainedEntries(mark.index))) return;
    this.#parts.retention.add(mark);
    void store.retain(group, mark.index + 1);
  }

  #openView(driverState: Uint8Array): MachineView {
    const stored = this.#parts.state.storage.view();
    const isOpen = (): boolean => this.#openViews.has(view);
    async function* chunks(): AsyncGenerator<Uint8Array> {
      yield driverState;
      if (!isOpen()) throw stoppedError();
      for await (const chunk of stored.chunks) {
        yield chunk;
        if (!isOpen()) throw stoppedError();
      }
    }
    const view: MachineView = {
      chunks: chunks(),
      release: () => void (this.#openViews.delete(view) && stored.release()),
    };
    this.#openViews.add(view);
    return view;
  }

  #enqueue<T>(operation: () => Promise<T>): Promise<T> {
    this.#operationCount += 1;
    const result = this.#lastOperation.then(() => {
      if (this.#isEnded) throw stoppedError();
      return operation();
    });
    const onEnded = (): void => {
      this.#operationCount -= 1;
      this.#parts.resume();
      this.maybeCompact();
    };
    this.#lastOperation = result.then(onEnded, onEnded);
    return result;
  }

  async #failOnError(operation: Promise<void>): Promise<void> {
    try {
      await operation;
    } catch (error) {
      const isFirst = !this.#isEnded;
      this.#hasFailed = true;
      if (isFirst) this.#options.onFailure(error);
      throw error;
    }
  }
}
