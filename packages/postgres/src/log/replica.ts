// This node's replica of one log's state machine. It applies batches in order and catches up by reading the
// database. Each batch names its predecessor, so a log whose tail was lost and rewritten is never mistaken
// for the original.

import { ActorError, isActorError, type Logger, type StateMachine } from '@actor/core';

import type { UnchangedValueTimer } from './unchanged-value-timer.ts';
import type { Batch, LogHead, SnapshotInfo, LogPage } from './head.ts';
import type { ClusterStore } from './cluster-tables.ts';
import { readSnapshot, writeSnapshot } from './snapshot.ts';
import { unconfirmedError } from './request-errors.ts';

export interface ReplicaOptions {
  /** The log's name, or '' for the cluster's control log. */
  readonly log: string;
  readonly machine: StateMachine;
  readonly tables: ClusterStore['logs'];
  readonly logger: Logger;
  readonly newId: () => string;
  /** Returns how long writes must pause after data loss, so that no node still acts on the lost entries. */
  readonly pauseMs: () => number;
  /** Times the pause of each log. It outlives the replica, because an attempt to open a group is shorter than a pause. */
  readonly pauseTimer: UnchangedValueTimer;
  /** Called with each head row before it is used. */
  readonly onHead: (head: LogHead) => void;
  /** Awaited before the state is loaded, which happens at the first read and after each possible data loss. */
  readonly beforeLoad?: (() => Promise<void>) | undefined;
  readonly applied: (batch: Batch, results: readonly Uint8Array[]) => void;
  /** Called after the state was restored from a snapshot that ends at `lastIndex`. */
  readonly restored: (lastIndex: number) => void;
  /** Called when the replica can't continue and the node must stop. */
  readonly failed: (error: ActorError) => void;
}

/** The log position up to which the state machine has been applied. */
export type AppliedPosition = Pick<LogHead, 'clusterId' | 'floor' | 'lastIndex' | 'lastBatch'>;

/**
 * Returns whether the log has the same length but a different last batch, which means that its tail was lost
 * and rewritten.
 */
const isTailRewritten = (head: LogHead, before: AppliedPosition | undefined): boolean =>
  head.floor === before?.floor && head.lastIndex === before.lastIndex && head.lastBatch !== before.lastBatch;

/** The maximum number of bytes per log read. The limit shrinks after failed reads. */
const readMaxBytes = 8_388_608;
const readMinBytes = 65_536;

/**
 * The number of bytes that each batch counts toward the next snapshot, in addition to its real size. This
 * makes many small batches trigger a snapshot too, because they are slow for a lagging node to replay.
 */
const batchOverheadBytes = 1_024;

export class Replica {
  readonly #options: ReplicaOptions;
  #position: AppliedPosition | undefined;
  /** The highest log index that this node has seen. */
  #highestSeenIndex = 0;
  #isRestoring = false;
  #isUnavailable = false;
  #isPaused = false;
  #readLimitBytes = readMaxBytes;
  #currentRefresh: Promise<void> | undefined;
  #queuedRefresh: Promise<void> | undefined;
  #snapshot: SnapshotInfo | undefined;
  /** The number of bytes applied since the last snapshot. */
  #bytesSinceSnapshot = 0;

  constructor(options: ReplicaOptions) {
    this.#options = options;
  }

  /** The applied position, or undefined before the first read. */
  get position(): AppliedPosition | undefined {
    return this.#position;
  }

  get appliedIndex(): number {
    return this.#position?.lastIndex ?? 0;
  }

  /** The last known snapshot, and the number of bytes applied since then. */
  get snapshot(): { readonly mark: SnapshotInfo; readonly bytesSince: number } | undefined {
    return this.#snapshot && { mark: this.#snapshot, bytesSince: this.#bytesSinceSnapshot };
  }

  get highestSeenIndex(): number {
    return this.#highestSeenIndex;
  }

  /** True if the last attempt to read the log failed. */
  get isUnavailable(): boolean {
    return this.#isUnavailable;
  }

  /** True if the last read found the log paused after possible data loss. */
  get isPaused(): boolean {
    return this.#isPaused;
  }

  /** False before the first read and while a snapshot is being restored. */
  get isReadable(): boolean {
    return this.#position !== undefined && !this.#isRestoring;
  }

  /**
   * Resolves once every entry that was in the log at the time of the call is applied. Concurrent callers
   * share one read.
   * @throws {@link ActorError} like `Database`; ACTOR_NO_QUORUM while the log is paused;
   * ACTOR_STORAGE_CORRUPT if the node must stop.
   */
  refresh(): Promise<void> {
    if (this.#queuedRefresh !== undefined) return this.#queuedRefresh;
    // A read that is already in flight may have started before this call, so queue another one.
    const next = Promise.resolve(this.#currentRefresh?.catch(() => {})).then(() => {
      this.#queuedRefresh = undefined;
      this.#currentRefresh = next;
      return this.#runRefresh();
    });
    this.#queuedRefresh = next;
    return next;
  }

  /**
   * Applies a batch that this node has just appended. Returns false if earlier batches must be read first.
   */
  applyOwnBatch(batch: Batch): boolean {
    this.#highestSeenIndex = Math.max(this.#highestSeenIndex, batch.lastIndex);
    if (!this.isReadable || batch.after !== this.#position?.lastBatch || batch.floor !== this.#position.floor)
      return false;
    this.#applyBatch(batch);
    this.#isUnavailable = false;
    return true;
  }

  async #runRefresh(): Promise<void> {
    try {
      await this.#catchUp();
      this.#isUnavailable = false;
    } catch (error) {
      this.#isUnavailable = true;
      // Shrink the next read. If this one timed out because it was too large, a lagging node would otherwise
      // repeat it forever.
      this.#readLimitBytes = Math.max(readMinBytes, this.#readLimitBytes / 4);
      throw error;
    }
  }

  async #catchUp(): Promise<void> {
    for (;;) {
      const { log, tables, onHead } = this.#options;
      const knownIndex = this.#highestSeenIndex;
      const before = this.#position;
      this.#isPaused = false;
      const view = await tables.read(log, this.appliedIndex, this.#readLimitBytes);
      this.#readLimitBytes = Math.min(readMaxBytes, this.#readLimitBytes * 2);
      if (view === undefined) {
        await this.#createLog();
        continue;
      }
      const { head } = view;
      if (this.#position !== undefined && head.clusterId !== this.#position.clusterId)
        throw this.#reportFatalError('the log in PostgreSQL was deleted or replaced');
      onHead(head);
      if (head.isPaused) {
        await this.#resumeIfPauseElapsed(head);
        continue;
      }
      const isLost =
        !head.isSameServer ||
        (head.floor === this.#position?.floor && head.lastIndex < knownIndex) ||
        isTailRewritten(head, before);
      if (isLost) await this.#recoverFromDataLoss(head);
      else if (head.floor !== this.#position?.floor) await this.#initialize(head);
      else if (await this.#applyPage(view)) return;
    }
  }

  /** Applies a page of the log, and returns whether the replica has caught up. */
  async #applyPage({ head, batches }: LogPage): Promise<boolean> {
    // This node may have applied some of these batches since the read started.
    const newBatches = batches.filter(({ lastIndex }) => lastIndex > this.appliedIndex);
    const isAhead = this.appliedIndex >= head.lastIndex;
    if (!isAhead && newBatches.length === 0 && batches.length > 0) return false;
    const isNext = isAhead || (newBatches[0]?.after ?? head.lastBatch) === this.#position?.lastBatch;
    if (!isNext || this.#isRestoring) {
      // The batches that were read don't follow on from the last applied one. Either the missing batches were
      // compacted, so restore the snapshot, or the database has lost entries.
      if (this.#isRestoring || this.appliedIndex < head.snapshot.lastIndex) await this.#restoreSnapshot(head);
      else await this.#recoverFromDataLoss(head);
      return false;
    }
    for (const batch of newBatches) this.#applyBatch(batch);
    if (this.#snapshot?.id !== head.snapshot.id) {
      this.#snapshot = head.snapshot;
      this.#bytesSinceSnapshot = 0;
    }
    const isCaughtUp = isAhead || this.#position?.lastBatch === head.lastBatch;
    // Set the applied position to the log's last index. The two normally agree already. They differ after
    // data loss, because the log's last index then jumps ahead without any batch being added.
    if (isCaughtUp && !isAhead && this.#position !== undefined)
      this.#position = { ...this.#position, lastIndex: head.lastIndex };
    this.#highestSeenIndex = Math.max(this.#highestSeenIndex, this.appliedIndex);
    return isCaughtUp;
  }

  #applyBatch(batch: Batch): void {
    const { machine, applied } = this.#options;
    const { entries, lastIndex, term, floor, id } = batch;
    const before = lastIndex - entries.length;
    this.#bytesSinceSnapshot += batchOverheadBytes;
    const results = entries.map((entry, at) => {
      this.#bytesSinceSnapshot += entry.length;
      const logPosition = { index: before + 1 + at, term };
      try {
        return machine.apply(entry, floor === 0 ? logPosition : { ...logPosition, floor });
      } catch (cause) {
        throw this.#reportFatalError('an entry could not be applied', cause);
      }
    });
    if (this.#position !== undefined) this.#position = { ...this.#position, lastIndex, lastBatch: id };
    applied(batch, results);
  }

  /** Creates the log, with a snapshot of the empty state machine as its initial state. */
  async #createLog(): Promise<void> {
    if (this.#position !== undefined)
      throw this.#reportFatalError('the log in PostgreSQL was deleted or replaced');
    const { log, tables, machine, newId } = this.#options;
    const snapshot = newId();
    await writeSnapshot(tables, log, snapshot, machine.snapshot());
    await tables.create(log, newId(), snapshot);
  }

  /** Initializes the state on the first read, or reloads it after data loss. */
  async #initialize(head: LogHead): Promise<void> {
    const { clusterId, floor, snapshot } = head;
    await this.#options.beforeLoad?.();
    const isNew = this.#position === undefined;
    if (isNew && snapshot.lastIndex === 0 && floor === 0)
      this.#position = { clusterId, floor, lastIndex: 0, lastBatch: '' };
    else await this.#restoreSnapshot(head);
  }

  async #restoreSnapshot({ clusterId, floor, snapshot }: LogHead): Promise<void> {
    const { log, machine, tables } = this.#options;
    this.#isRestoring = true;
    const reading = readSnapshot(tables, log, snapshot.id);
    try {
      await machine.restore(reading.chunks);
    } catch (cause) {
      // If reading the snapshot from the database failed, throw that error without stopping the node. The
      // next refresh starts the restore again.
      if (reading.error !== undefined) throw reading.error;
      throw this.#reportFatalError('a snapshot could not be restored', cause);
    }
    const { lastIndex, lastBatch } = snapshot;
    this.#position = { clusterId, floor, lastIndex, lastBatch };
    this.#isRestoring = false;
    this.#options.restored(lastIndex);
  }

  /**
   * Handles a log that is paused after data loss. Resumes it once this node has seen it paused for `pauseMs`.
   * @throws {@link ActorError} ACTOR_NO_QUORUM while the pause lasts.
   */
  async #resumeIfPauseElapsed({ floor }: LogHead): Promise<void> {
    const { log, tables, pauseMs, pauseTimer } = this.#options;
    if (pauseTimer.unchangedMs(log, String(floor)) > pauseMs()) return tables.resume(floor);
    this.#isPaused = true;
    const reason =
      'PostgreSQL was restored or replaced and may have lost recent writes, so no shard has an owner until all leases have expired';
    throw unconfirmedError(reason, 'none');
  }

  async #recoverFromDataLoss({ floor, lastIndex }: LogHead): Promise<void> {
    const { log, tables, logger } = this.#options;
    const pauseMs = this.#options.pauseMs();
    const knownIndex = this.#highestSeenIndex;
    if (!(await tables.skipLostIndexes(floor, knownIndex, pauseMs))) return;
    const message =
      'PostgreSQL was restored or replaced and may have lost recent writes; all nodes reload their state, and no shard has an owner until then';
    logger.warn({ log, lastIndex, knownIndex, pauseMs }, message);
  }

  /**
   * Reports a fatal error and returns it.
   * @param cause - The underlying error. An `ActorError` is reported unchanged, because it is more specific.
   */
  #reportFatalError(reason: string, cause?: unknown): ActorError {
    const message = `This node cannot apply the cluster's log: ${reason}.`;
    const error = isActorError(cause) ? cause : new ActorError('ACTOR_STORAGE_CORRUPT', message, { cause });
    this.#options.failed(error);
    return error;
  }
}
