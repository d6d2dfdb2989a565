// The state machine of one log at this node. It has applied the log up to some batch, in order; a look at the database brings it up to
// date. Each batch names the one before it, so that a log whose end was lost and written anew is never taken for the old one.

import { ActorError, isActorError, type Logger, type Runtime, type StateMachine } from '@actor/core';

import { ChangeWatch } from './change-watch.ts';
import type { Batch, Head, SnapshotMark, View } from './head.ts';
import type { ClusterStore } from './cluster-tables.ts';
import { readSnapshot, writeSnapshot } from './snapshot.ts';
import { unconfirmed } from './waiter.ts';

export interface ReplicaOptions {
  readonly log: string;
  readonly machine: StateMachine;
  readonly tables: ClusterStore['logs'];
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly newId: () => string;
  /** For so long nobody may write after entries were lost: until no node acts by them any more. */
  readonly pauseMs: () => number;
  /** Called with each head, before anybody relies on it. */
  readonly seen: (head: Head) => void;
  readonly applied: (batch: Batch, results: readonly Uint8Array[]) => void;
  /** The state is that of a snapshot, which ends there. */
  readonly restored: (lastIndex: number) => void;
  /** The state can't be kept any more: the node has to stop. */
  readonly failed: (error: ActorError) => void;
}

/** Up to where the state has come. */
export interface Position {
  readonly clusterId: string;
  readonly floor: number;
  readonly lastIndex: number;
  readonly lastBatch: string;
}

/** The log is as long as it was, and ends with another batch: its last ones were lost, and others have come since. */
const isForked = (head: Head, before: Position | undefined): boolean =>
  head.floor === before?.floor && head.lastIndex === before.lastIndex && head.lastBatch !== before.lastBatch;

/** How much of the log is read at once. Where the database is slow to answer, it is less. */
const lookMaxBytes = 8_388_608;
const lookMinBytes = 65_536;

/** What a batch counts for besides its entries: whoever comes late reads them one by one. */
const batchBytes = 1_024;

export class Replica {
  readonly #options: ReplicaOptions;
  readonly #watch: ChangeWatch;
  #position: Position | undefined;
  /** The longest log that this node knows of. */
  #knownIndex = 0;
  #isRestoring = false;
  #isAway = false;
  #isPaused = false;
  #lookBytes = lookMaxBytes;
  #present: Promise<void> | undefined;
  #next: Promise<void> | undefined;
  #snapshot: SnapshotMark | undefined;
  /** What was applied since that snapshot. */
  #bytes = 0;

  constructor(options: ReplicaOptions) {
    this.#options = options;
    this.#watch = new ChangeWatch(options.runtime);
  }

  /** Undefined before the first look. */
  get position(): Position | undefined {
    return this.#position;
  }

  get appliedIndex(): number {
    return this.#position?.lastIndex ?? 0;
  }

  /** The last snapshot that is known here, and how many bytes were applied since. */
  get snapshot(): { readonly mark: SnapshotMark; readonly bytesSince: number } | undefined {
    return this.#snapshot && { mark: this.#snapshot, bytesSince: this.#bytes };
  }

  get knownIndex(): number {
    return this.#knownIndex;
  }

  /** The database had no good answer when it was asked last. */
  get isAway(): boolean {
    return this.#isAway;
  }

  /** The last look found that nobody may write yet, as entries may have been lost. */
  get isPaused(): boolean {
    return this.#isPaused;
  }

  /** False before the first look, and while the state is half another one. */
  get isReadable(): boolean {
    return this.#position !== undefined && !this.#isRestoring;
  }

  /**
   * Resolves when everything is applied that was in the log at the call. Many who call share one look.
   * @throws {@link ActorError} as `Database`; ACTOR_NO_QUORUM while the log pauses; ACTOR_STORAGE_CORRUPT when the node has to stop.
   */
  refresh(): Promise<void> {
    if (this.#next !== undefined) return this.#next;
    // One that is under way may have looked before.
    const next = Promise.resolve(this.#present?.catch(() => {})).then(() => {
      this.#next = undefined;
      this.#present = next;
      return this.#look();
    });
    this.#next = next;
    return next;
  }

  /** Applies a batch that this node has just put into the log. False when others come before it: a look finds them. */
  take(batch: Batch): boolean {
    this.#knownIndex = Math.max(this.#knownIndex, batch.lastIndex);
    if (!this.isReadable || batch.after !== this.#position?.lastBatch || batch.floor !== this.#position.floor)
      return false;
    this.#apply(batch);
    this.#isAway = false;
    return true;
  }

  async #look(): Promise<void> {
    try {
      await this.#catchUp();
      this.#isAway = false;
    } catch (error) {
      this.#isAway = true;
      // Else a node that is far behind asks for the same again and again.
      this.#lookBytes = Math.max(lookMinBytes, this.#lookBytes / 4);
      throw error;
    }
  }

  async #catchUp(): Promise<void> {
    for (;;) {
      const { log, tables, seen } = this.#options;
      const knownIndex = this.#knownIndex;
      const before = this.#position;
      this.#isPaused = false;
      const view = await tables.look(log, this.appliedIndex, this.#lookBytes);
      this.#lookBytes = Math.min(lookMaxBytes, this.#lookBytes * 2);
      if (view === undefined) {
        await this.#found();
        continue;
      }
      const { head } = view;
      if (this.#position !== undefined && head.clusterId !== this.#position.clusterId)
        throw this.#broken('the log in PostgreSQL is gone, or another one was made in its place');
      seen(head);
      if (head.isPaused) {
        await this.#sitOut(head);
        continue;
      }
      const isLost =
        !head.isSameServer ||
        (head.floor === this.#position?.floor && head.lastIndex < knownIndex) ||
        isForked(head, before);
      if (isLost) await this.#leap(head);
      else if (head.floor !== this.#position?.floor) await this.#begin(head);
      else if (await this.#advance(view)) return;
    }
  }

  /** Whether all of the log is applied. */
  async #advance({ head, batches }: View): Promise<boolean> {
    // This node may have applied some of them since it looked.
    const news = batches.filter(({ lastIndex }) => lastIndex > this.appliedIndex);
    const isAhead = this.appliedIndex >= head.lastIndex;
    if (!isAhead && news.length === 0 && batches.length > 0) return false;
    const isNext = isAhead || (news[0]?.after ?? head.lastBatch) === this.#position?.lastBatch;
    if (!isNext || this.#isRestoring) {
      // The log begins later by now, or it is another one.
      if (this.#isRestoring || this.appliedIndex < head.snapshot.lastIndex) await this.#restore(head);
      else await this.#leap(head);
      return false;
    }
    for (const batch of news) this.#apply(batch);
    if (this.#snapshot?.id !== head.snapshot.id) {
      this.#snapshot = head.snapshot;
      this.#bytes = 0;
    }
    const isWhole = isAhead || this.#position?.lastBatch === head.lastBatch;
    // After a loss there are indexes without an entry.
    if (isWhole && !isAhead && this.#position !== undefined)
      this.#position = { ...this.#position, lastIndex: head.lastIndex };
    this.#knownIndex = Math.max(this.#knownIndex, this.appliedIndex);
    return isWhole;
  }

  #apply(batch: Batch): void {
    const { machine, applied } = this.#options;
    const { entries, lastIndex, term, floor, id } = batch;
    const before = lastIndex - entries.length;
    this.#bytes += batchBytes;
    const results = entries.map((entry, at) => {
      this.#bytes += entry.length;
      const place = { index: before + 1 + at, term };
      try {
        return machine.apply(entry, floor === 0 ? place : { ...place, floor });
      } catch (cause) {
        throw this.#broken('an entry could not be applied', cause);
      }
    });
    if (this.#position !== undefined) this.#position = { ...this.#position, lastIndex, lastBatch: id };
    applied(batch, results);
  }

  /** There is no such log yet. Its first state is that of a machine that has applied nothing. */
  async #found(): Promise<void> {
    if (this.#position !== undefined)
      throw this.#broken('the log in PostgreSQL is gone, or another one was made in its place');
    const { log, tables, machine, newId } = this.#options;
    const snapshot = newId();
    await writeSnapshot(tables, log, snapshot, machine.snapshot());
    await tables.found(log, newId(), snapshot);
  }

  /** Nothing is applied yet, or what was applied may be lost. */
  async #begin(head: Head): Promise<void> {
    const { clusterId, floor, snapshot } = head;
    const isNew = this.#position === undefined;
    if (isNew && snapshot.lastIndex === 0 && floor === 0)
      this.#position = { clusterId, floor, lastIndex: 0, lastBatch: '' };
    else await this.#restore(head);
  }

  async #restore({ clusterId, floor, snapshot }: Head): Promise<void> {
    const { log, machine, tables } = this.#options;
    this.#isRestoring = true;
    const reading = readSnapshot(tables, log, snapshot.id);
    try {
      await machine.restore(reading.chunks);
    } catch (cause) {
      // It begins anew with the next look.
      if (reading.error !== undefined) throw reading.error;
      throw this.#broken('a snapshot could not be restored', cause);
    }
    const { lastIndex, lastBatch } = snapshot;
    this.#position = { clusterId, floor, lastIndex, lastBatch };
    this.#isRestoring = false;
    this.#options.restored(lastIndex);
  }

  /**
   * Ends the pause once this node has counted it, by its own clock.
   * @throws {@link ActorError} ACTOR_NO_QUORUM until then
   */
  async #sitOut({ floor }: Head): Promise<void> {
    const { tables, pauseMs } = this.#options;
    if (this.#watch.unchangedMs('pause', String(floor)) > pauseMs()) return tables.resume(floor);
    this.#isPaused = true;
    const why =
      'PostgreSQL was restored or replaced and may lack its last writes, so nobody owns anything until all leases have ended';
    throw unconfirmed(why, 'none');
  }

  async #leap({ floor, lastIndex }: Head): Promise<void> {
    const { log, tables, logger } = this.#options;
    const pauseMs = this.#options.pauseMs();
    const knownIndex = this.#knownIndex;
    if (!(await tables.leap(floor, knownIndex, pauseMs))) return;
    const what =
      'PostgreSQL was restored or replaced and may lack its last writes: all nodes read their state from it again, and nobody owns anything meanwhile';
    logger.warn({ log, lastIndex, knownIndex, pauseMs }, what);
  }

  /** @param cause - says more than this could, where the machine has words for it */
  #broken(why: string, cause?: unknown): ActorError {
    const message = `This node can't follow the cluster: ${why}.`;
    const error = isActorError(cause) ? cause : new ActorError('ACTOR_STORAGE_CORRUPT', message, { cause });
    this.#options.failed(error);
    return error;
  }
}
