// The state of a group whose machine has its own storage: opens it, and matches it with the group's log. The
// log decides. State that the log can't continue from is replaced with the leader's, or else rejected.
import { ActorError, type Logger, type MachineStorage, type RetryIfFull, type Runtime } from '@actor/core';
import { backoffMs, type LogStorage, retry, storageError } from '@actor/core/plugin';
import type { SnapshotMark } from '../core/entry.ts';
import type { SnapshotStore } from '../snapshot/store.ts';
import { decodeCheckpoint, encodeCheckpoint } from './checkpoint.ts';
import { fullDiskBackoff } from './journal.ts';
import type { Replica } from './replica.ts';

export interface StoredStateOptions {
  readonly number: number;
  readonly storage: MachineStorage;
  readonly replica: Replica;
  readonly log: LogStorage;
  readonly store: SnapshotStore;
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly clusterId: string;
  /** The ids that this log's cluster had before `recover`. */
  readonly formerClusterIds: readonly string[];
  /** The ids of the clusters whose logs this node has discarded. */
  readonly discardedClusterIds: readonly string[];
  /** Aborts when the node stops. */
  readonly signal: AbortSignal;
}

/** Where a replica starts. If `loss` is set, it has no usable state, and `loss` says why. */
export interface StartingPoint {
  readonly mark: SnapshotMark;
  readonly loss?: ActorError;
}

export class StoredState {
  readonly storage: MachineStorage;
  readonly #options: StoredStateOptions;
  #writeError: ActorError | undefined;

  constructor(options: StoredStateOptions) {
    this.storage = options.storage;
    this.#options = options;
  }

  /** The ACTOR_STORAGE_FULL error for which a commit or an install is waiting, if any. */
  get writeError(): ActorError | undefined {
    return this.#writeError;
  }

  /**
   * Opens the storage and restores the driver's state from its checkpoint.
   * @param initial - The position before the group's first entry.
   * @param marked - The position of the last commit or snapshot that the log has recorded.
   * @throws {@link ActorError} ACTOR_STORAGE_FOREIGN if the data belongs to another cluster or group;
   * ACTOR_STORAGE_CORRUPT, ACTOR_STORAGE_FULL or ACTOR_STORAGE_IO.
   */
  async open(initial: SnapshotMark, marked: SnapshotMark): Promise<StartingPoint> {
    const { number: group, replica, log, store, clusterId, formerClusterIds } = this.#options;
    const bytes = await this.#reportFailure('opening', () => this.storage.open());
    const checkpoint = bytes === undefined ? undefined : decodeCheckpoint(bytes);
    if (checkpoint !== undefined && this.#options.discardedClusterIds.includes(checkpoint.clusterId)) {
      const message = `The stored state of Raft group ${group} belongs to a cluster that this node has discarded.`;
      return { mark: marked, loss: new ActorError('ACTOR_STORAGE_CORRUPT', message, { details: { group } }) };
    }
    const mark = checkpoint?.mark ?? initial;
    const isInLog = log.term(group, mark.index) === mark.term;
    const isOlder = mark.index < log.state(group).base.index;
    if (checkpoint !== undefined) {
      // The old cluster may have gone on after `recover`, so its state is usable only as far as this log goes.
      const isOwnCluster =
        checkpoint.clusterId === clusterId ||
        (formerClusterIds.includes(checkpoint.clusterId) && (isInLog || isOlder));
      if (!isOwnCluster || checkpoint.group !== group)
        throw foreignError(group, isOwnCluster ? `group ${checkpoint.group}` : 'another cluster');
    }
    if (isInLog) {
      if (checkpoint !== undefined) replica.restoreDriverState(checkpoint.driverState);
      void store.retain(group, mark.index + 1);
      return { mark };
    }
    // The file is from a restored backup, or from a transfer whose installation was interrupted.
    if (isOlder && (await store.find({ group, index: marked.index, term: marked.term })) !== undefined) {
      await this.install(marked);
      return { mark: marked };
    }
    const older = checkpoint === undefined ? 'is missing' : 'is older than the start of the Raft log';
    const message = `The stored state of Raft group ${group} ${isOlder ? older : 'is ahead of the Raft log'}.`;
    const details = { group, stateIndex: mark.index, logIndex: marked.index };
    return { mark: marked, loss: new ActorError('ACTOR_STORAGE_CORRUPT', message, { details }) };
  }

  /** Commits the machine's state as of this call, which must be the state at `mark`. */
  commit(mark: SnapshotMark, driverState: Uint8Array): Promise<void> {
    return this.#reportFailure('committing', () =>
      this.storage.commit(this.#encode(mark, driverState), this.#retryIfFull),
    );
  }

  /** Replaces the state with a snapshot file, and deletes the file. */
  async install(mark: SnapshotMark): Promise<void> {
    const { number: group, replica, store, signal } = this.#options;
    async function* chunks(): AsyncGenerator<Uint8Array> {
      for await (const chunk of store.read({ group, index: mark.index, term: mark.term })) {
        signal.throwIfAborted();
        yield chunk;
      }
    }
    await this.#reportFailure('installing', () =>
      replica.restore(chunks(), (rest, driverState) =>
        this.storage.install(rest, this.#encode(mark, driverState), this.#retryIfFull),
      ),
    );
    void store.retain(group, mark.index + 1);
  }

  /** Closes the storage. A failure is only logged, because all commits are durable. */
  async close(): Promise<void> {
    const { number: group, logger } = this.#options;
    try {
      await this.storage.close();
    } catch (error) {
      logger.warn({ err: error, group }, "failed to close a state machine's storage");
    }
  }

  readonly #retryIfFull: RetryIfFull = async (write) => {
    const { number: group, runtime, logger, signal } = this.#options;
    const shouldRetry = (cause: unknown, failures: number): boolean => {
      const err = storageError(cause, `writing the state of Raft group ${group}`);
      if (err.code !== 'ACTOR_STORAGE_FULL') return false;
      if (failures === 1)
        logger.warn({ err, group }, 'the disk is full; the replica resumes once it has space');
      this.#writeError = err;
      return true;
    };
    try {
      return await retry(write, {
        runtime,
        signal,
        shouldRetry,
        delayMs: (n) => backoffMs(fullDiskBackoff, n),
      });
    } finally {
      this.#writeError = undefined;
    }
  };

  #encode(mark: SnapshotMark, driverState: Uint8Array): Uint8Array {
    const { number: group, clusterId } = this.#options;
    return encodeCheckpoint({ clusterId, group, mark, driverState });
  }

  async #reportFailure<T>(doing: string, body: () => Promise<T>): Promise<T> {
    try {
      return await body();
    } catch (error) {
      throw storageError(error, `${doing} the state of Raft group ${this.#options.number}`);
    }
  }
}

const foreignError = (group: number, owner: string): ActorError =>
  new ActorError(
    'ACTOR_STORAGE_FOREIGN',
    `The stored state of Raft group ${group} belongs to ${owner}. Start the node with the Raft log that belongs to this state, or move the state's directory away.`,
    { details: { group } },
  );
