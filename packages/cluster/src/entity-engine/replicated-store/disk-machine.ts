// The state machine of a replicated state store whose replicas are on disk. It has the commands and queries of the one
// in memory. The index and the queue are always enabled, and every write carries its key's name.

import { ActorError, type CapacityUsage, type StateMachine } from '@actor/core';
import { assert, type ReplicaTable, type StateReplica } from '@actor/core/plugin';
import { decodeIndexCommand } from './index-codec.ts';
import { decodeQueueCommand } from './queue-codec.ts';
import { type CommandResult, decodeCommand, encodeResult } from './state-codec.ts';
import { executeQueueCommand, StateCommandExecutor } from './table-commands.ts';
import { TableQueries } from './table-queries.ts';

export class DiskStateMachine implements StateMachine {
  readonly storage: StateReplica;
  readonly #onQueryFailure: () => void;
  readonly #executor = new StateCommandExecutor();
  readonly #queries = new TableQueries({
    table: () => this.#table,
    status: () => ({
      isUpgraded: true,
      isQueueEnabled: true,
      isOnDisk: true,
      hasDataInMemory: false,
      unnamed: 0,
    }),
  });

  /** @param onQueryFailure - is called when a query finds the replica unreadable */
  constructor(replica: StateReplica, onQueryFailure: () => void) {
    this.storage = replica;
    this.#onQueryFailure = onQueryFailure;
  }

  /** The bytes that count towards `totalMaxBytes`. */
  get heldBytes(): number {
    return this.storage.table?.heldBytes ?? 0;
  }

  capacity(): readonly CapacityUsage[] {
    return this.storage.capacity?.() ?? [];
  }

  get expandedBytes(): number {
    return this.#executor.expandedBytes;
  }

  apply(entry: Uint8Array): Uint8Array {
    if (this.storage.failure !== undefined) throw this.storage.failure;
    return encodeResult(this.#execute(entry));
  }

  query(query: Uint8Array): Uint8Array {
    try {
      return this.#queries.answer(query);
    } catch (error) {
      const { failure } = this.storage;
      if (failure === undefined) throw error;
      this.#onQueryFailure();
      // The reader must not treat the entity as corrupt, because the other replicas have it intact.
      throw new ActorError('ACTOR_STORAGE_UNAVAILABLE', failure.message, { cause: failure, outcome: 'none' });
    }
  }

  snapshot(): never {
    throw storageIgnoredError();
  }

  restore(): Promise<void> {
    return Promise.reject(storageIgnoredError());
  }

  get #table(): ReplicaTable {
    const { table } = this.storage;
    assert(table !== undefined, 'the consensus has opened the storage');
    return table;
  }

  #execute(entry: Uint8Array): CommandResult {
    const queued = decodeQueueCommand(entry);
    if (queued !== undefined && queued.kind !== 'write') return executeQueueCommand(this.#table, queued);
    const indexed = decodeIndexCommand(queued?.command ?? entry);
    const listed = indexed?.kind === 'listed' ? indexed : undefined;
    const command = decodeCommand(listed?.command ?? entry);
    if (command === undefined) return 'unknown';
    if (command.kind !== 'claim' && listed?.change.name === undefined) return 'unnamed';
    return this.#executor.execute(this.#table, command, listed?.change, queued?.changes);
  }
}

const storageIgnoredError = (): ActorError =>
  new ActorError('ACTOR_ASSERTION', 'A replica on disk is saved and restored only through its storage.');
