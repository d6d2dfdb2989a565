// Answers the encoded queries of the replicated state store from this node's replica, in memory or on disk.

import {
  assert,
  noState,
  type ReplicaReader,
  type ReplicaTable,
  snapshotReleased,
  type TableView,
} from '@actor/core/plugin';
import { decodeIndexQuery, encodeIndexResult, type IndexQuery, type IndexStatus } from './index-codec.ts';
import { decodeReadQuery, encodeReadResult } from './queue-codec.ts';
import { decodeQuery, encodeState } from './state-codec.ts';

export interface QuerySource {
  /** Returns the current table, and throws if it can't be read. */
  table(): ReplicaTable;
  status(): IndexStatus;
}

export class TableQueries {
  readonly #source: QuerySource;
  /** The views that this node's snapshots read, by id. They are local, and not part of the replicated state. */
  readonly #views = new Map<string, TableView>();

  constructor(source: QuerySource) {
    this.#source = source;
  }

  answer(query: Uint8Array, view?: ReplicaReader): Uint8Array {
    const read = decodeReadQuery(query);
    if (read !== undefined)
      return encodeReadResult((view ?? this.#source.table()).queue.read(read.receiver, read.options));
    const indexed = decodeIndexQuery(query);
    if (indexed?.call === 'readView') {
      const opened = this.#views.get(indexed.id);
      if (opened === undefined) throw snapshotReleased();
      return this.answer(indexed.query, opened);
    }
    if (indexed?.call === 'status') return encodeIndexResult(this.#source.status());
    const table = view ?? this.#source.table();
    if (indexed?.call === 'hasAnyKey')
      return encodeIndexResult(indexed.hashes.some((hash) => table.ownerOf(hash) > 0));
    if (indexed !== undefined) return encodeIndexResult(this.#answerIndexQuery(table, indexed));
    const request = decodeQuery(query);
    assert(request !== undefined, 'queries come only from this node, so they are always valid');
    if (request.kind === 'state') return encodeState(table.read(request.key));
    return encodeState({ ...noState, owner: table.ownerOf(request.key), value: undefined, events: [] });
  }

  #answerIndexQuery(
    { queue, items, catalog, verify }: ReplicaReader,
    request: Exclude<IndexQuery, { call: 'readView' | 'status' | 'hasAnyKey' }>,
  ): unknown {
    switch (request.call) {
      case 'openView':
        this.#views.get(request.id)?.release();
        return void this.#views.set(request.id, this.#source.table().openView());
      case 'closeView':
        this.#views.get(request.id)?.release();
        return this.#views.delete(request.id);
      case 'verify':
        return verify?.(request.after);
      case 'heads':
        return queue.heads(request.after, request.limit, request.options);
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
}
