// Compacts a log by writing a snapshot and deleting older entries. A snapshot is taken only once the new
// entries are at least as large as the previous snapshot, so snapshots cost no more than the log itself.

import { ActorError } from '@actor/core';

import type { Replica, ReplicaOptions } from './replica.ts';
import { writeSnapshot } from './snapshot.ts';

export interface CompactorOptions extends Pick<
  ReplicaOptions,
  'log' | 'machine' | 'tables' | 'logger' | 'newId'
> {
  readonly replica: Replica;
  readonly snapshotAfterBytes: number;
}

export class Compactor {
  readonly #options: CompactorOptions;
  #isCompacting = false;

  constructor(options: CompactorOptions) {
    this.#options = options;
  }

  /**
   * Takes a snapshot if one is due. After a failure, the next call tries again.
   * @param isLeading - Whether this node is the leader. A follower compacts only when the log has grown to
   * twice the usual threshold, as a fallback in case the leader doesn't host this group.
   */
  async compactIfDue(isLeading: boolean): Promise<void> {
    const { replica, snapshotAfterBytes, logger, log } = this.#options;
    const { mark, bytesSince } = replica.snapshot ?? {};
    if (this.#isCompacting || !replica.isReadable || mark === undefined || bytesSince === undefined) return;
    if (bytesSince < Math.max(snapshotAfterBytes, mark.bytes) * (isLeading ? 1 : 2)) return;
    this.#isCompacting = true;
    try {
      await this.#compact();
    } catch (error) {
      logger.warn({ err: error, log }, 'failed to write a snapshot to PostgreSQL; the log keeps growing');
    }
    this.#isCompacting = false;
  }

  async #compact(): Promise<void> {
    const { log, machine, tables, replica, newId } = this.#options;
    const before = replica.snapshot?.mark;
    const { position } = replica;
    if (before === undefined || position === undefined)
      throw new ActorError(
        'ACTOR_ASSERTION',
        "Can't take a snapshot, because this node has not loaded the replicated state.",
      );
    const { lastIndex, lastBatch, floor } = position;
    const id = newId();
    // List the log's other snapshots now, in order to delete them once the new one is installed. The list may
    // include a snapshot that another node is still writing. Deleting it is safe: a node can install its
    // snapshot only if the current snapshot hasn't changed since it started, and this node will have changed
    // it.
    const others = (await tables.snapshots(log)).filter((other) => other !== before.id);
    const bytes = await writeSnapshot(tables, log, id, machine.snapshot());
    const isUsed = await tables.useSnapshot(log, { id, lastIndex, lastBatch, bytes }, before, floor);
    if (isUsed) await tables.truncate(log, others, before.lastIndex);
  }
}
