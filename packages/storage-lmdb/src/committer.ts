// Group commit for an LMDB file: changes that are submitted during one commit are written together by the
// next. After a failed commit, the store rejects all further writes. If the disk is found to be full before a
// commit starts, later writes can still succeed.

import type { ActorError, Runtime } from '@actor/core';
import { storageError } from '@actor/core/plugin';

import { type LmdbFile, smallCommitBytes } from './lmdb-file.ts';

interface Submission<Change> {
  readonly change: Change;
  readonly bytes: number;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

/** A commit that has been prepared but not yet written to the file. */
export interface PreparedCommit {
  /**
   * The number of changed records that may each lie on a different page of the file. LMDB copies every page
   * that it changes, so the commit may need one page of disk space for each of them.
   */
  readonly scatteredRecords: number;
  /** Writes the changes inside a commit, and returns a callback to run once they are durable. */
  readonly store: () => () => void;
}

export interface CommitterOptions<Change> {
  readonly file: LmdbFile;
  readonly runtime: Runtime;
  /**
   * Prepares the changes for a commit, without writing them. The committer then checks for disk space, and
   * calls the returned `store` function only if there is enough. No other commit runs in between.
   */
  readonly prepare: (changes: readonly Change[]) => PreparedCommit;
  /**
   * Returns whether a change frees disk space, such as a deletion. Such a change may use the space that is
   * reserved for recovering from a full disk.
   */
  readonly freesSpace: (change: Change) => boolean;
  /** Whether a change may be committed after an earlier one was rejected. */
  readonly areIndependent: boolean;
}

/**
 * The file space that is reserved for deletions. They need some space too, and must still succeed when the
 * disk is full.
 */
const deletionReserveBytes = 1_048_576;
/** The maximum number of changes per commit. The event loop is blocked while they are written to the file. */
const changesPerCommitMax = 500;

export class Committer<Change> {
  readonly #options: CommitterOptions<Change>;
  #queue: Submission<Change>[] = [];
  #pendingBytes = 0;
  #commitLoopPromise: Promise<void> | undefined;
  #fatalError: ActorError | undefined;

  constructor(options: CommitterOptions<Change>) {
    this.#options = options;
  }

  get failure(): ActorError | undefined {
    return this.#fatalError;
  }

  /** The number of bytes that are submitted but not yet durable. */
  get pendingBytes(): number {
    return this.#pendingBytes;
  }

  /** Submits a change and resolves when it is durable. The caller must not modify the change afterwards. */
  submit(change: Change, bytes: number): Promise<void> {
    this.#pendingBytes += bytes;
    const durable = new Promise<void>((resolve, reject) => {
      this.#queue.push({ change, bytes, resolve, reject });
    });
    // Start in a microtask, so that changes submitted synchronously share one commit.
    this.#commitLoopPromise ??= new Promise((resolve) => {
      this.#options.runtime.microtask(() => void this.#runCommitLoop().finally(resolve));
    });
    return durable;
  }

  /** Resolves when no changes are pending. */
  async drain(): Promise<void> {
    await this.#commitLoopPromise;
  }

  async #runCommitLoop(): Promise<void> {
    // The changes of a batch that doesn't fit are committed one at a time, so that each deletion fits into the reserve.
    let singleCount = 0;
    while (this.#queue.length > 0) {
      const batch = this.#queue.slice(0, singleCount > 0 ? 1 : changesPerCommitMax);
      singleCount -= 1;
      try {
        await this.#commit(batch);
        for (const { bytes, resolve } of this.#queue.splice(0, batch.length)) {
          this.#pendingBytes -= bytes;
          resolve();
        }
      } catch (cause) {
        const error = storageError(cause, 'writing');
        if (error.code === 'ACTOR_STORAGE_FULL' && batch.length > 1) singleCount = batch.length;
        else this.#reject(error);
      }
    }
    this.#commitLoopPromise = undefined;
  }

  async #commit(batch: readonly Submission<Change>[]): Promise<void> {
    const { file, prepare, freesSpace } = this.#options;
    const [changes, sizes] = [batch.map(({ change }) => change), batch.map(({ bytes }) => bytes)];
    const { scatteredRecords, store } = prepare(changes);
    const usesReserve = changes.length === 1 && changes.every(freesSpace);
    const extraBytes = usesReserve
      ? smallCommitBytes
      : file.estimateCopyOnWriteBytes(scatteredRecords) + deletionReserveBytes;
    // Reserve twice the size of the changes, because LMDB's pages are never completely full.
    await file.reserve(2 * sizes.reduce((sum, bytes) => sum + bytes) + extraBytes, Math.max(...sizes));
    let durable = (): void => {};
    await file.commit(() => void (durable = store()));
    durable();
  }

  /** Rejects the first change and those behind it. On a full disk, independent changes that free space stay. */
  #reject(error: ActorError): void {
    const { areIndependent, freesSpace } = this.#options;
    if (error.code !== 'ACTOR_STORAGE_FULL') this.#fatalError = error;
    const keepsSome = areIndependent && this.#fatalError === undefined;
    this.#queue = this.#queue.filter(({ change, bytes, reject }, at) => {
      if (at > 0 && keepsSome && freesSpace(change)) return true;
      this.#pendingBytes -= bytes;
      reject(error);
      return false;
    });
  }
}
