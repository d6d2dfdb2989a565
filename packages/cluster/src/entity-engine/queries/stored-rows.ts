// Reads the index rows of one entity type from its store, and recomputes the stale ones. A row is stale for
// an index list if it has no sort key for that list, or was not computed by the current index definition. A
// stale row is computed from the entity's state, so that a query is either complete or rejected.

import { ActorError, isActorError } from '@actor/core';
import { yieldIfDue } from '@actor/core/internal';
import {
  type IndexRange,
  type IndexRow,
  messageOf,
  Semaphore,
  type StateIndex,
  type StoredState,
} from '@actor/core/plugin';
import { queueFullError } from '../../primitives/store-calls.ts';
import { idOf } from '../../primitives/state-key.ts';
import { type IndexDefinition, compositeIndexName } from '../indexes/index-definition.ts';
import type { AnyFields } from '../indexes/query.ts';
import { stateVersionsInStamps, versionOfStamp } from '../indexes/row-stamp.ts';
import type { TypeContext } from '../context/type-context.ts';

export interface StoredRowsOptions extends TypeContext {
  readonly index: IndexDefinition;
  readonly store: StateIndex;
  readonly read: (key: string) => Promise<StoredState>;
  /** Returns the state that a load would produce, or undefined if the entity has none. */
  readonly stateOf: (id: string, stored: StoredState) => { readonly state: unknown } | undefined;
}

export interface ComputedRow {
  readonly key: string;
  readonly stored: StoredState;
  readonly row: IndexRow;
  /** The indexed fields, without the extra stamp field that identifies the index definition. */
  readonly fields: AnyFields;
}

/** The maximum number of stale rows that a query computes from their states. */
export const staleRowsMax = 256;
/**
 * The maximum number of unindexable entities that a node tracks. An index build stops when it has skipped
 * more than this.
 */
export const unindexedEntitiesMax = 10_000;
/** The maximum number of concurrent state reads, shared by all queries on an entity type. */
const concurrentReadsMax = 16;
const waitingReadsMax = 100_000;
/** The maximum number of stored states that are read to learn the names of the indexed fields. */
const sampledStatesMax = 8;

/**
 * Returns true if the error means that the index row of one entity can't be computed. Other entities are not
 * affected.
 */
export const isUnindexable = (error: unknown): boolean =>
  isActorError(error) && error.details['isUnindexable'] === true;

const isNewerVersionError = (error: unknown): boolean =>
  isActorError(error, 'ACTOR_SHARD_MOVING') && error.details['version'] !== undefined;

export class StoredRows {
  readonly #options: StoredRowsOptions;
  readonly #readPermits = new Semaphore(concurrentReadsMax, {
    waitingMax: waitingReadsMax,
    createError: queueFullError,
  });
  readonly #unindexedKeys = new Set<string>();
  readonly #newerVersionKeys = new Set<string>();
  /**
   * The lists (composite indexes) whose stored sort keys can't be trusted. A list is added when one of its
   * stored sort keys differs from the one that this node computes, or was computed for another state version.
   */
  readonly #unreliableIndexNames = new Set<string>();
  #lastFailure: unknown;

  constructor(options: StoredRowsOptions) {
    this.#options = options;
  }

  /** The keys in this node's store whose rows could not be computed at the last attempt. */
  get unindexedKeys(): ReadonlySet<string> {
    return this.#unindexedKeys;
  }

  /**
   * The number of entities that can't be indexed only because a newer application version saved their states.
   */
  get newerVersionCount(): number {
    return this.#newerVersionKeys.size;
  }

  get lastFailure(): unknown {
    return this.#lastFailure;
  }

  /**
   * Returns true if a list (composite index) is known to contain wrong sort keys, which another version of
   * the index definition has written.
   */
  isIndexUnreliable(list: string): boolean {
    return this.#unreliableIndexNames.has(list);
  }

  /**
   * Builds the store request that reads a range of one list (composite index). The request matches only rows
   * that the current index definition has computed. It also asks for the keys of outdated rows, up to one
   * more than a query can recompute, so that the caller can tell when there are too many.
   */
  async buildIndexRange(
    list: string,
    { from, before }: Pick<IndexRange, 'from' | 'before'>,
  ): Promise<IndexRange> {
    const { type, index } = this.#options;
    if (index.commonFieldNames === undefined) await this.#learnFieldNames();
    const range = {
      kind: type,
      list,
      from,
      before,
      fields: [index.stampFieldName],
      behindMax: staleRowsMax + 1,
    };
    return index.isSparse(list) ? { ...range, isSparse: true } : range;
  }

  /** Resolves with up to `limit` keys whose rows lack a list or a field, or come from another index definition. */
  async findStaleKeys(limit: number): Promise<readonly string[]> {
    const { index, store } = this.#options;
    const empty = { from: new Uint8Array(), before: new Uint8Array() };
    const range = await this.buildIndexRange(compositeIndexName([]), empty);
    // A row also counts as stale if it lacks a field that all newly computed rows have, because a new field
    // doesn't change the stamp.
    const fields = [index.stampFieldName, ...(index.commonFieldNames ?? [])];
    return (await store.find({ ...range, fields, behindMax: limit }, { limit: 1 })).behind;
  }

  /**
   * Reads an entity's stored state and computes its index row. Resolves with undefined if the entity has no
   * state.
   * @param readRemote - reads the state from another node instead of the local store
   * @throws {@link ActorError} naming the entity whose row can't be computed; also any error of the store.
   */
  async computeRow(key: string, readRemote?: StoredRowsOptions['read']): Promise<ComputedRow | undefined> {
    const isLocal = readRemote === undefined;
    const done = await this.#readPermits.acquire();
    await yieldIfDue(this.#options.runtime);
    const stored = await (readRemote ?? this.#options.read)(key)
      .catch((error: unknown) => {
        throw isActorError(error, 'ACTOR_STORAGE_CORRUPT') ? this.#recordFailure(key, error, isLocal) : error;
      })
      .finally(done);
    this.#checkStateVersion(stored.row);
    try {
      const computed = this.#rowFromStoredState(key, stored);
      this.#unindexedKeys.delete(key);
      this.#newerVersionKeys.delete(key);
      return computed;
    } catch (error) {
      throw this.#recordFailure(key, error, isLocal);
    }
  }

  /**
   * Computes an index row like `computeRow`, but resolves with the error instead of rejecting if the entity
   * can't be indexed.
   */
  tryComputeRow(key: string): Promise<ComputedRow | ActorError | undefined> {
    return this.computeRow(key).catch((error: unknown) => {
      if (isActorError(error) && isUnindexable(error)) return error;
      throw error;
    });
  }

  /**
   * Marks all sort keys in the store as unreliable if the row was computed for another state version. A
   * `migrate` step may change any value of any state, so checking a sample is not enough.
   */
  #checkStateVersion(row: IndexRow | undefined): void {
    const { index } = this.#options;
    const versions = stateVersionsInStamps(row?.fields ?? {});
    if (versions.length === 0 || versions.includes(versionOfStamp(index.stampFieldName))) return;
    for (const list of index.allCompositeIndexes) this.#unreliableIndexNames.add(compositeIndexName(list));
  }

  #rowFromStoredState(key: string, stored: StoredState): ComputedRow | undefined {
    const { index, stateOf } = this.#options;
    const loaded = stateOf(idOf(key), stored);
    if (loaded === undefined) return undefined;
    const fields = index.fieldsOf(loaded.state);
    const row = index.rowOf(idOf(key), fields);
    // The wrong sort key of an incomplete row is harmless, because queries read all such rows.
    if (
      stored.row !== undefined &&
      !Object.hasOwn(stored.row.fields, index.stampFieldName) &&
      index.fieldFromId?.isMissingIn(stored.row.fields) !== true
    )
      for (const [list, place] of Object.entries(row.places))
        if (Buffer.compare(place, stored.row.places[list] ?? place) !== 0)
          this.#unreliableIndexNames.add(list);
    return { key, stored, row, fields };
  }

  #recordFailure(key: string, cause: unknown, isLocal: boolean): ActorError {
    const why = `The query failed because ${key} can't be indexed: ${messageOf(cause)}`;
    const code = isActorError(cause) ? cause.code : 'ACTOR_NOT_SERIALIZABLE';
    const details = { id: idOf(key), isUnindexable: true };
    const error = new ActorError(code, why, { cause, details, outcome: 'none' });
    if (isLocal && this.#unindexedKeys.size < unindexedEntitiesMax) this.#unindexedKeys.add(key);
    if (this.#unindexedKeys.has(key))
      this.#newerVersionKeys[isNewerVersionError(cause) ? 'add' : 'delete'](key);
    this.#lastFailure = error;
    return error;
  }

  /** Calls `fields` on a stored state to learn the names of the fields, if this process has saved nothing yet. */
  async #learnFieldNames(): Promise<void> {
    const { type, index, store } = this.#options;
    for (const key of await store.keys(type, { limit: sampledStatesMax })) {
      await this.tryComputeRow(key);
      if (index.commonFieldNames !== undefined) return;
    }
  }
}
