// The deterministic state machine that stores entity states, replicated on every node of a consensus group.
//
// At first it stores states only under a hash of their key, in the format of earlier releases. The `upgrade`
// command enables the state index, and each state is then stored with its key's name. The
// `enable` command of `queue-codec.ts` then enables the outbox queue and collection items. From then on, a
// key's name is kept only while the key has data or pending reminders.

import type { StateMachine } from '@actor/core';
import {
  assert,
  hasWake,
  type ListingChange,
  snapshotReleased,
  StateTable,
  type TableChanges,
  type TableView,
} from '@actor/core/plugin';
import {
  decodeIndexCommand,
  decodeIndexQuery,
  encodeIndexResult,
  type IndexQuery,
  type IndexStatus,
} from './index-codec.ts';
import {
  decodeQueueCommand,
  decodeReadQuery,
  encodeQueueRecords,
  encodeReadResult,
  type QueueCommand,
  restoreQueueRecord,
} from './queue-codec.ts';
import {
  decodeCommand,
  decodeEntries,
  decodeQuery,
  encodeResult,
  encodeEntries,
  encodeState,
  type SnapshotMark,
  type CommandResult,
  type StateCommand,
} from './state-codec.ts';

/** The size of a snapshot chunk, unless one state is larger. The reader can pause between chunks. */
const snapshotChunkBytes = 65_536;

/**
 * Returns true if the command stores a state, an event, an index row or pending reminders. Such a command
 * needs the key's name for the index.
 */
export function addsData(command: StateCommand, change: ListingChange | undefined): boolean {
  if (command.kind === 'row' || (command.kind === 'write' && command.write.kind !== 'delete')) return true;
  return change?.times !== undefined && hasWake(change.times);
}

type ReadableTable = Omit<TableView, 'release'>;

export class EntityStateMachine implements StateMachine {
  /** The views that this node's snapshots read, by id. They are local, and not part of the replicated state. */
  readonly #views = new Map<string, TableView>();
  #table = new StateTable();
  #isUpgraded = false;
  #isQueueEnabled = false;

  /** The bytes that count towards `totalMaxBytes`. */
  get heldBytes(): number {
    return this.#table.heldBytes;
  }

  apply(entry: Uint8Array): Uint8Array {
    const command = decodeQueueCommand(entry);
    return encodeResult(command === undefined ? this.#execute(entry) : this.#executeQueueCommand(command));
  }

  query(query: Uint8Array): Uint8Array {
    return this.#query(this.#table, query);
  }

  snapshot(): AsyncIterable<Uint8Array> {
    const mark = this.#isQueueEnabled ? 'queue' : this.#isUpgraded ? 'upgraded' : undefined;
    // Capture the entries now, not when the snapshot is read.
    const pieces = encodeEntries(this.#table.entries(), snapshotChunkBytes, mark);
    const queuePieces = this.#isQueueEnabled ? encodeQueueRecords(this.#table, snapshotChunkBytes) : [];
    return (async function* () {
      yield* pieces;
      yield* queuePieces;
    })();
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const table = new StateTable();
    let mark: SnapshotMark | undefined;
    const marked = (found: SnapshotMark): void => {
      mark = found;
      if (mark === 'queue') table.dropUnusedNames();
    };
    for await (const entries of decodeEntries(chunks, marked, (record) => restoreQueueRecord(table, record)))
      for (const [key, state] of entries) table.put(key, state);
    this.#table = table;
    this.#isUpgraded = mark !== undefined;
    this.#isQueueEnabled = mark === 'queue';
  }

  #query(table: ReadableTable, query: Uint8Array): Uint8Array {
    const read = decodeReadQuery(query);
    if (read !== undefined) return encodeReadResult(table.queue.read(read.receiver, read.options));
    const indexed = decodeIndexQuery(query);
    if (indexed?.call === 'readView') {
      const view = this.#views.get(indexed.id);
      if (view === undefined) throw snapshotReleased();
      return this.#query(view, indexed.query);
    }
    if (indexed !== undefined) return encodeIndexResult(this.#queryIndex(table, indexed));
    const request = decodeQuery(query);
    assert(request !== undefined, 'queries come only from this node, so they are always valid');
    const state = table.read(request.key);
    return encodeState(
      request.kind === 'state' ? state : { ...state, value: undefined, events: [], listing: undefined },
    );
  }

  #queryIndex(table: ReadableTable, request: Exclude<IndexQuery, { call: 'readView' }>): unknown {
    const { queue, items, catalog, unnamed } = table;
    switch (request.call) {
      case 'openView':
        this.#views.get(request.id)?.release();
        return void this.#views.set(request.id, this.#table.openView());
      case 'closeView':
        this.#views.get(request.id)?.release();
        return this.#views.delete(request.id);
      case 'status':
        return {
          isUpgraded: this.#isUpgraded,
          isQueueEnabled: this.#isQueueEnabled,
          unnamed,
        } satisfies IndexStatus;
      case 'heads':
        return queue.heads(request.after, request.limit);
      case 'messageCount':
        return queue.count(request.receiver);
      case 'items':
        return items.get(request.names);
      case 'itemRange':
        return items.range(request.range, request.options);
      case 'count':
      case 'countKeys':
      case 'due':
      case 'find':
      case 'keys':
      case 'otherKinds':
      case 'tally':
      case 'tombstones':
        return catalog.answer(request);
    }
  }

  #executeQueueCommand(command: QueueCommand): CommandResult {
    // Nodes send outbox and collection commands only after the `enable` command was committed. So treat the
    // outbox queue as enabled even if `enable` was never applied here, which can happen if the log has lost
    // entries.
    this.#isUpgraded = this.#isQueueEnabled = true;
    this.#table.dropUnusedNames();
    switch (command.kind) {
      case 'enable':
        return 'taken';
      case 'write':
        return this.#execute(command.command, command.changes);
      case 'update':
        this.#table.queue.update(command.receiver, command.updates);
        return 'taken';
      case 'clear':
        return this.#table.items.clear(command.range, command.limit) ? 'taken' : 'partial';
    }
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
    const { key } = command;
    if (command.kind === 'claim') return table.claim(key, command.epoch, change?.name) ? 'taken' : 'outdated';
    if (this.#isUpgraded && change?.name === undefined && table.needsName(key, addsData(command, change)))
      return 'unnamed';
    const { kind, fence, limits } = command;
    if (kind === 'write') return table.write(key, command.write, fence, limits, change, changes) ?? 'taken';
    const { name, row, times } = change ?? {};
    if (kind === 'row' && typeof row === 'object')
      return table.putRow(key, row, fence, limits, name) ?? 'taken';
    if (kind === 'row' || times === undefined) return 'unknown';
    return table.putTimes(key, times, fence.epoch, limits, name) ?? 'taken';
  }
}
