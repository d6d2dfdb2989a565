// The deterministic state machine that stores entity states, replicated on every node of a consensus group.
//
// It replays the logs of all releases, so it starts in the oldest format, with states only under a hash of their key.
// The `upgrade` command of older logs enables the state index, and each state is then stored with its key's name. The
// `enable` command of `queue-codec.ts`, which a store proposes when it starts, enables the index, the outbox queue and
// collection items. From then on, a key's name is kept only while the key has data or pending reminders. After the
// `use-disk` command of `disk-group.ts`, the machine is empty and rejects everything else.

import { ActorError, type StateMachine } from '@actor/core';
import { hasWake, type ListingChange, StateTable, type TableChanges } from '@actor/core/plugin';
import { decodeIndexCommand, isUseDisk } from './index-codec.ts';
import {
  decodeQueueCommand,
  encodeQueueRecords,
  type QueueCommand,
  restoreQueueRecord,
} from './queue-codec.ts';
import {
  decodeCommand,
  decodeEntries,
  encodeResult,
  encodeEntries,
  type SnapshotMark,
  type CommandResult,
  type StateCommand,
} from './state-codec.ts';
import { executeQueueCommand, StateCommandExecutor } from './table-commands.ts';
import { TableQueries } from './table-queries.ts';

/** The size of a snapshot chunk, unless one state is larger. The reader can pause between chunks. */
const snapshotChunkBytes = 65_536;

/** A log entry never changes, so a large state can share its memory. */
const createTable = (): StateTable => new StateTable({ retainsWrites: true });

/**
 * Returns true if the command stores a state, an event, an index row or pending reminders. Such a command
 * needs the key's name for the index.
 */
export function addsData(command: StateCommand, change: ListingChange | undefined): boolean {
  if (command.kind === 'row' || command.kind === 'patch') return true;
  if (command.kind === 'write' && command.write.kind !== 'delete') return true;
  return change?.times !== undefined && hasWake(change.times);
}

/** Creates the error for using a store without the option `storage`, although its replicas are on disk. */
export function storedOnDiskError(): ActorError {
  const message =
    'The replicas of this store are on disk. Pass the option "storage" to replicatedState() on every node, with the directory that it had before.';
  return new ActorError('ACTOR_CONFIG_INVALID', message, { details: { path: 'storage' }, outcome: 'none' });
}

export class EntityStateMachine implements StateMachine {
  readonly #executor = new StateCommandExecutor();
  readonly #queries = new TableQueries({
    table: () => {
      if (this.#isOnDisk) throw storedOnDiskError();
      return this.#table;
    },
    status: () => ({
      isUpgraded: this.#isUpgraded,
      isQueueEnabled: this.#isQueueEnabled,
      isOnDisk: this.#isOnDisk,
      hasDataInMemory: this.heldBytes > 0,
      unnamed: this.#table.unnamed,
    }),
  });
  #table = createTable();
  #isUpgraded = false;
  #isQueueEnabled = false;
  #isOnDisk = false;

  /** True if the store's data is in another group, whose replicas are on disk. */
  get isOnDisk(): boolean {
    return this.#isOnDisk;
  }

  /** The bytes that count towards `totalMaxBytes`. */
  get heldBytes(): number {
    return this.#table.heldBytes;
  }

  get expandedBytes(): number {
    return this.#executor.expandedBytes;
  }

  apply(entry: Uint8Array): Uint8Array {
    if (isUseDisk(entry)) return encodeResult(this.#useDisk());
    if (this.#isOnDisk) return encodeResult('other-storage');
    const command = decodeQueueCommand(entry);
    return encodeResult(command === undefined ? this.#execute(entry) : this.#executeQueueCommand(command));
  }

  query(query: Uint8Array): Uint8Array {
    return this.#queries.answer(query);
  }

  snapshot(): AsyncIterable<Uint8Array> {
    const mark = this.#snapshotMark;
    // Capture the entries now, not when the snapshot is read.
    const pieces = encodeEntries(this.#table.entries(), snapshotChunkBytes, mark);
    const queuePieces = mark === 'queue' ? encodeQueueRecords(this.#table, snapshotChunkBytes) : [];
    return (async function* () {
      yield* pieces;
      yield* queuePieces;
    })();
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const table = createTable();
    let mark: SnapshotMark | undefined;
    const marked = (found: SnapshotMark): void => {
      mark = found;
      if (mark === 'queue') table.dropUnusedNames();
    };
    for await (const entries of decodeEntries(chunks, marked, (record) => restoreQueueRecord(table, record)))
      for (const [key, state] of entries) table.put(key, state);
    this.#table = table;
    this.#isUpgraded = mark !== undefined;
    this.#isOnDisk = mark === 'disk';
    this.#isQueueEnabled = mark === 'queue' || mark === 'disk';
  }

  get #snapshotMark(): SnapshotMark | undefined {
    if (this.#isOnDisk) return 'disk';
    return this.#isQueueEnabled ? 'queue' : this.#isUpgraded ? 'upgraded' : undefined;
  }

  #useDisk(): CommandResult {
    if (this.heldBytes > 0) return 'other-storage';
    this.#table = createTable();
    // A store without `storage` then skips no call as unsupported, so each of its calls reports the mistake.
    this.#isOnDisk = this.#isUpgraded = this.#isQueueEnabled = true;
    return 'taken';
  }

  #executeQueueCommand(command: QueueCommand): CommandResult {
    // Nodes send outbox and collection commands only after the `enable` command was committed. So treat the
    // outbox queue as enabled even if `enable` was never applied here, which can happen if the log has lost
    // entries.
    this.#isUpgraded = this.#isQueueEnabled = true;
    this.#table.dropUnusedNames();
    if (command.kind === 'write') return this.#execute(command.command, command.changes);
    return executeQueueCommand(this.#table, command);
  }

  #execute(entry: Uint8Array, changes?: TableChanges): CommandResult {
    const indexed = decodeIndexCommand(entry);
    if (indexed === undefined) return this.#applyCommand(entry, undefined, changes);
    if (indexed.kind === 'upgrade' && indexed.ifAllNamed && this.#table.unnamed > 0) return 'unnamed';
    // Commands that carry index data are sent only after the `upgrade` command has enabled the index. So
    // treat the index as enabled even if `upgrade` was never applied here, which can happen if the log has
    // lost entries.
    this.#isUpgraded = true;
    return indexed.kind === 'listed' ? this.#applyCommand(indexed.command, indexed.change, changes) : 'taken';
  }

  #applyCommand(
    entry: Uint8Array,
    change: ListingChange | undefined,
    changes: TableChanges | undefined,
  ): CommandResult {
    const [table, command] = [this.#table, decodeCommand(entry)];
    if (command === undefined) return 'unknown';
    const mayNeedName = this.#isUpgraded && command.kind !== 'claim' && change?.name === undefined;
    if (mayNeedName && table.needsName(command.key, addsData(command, change))) return 'unnamed';
    return this.#executor.execute(table, command, change, changes);
  }
}
