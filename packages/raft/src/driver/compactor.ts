// Keeps the log of a group short: takes a snapshot when enough was applied since the last one, and then forgets the entries
// that it stands for. Old entries may keep the files that other groups have filled since, so the others count, too.
import type { Logger } from '@actor/core';
import { heldBytesOf, type Entry, type SnapshotMark } from '../core/entry.ts';
import type { Raft } from '../core/raft.ts';
import type { SnapshotStore } from '../snapshot/store.ts';
import type { Journal } from './journal.ts';
import { stopped } from './leaders.ts';
import { toStoredMark } from './record.ts';
import type { Replica } from './replica.ts';

export interface CompactorOptions {
  readonly number: number;
  readonly core: Raft;
  readonly replica: Replica;
  readonly store: SnapshotStore;
  readonly journal: Journal;
  readonly logger: Logger;
  /** How much of the log is applied between two snapshots, in bytes. */
  readonly snapshotAfterBytes: number;
  /** Entries before the snapshot that stay in memory, for followers that are a little behind. */
  readonly keepEntries: number;
  readonly failed: (error: unknown) => void;
}

/** How much all groups write, as a multiple of `snapshotAfterBytes`, until a group that writes little has its snapshot. */
const patience = 4;
/** How much of the way to the next snapshot counts as done when one could not be taken, as on a full disk. */
const retryShare = 0.75;
/** A log copies the old entries of a group that has no more than this, or than a part of the largest append. */
const fewBytes = 524_288;
const fewOfAppend = 1 / 8;

export class Compactor {
  readonly #options: CompactorOptions;
  #bytes = 0;
  /** What all groups had written when the last snapshot was taken. */
  #writtenBytes = 0;
  #isDamaged = false;
  #running: Promise<void> | undefined;
  #isOver = false;

  constructor(options: CompactorOptions) {
    this.#options = options;
  }

  /** The replica and the core have just come to the same index by these entries. */
  applied(entries: readonly Entry[]): void {
    for (const entry of entries) this.#bytes += heldBytesOf(entry);
    this.check();
  }

  /** The last snapshot can't be read any more: the next `check` takes another one. @returns Whether that is news. */
  noteDamage(): boolean {
    const isNews = !this.#isDamaged && !this.#isOver;
    this.#isDamaged = true;
    return isNews;
  }

  /** Takes a snapshot if one is due. The replica and the core are at the same index. */
  check(): void {
    const { core, journal, failed } = this.#options;
    // The log knows nothing any more of where the replica is, and a snapshot of another node is on its way there.
    if (core.isRestoring) return;
    if (!this.#isDue || this.#running !== undefined || this.#isOver) return;
    const bytes = this.#bytes;
    this.#bytes = 0;
    this.#writtenBytes = journal.writtenBytes;
    this.#running = this.#compact(bytes)
      .catch(failed)
      .finally(() => {
        this.#running = undefined;
        // If there was no space for it, whoever needs it asks again.
        this.#isDamaged = false;
      });
  }

  /** Resolves when it does not touch the disk any more. */
  async stop(): Promise<void> {
    this.#isOver = true;
    await this.#running;
  }

  get #isDue(): boolean {
    const { journal, snapshotAfterBytes } = this.#options;
    if (this.#isDamaged || this.#bytes >= snapshotAfterBytes) return true;
    const isOld = journal.writtenBytes - this.#writtenBytes >= patience * snapshotAfterBytes;
    return isOld && this.#bytes > Math.min(fewBytes, fewOfAppend * journal.entryMaxBytes);
  }

  /** @param bytes - of the entries that the snapshot stands for */
  async #compact(bytes: number): Promise<void> {
    const { number: group, core, store, journal, logger, snapshotAfterBytes } = this.#options;
    const mark = core.markAt(core.appliedIndex);
    const place = { group, index: mark.index, term: mark.term };
    try {
      await store.write(place, this.#state());
    } catch (error) {
      // The log has everything still, so it only stays long. The next try is a little later.
      this.#bytes += Math.min(bytes, snapshotAfterBytes * retryShare);
      if (!this.#isOver) logger.warn({ err: error, ...place }, 'A snapshot could not be taken');
      return;
    }
    if (this.#isOver || !core.compact(mark, this.#kept(mark))) return;
    const dropThrough = { index: mark.index, term: mark.term };
    const write = { group, snapshot: toStoredMark(mark), dropThrough };
    journal.write(write, () => void store.retain(group, mark.index));
  }

  #state(): AsyncIterable<Uint8Array> {
    // The state is that of now, not of when somebody reads it.
    const state = this.#options.replica.snapshot();
    const isOver = (): boolean => this.#isOver;
    return (async function* () {
      for await (const piece of state) {
        if (isOver()) throw stopped();
        yield piece;
      }
    })();
  }

  /** How many entries before the snapshot stay. Large ones count for more than one. */
  #kept({ index }: SnapshotMark): number {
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
