// Rewrites stale index rows in the background. It writes a few rows at a time, and then pauses so that calls
// come first. It stops when no writable row is left, and starts again when a query finds a stale row.
// Entities that can't be indexed are skipped, and retried on a timer. While another node builds the same index, this
// one only waits, to continue if that node stops.

import { isActorError } from '@actor/core';
import { workObservers } from '@actor/core/internal';
import {
  backoffMs,
  type IndexRow,
  isRowStamp,
  pause,
  type StateIndex,
  type StoredState,
} from '@actor/core/plugin';
import { outsideAsyncContext } from '../../primitives/async-context.ts';
import type { BuildPacer } from './build-pacer.ts';
import { idOf } from '../../primitives/state-key.ts';
import { fitsRowSizeLimit, isSameValue, type IndexDefinition } from '../indexes/index-definition.ts';
import { checksumOf, stateVersionsInStamps, versionOfStamp, withoutStamps } from '../indexes/row-stamp.ts';
import { nextSortKey } from '../indexes/sort-keys.ts';
import {
  staleRowsMax,
  isUnindexable,
  type ComputedRow,
  type StoredRows,
  unindexedEntitiesMax,
} from './stored-rows.ts';
import type { TypeContext } from '../context/type-context.ts';

export interface IndexBuilderOptions extends TypeContext {
  readonly index: IndexDefinition;
  readonly rows: StoredRows;
  readonly store: StateIndex;
  readonly pacer: BuildPacer;
  /**
   * Notifies the entity, if it is active, that its row is about to be rewritten. Resolves with false if the
   * row must not be written now.
   */
  readonly announce: (id: string) => Promise<boolean>;
  /** Claims the build for this node. Resolves with false if another node is building the same index. */
  readonly claim: () => Promise<boolean>;
}

const keysPerBatch = staleRowsMax + 1;
/** The number of rows that are written concurrently between two pauses. */
const rowsPerStep = 32;
const batchPauseMs = 20;
/** The maximum number of attempts at an index build that fails with transient errors. */
const buildAttemptsMax = 5;
const buildRetryMs = 1_000;
/**
 * The interval at which entities that can't be indexed are read again. Any node may repair or delete them
 * without notifying this one.
 */
const unindexedRecheckMs = 30_000;
/**
 * The maximum number of sort keys in an index row that is merged with the row of another application version.
 * The limit keeps sort keys of retired versions from accumulating.
 */
const mergedSortKeysMax = 18;
const otherDefinitionsPerRowMax = 2;
/**
 * The maximum number of replaced index rows to remember. A sample is enough to detect that another
 * application version keeps overwriting them.
 */
const trackedRowsMax = 1_024;
const buildBackoff = { minMs: 5_000, maxMs: 60_000 };
/** The time without a competing index build after which the backoff returns to its minimum. */
const buildBackoffResetMs = 600_000;

export class IndexBuilder {
  readonly #options: IndexBuilderOptions;
  /** Keys to rewrite even if the store doesn't report them as stale. */
  readonly #requestedKeys = new Set<string>();
  readonly #conflicts = new BuildConflicts();
  readonly #stopping = new AbortController();
  #isBuildRequested = false;
  #isRunning = false;
  #isAwaited = false;
  #isRecheckDue = false;
  #isRecheckScheduled = false;
  #loggedUnindexedCount = 0;
  /** The error that prevented an index row of the last batch from being computed or written, if any. */
  lastError: unknown = undefined;

  constructor(options: IndexBuilderOptions) {
    this.#options = options;
  }

  /** Starts an index build. If one is already running, another one follows it. */
  build(): void {
    this.#isBuildRequested = true;
    if (this.#isRunning) return;
    this.#isRunning = true;
    void outsideAsyncContext(this.#options.runtime, () => this.#runBuilds());
  }

  /** Starts an index build without which a query fails, or has to read incomplete rows. */
  buildForQuery(): void {
    this.#isAwaited = true;
    this.build();
  }

  /**
   * Starts an index build that rewrites the row of this key. The key is dropped if a full batch of keys is
   * already waiting; a later query then requests it again.
   */
  rebuildRow(key: string): void {
    if (this.#requestedKeys.size < keysPerBatch) this.#requestedKeys.add(key);
    this.build();
  }

  /** Schedules a retry of the entities that can't be indexed, if there are any. */
  scheduleUnindexedRecheck(): void {
    const { rows, runtime } = this.#options;
    if (this.#isRecheckScheduled || rows.unindexedKeys.size === 0) return;
    this.#isRecheckScheduled = true;
    void outsideAsyncContext(runtime, async () => {
      await pause(runtime, unindexedRecheckMs, this.#stopping.signal);
      this.#isRecheckScheduled = false;
      this.#isRecheckDue = true;
      if (!this.#stopping.signal.aborted) this.build();
    });
  }

  stop(): void {
    this.#stopping.abort();
  }

  async #runBuilds(): Promise<void> {
    const { runtime, logger } = this.#options;
    const { signal } = this.#stopping;
    for (let attempts = 0; this.#isBuildRequested && !signal.aborted;) {
      this.#isBuildRequested = false;
      try {
        await this.#buildOnce();
      } catch (error) {
        // Warn if the store is full, because only an operator can fix that.
        const level = attempts === 0 && isActorError(error, 'ACTOR_STORAGE_FULL') ? 'warn' : 'debug';
        logger[level]({ err: error }, 'failed to build the index');
        attempts += 1;
        if (attempts < buildAttemptsMax && (!isActorError(error) || error.retryable))
          this.#isBuildRequested = true;
        await pause(runtime, buildRetryMs, signal);
      }
      if (this.#conflicts.hasCompetingBuild) {
        const backoffMs = this.#conflicts.nextBackoffMs(runtime.monotonicMs());
        logger.warn({ backoffMs }, 'another application version writes different values to the index');
        await pause(runtime, backoffMs, signal);
      }
    }
    this.#isRunning = this.#isAwaited = false;
    this.scheduleUnindexedRecheck();
  }

  async #buildOnce(): Promise<void> {
    const { rows, logger } = this.#options;
    const first = [...new Set([...this.#requestedKeys, ...(this.#isRecheckDue ? rows.unindexedKeys : [])])];
    this.#requestedKeys.clear();
    this.#isRecheckDue = false;
    for (let at = 0; at < first.length; at += keysPerBatch)
      await this.#writeBatch(first.slice(at, at + keysPerBatch));
    await this.#rewriteStaleRows();
    await this.#rewriteIncompleteRows();
    const unindexed = rows.unindexedKeys.size - rows.newerVersionCount;
    if (unindexed > this.#loggedUnindexedCount) {
      const { runtime, type } = this.#options;
      workObservers.get(runtime)?.onFailure({ type, id: undefined, error: rows.lastFailure });
      logger.warn({ err: rows.lastFailure, unindexed }, 'failed to index some entities');
    }
    this.#loggedUnindexedCount = unindexed;
  }

  async #rewriteStaleRows(): Promise<void> {
    const { rows, claim, runtime, logger } = this.#options;
    // The store has no cursor for stale keys, so every request also returns the keys that could not be
    // indexed earlier. Raise the request's limit by their number, and skip them.
    const skipped = new Set(rows.unindexedKeys);
    let tried: readonly string[] = [];
    while (
      !this.#stopping.signal.aborted &&
      !this.#conflicts.hasCompetingBuild &&
      skipped.size <= unindexedEntitiesMax
    ) {
      const limit = skipped.size + keysPerBatch;
      const stale = new Set(await rows.findStaleKeys(limit));
      const isLast = stale.size < limit;
      for (const key of tried) if (stale.has(key)) skipped.add(key);
      const batch = [...stale].filter((key) => !skipped.has(key));
      if (batch.length > 0 && !(await claim())) {
        tried = [];
        await pause(runtime, buildRetryMs, this.#stopping.signal);
        continue;
      }
      if (tried.length === 0 && !isLast) logger.info({}, 'the index is being built');
      const isComplete = await this.#writeBatch(batch, claim);
      tried = isComplete ? batch : [];
      if (isComplete && isLast) return;
    }
  }

  /** Rewrites the rows that lack a field which is derived from the id. The store doesn't report them as stale. */
  async #rewriteIncompleteRows(): Promise<void> {
    const { type, index, store, claim, runtime } = this.#options;
    const { signal } = this.#stopping;
    for (let range = index.fieldFromId?.incompleteRange; range !== undefined && !signal.aborted;) {
      const { hits } = await store.find(
        { ...range, kind: type, fields: [], behindMax: 1 },
        { limit: keysPerBatch },
      );
      const last = hits.at(-1);
      if (last === undefined) return;
      const keys = hits.map(({ key }) => key);
      if ((await claim()) && (await this.#writeBatch(keys, claim)))
        range = { ...range, from: nextSortKey(last.place) };
      else await pause(runtime, buildRetryMs, signal);
    }
  }

  /** Writes the rows in steps. Resolves with false if `mayContinue` has ended the batch early. */
  async #writeBatch(
    keys: readonly string[],
    mayContinue = (): Promise<boolean> | boolean => true,
  ): Promise<boolean> {
    const { runtime } = this.#options;
    const { signal } = this.#stopping;
    const errors: unknown[] = [];
    for (let at = 0; at < keys.length && !signal.aborted; at += rowsPerStep) {
      if (at > 0 && !(await mayContinue())) return false;
      const startMs = runtime.monotonicMs();
      await this.#writeRows(keys.slice(at, at + rowsPerStep), errors);
      await this.#options.pacer.pauseAfterStep(runtime.monotonicMs() - startMs, signal, this.#isAwaited);
    }
    await pause(runtime, batchPauseMs, signal);
    return true;
  }

  /** @param errors - collects the errors of the entities that can't be indexed */
  async #writeRows(keys: readonly string[], errors: unknown[]): Promise<void> {
    const { rows, announce } = this.#options;
    const skip = (error: unknown): undefined => {
      if (!isUnindexable(error)) throw error;
      errors.push(error);
    };
    const write = async (key: string): Promise<void> => {
      this.#requestedKeys.delete(key);
      const computed = await rows.computeRow(key).catch(skip);
      if (computed !== undefined && (await announce(idOf(key)))) await this.#writeRow(computed);
    };
    const ends = await Promise.allSettled(keys.map(write));
    const failed = ends.find((end) => end.status === 'rejected');
    this.lastError = errors[0] ?? failed?.reason;
    if (failed !== undefined) throw failed.reason;
  }

  async #writeRow({ key, stored: { row, fence }, row: ours }: ComputedRow): Promise<void> {
    const { index, store } = this.#options;
    if (row === undefined) return store.putRow(key, ours, fence);
    const theirs = index.fieldFromId?.completeRow(idOf(key), row) ?? row;
    const isConflict = Object.entries(index.filterKnownFields(theirs.fields)).some(
      ([name, value]) => !isSameValue(value, index.withOmittedFields(ours.fields)[name]),
    );
    if (!isConflict) return store.putRow(key, mergeRows(theirs, ours, index), fence);
    await store.putRow(key, ours, fence);
    // Two application versions compute different values for this row, and would keep overwriting each other.
    // Only the node with the lower state version records the conflict and slows down. The node with the
    // higher version keeps building, because that version usually remains after the deployment.
    const versions = stateVersionsInStamps(theirs.fields);
    const isOursNewer = versions.length > 0 && Math.max(...versions) < versionOfStamp(index.stampFieldName);
    if (!isOursNewer) this.#conflicts.recordReplacedRow(key, fence);
  }
}

/**
 * Merges this node's index row with the row that other application versions have computed from the same
 * state, so that the versions don't remove each other's sort keys. Returns only this node's row if the merged
 * one would be too large.
 */
function mergeRows(theirs: IndexRow, ours: IndexRow, index: IndexDefinition): IndexRow {
  const entries = Object.entries(theirs.fields);
  const stamps = entries.filter(([name]) => isRowStamp(name) && name !== index.stampFieldName);
  const retained = [
    ...entries.filter(([name]) => !isRowStamp(name)),
    ...stamps.slice(-otherDefinitionsPerRowMax),
  ];
  const fields = { ...Object.fromEntries(retained), ...ours.fields };
  // Versions that differ only in their fields share a stamp, so its checksum must be valid for both.
  if (Object.hasOwn(theirs.fields, index.stampFieldName))
    fields[index.stampFieldName] = checksumOf(withoutStamps(fields));
  const both = { ...ours, fields, places: { ...theirs.places, ...ours.places } };
  return fitsRowSizeLimit(both.fields) && Object.keys(both.places).length <= mergedSortKeysMax ? both : ours;
}

/**
 * Detects competing index builds. During a deployment, two application versions may compute different values for an
 * indexed field, and then keep overwriting each other's index rows. An exponential backoff between builds limits the
 * cost until only one version is left.
 */
class BuildConflicts {
  /** For each key whose index row this node has replaced, the epoch and version of its state at that time. */
  readonly #fencesOfReplacedRows = new Map<string, string>();
  #hasCompetingBuild = false;
  /**
   * The number of consecutive index builds in which another application version overwrote this node's rows.
   */
  #consecutiveConflicts = 0;
  #lastConflictAtMs = -Infinity;

  /**
   * True if another application version has overwritten an index row of this node's build since the last
   * backoff.
   */
  get hasCompetingBuild(): boolean {
    return this.#hasCompetingBuild;
  }

  /**
   * Records that this node has replaced an index row whose values differed from the ones it computes. If it
   * later has to replace the same row again although the entity has not saved since, a node with another
   * application version must be overwriting it.
   */
  recordReplacedRow(key: string, { epoch, version }: StoredState['fence']): void {
    const fence = `${epoch} ${version}`;
    if (this.#fencesOfReplacedRows.get(key) === fence) this.#hasCompetingBuild = true;
    else if (this.#fencesOfReplacedRows.size < trackedRowsMax || this.#fencesOfReplacedRows.has(key))
      this.#fencesOfReplacedRows.set(key, fence);
  }

  /**
   * Returns how long to wait before the next index build, and resets the conflict detection for that build.
   */
  nextBackoffMs(nowMs: number): number {
    const isRecent = nowMs - this.#lastConflictAtMs < buildBackoffResetMs;
    this.#consecutiveConflicts = isRecent ? this.#consecutiveConflicts + 1 : 1;
    this.#lastConflictAtMs = nowMs;
    this.#hasCompetingBuild = false;
    this.#fencesOfReplacedRows.clear();
    return backoffMs(buildBackoff, this.#consecutiveConflicts);
  }
}
