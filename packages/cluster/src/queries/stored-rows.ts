// The rows of one kind as this application version sees them in its store. Staleness is tracked for each list: a key is behind for a list
// when its row has no place in that list. Its row is then computed from its state, so that an answer is complete or is rejected.

import { ActorError, isActorError } from '@actor/core';
import {
  type IndexRange,
  type IndexRow,
  messageOf,
  type StateIndex,
  type StoredState,
} from '@actor/core/plugin';
import { Turns } from '../turns.ts';
import { idOf, type KindIndex, nameOf } from './kind-index.ts';
import type { AnyFields } from './query.ts';

export interface StoredRowsOptions {
  readonly kind: string;
  readonly index: KindIndex;
  readonly store: StateIndex;
  readonly read: (key: string) => Promise<StoredState>;
  /** The state that a load would give; undefined when the entity has none. */
  readonly stateOf: (id: string, stored: StoredState) => { readonly state: unknown } | undefined;
}

export interface MadeRow {
  readonly key: string;
  readonly stored: StoredState;
  readonly row: IndexRow;
  /** The fields of the row without its stamp. */
  readonly fields: AnyFields;
}

/** A query reads at most so many states, and is refused when more are behind. */
export const behindMax = 256;
/** So many entities that can't be indexed are remembered. With more, a build stops. */
export const unindexedMax = 10_000;
/** So many states are read at once, for all queries of a kind. */
const readsMax = 16;
const waitingMax = 100_000;
/** So many states are tried to learn the names of the fields. */
const samplesMax = 8;

/** Whether the error says that the row of one entity can't be computed. Other entities are not affected. */
export const isUnindexable = (error: unknown): boolean =>
  isActorError(error) && error.details['isUnindexable'] === true;

export class StoredRows {
  readonly #options: StoredRowsOptions;
  readonly #reads = new Turns({ atOnceMax: readsMax, waitingMax });
  readonly #unindexed = new Set<string>();
  /** Lists in which another index definition has put an entity at a different place than this one does. */
  readonly #redefined = new Set<string>();
  #lastFailure: unknown;

  constructor(options: StoredRowsOptions) {
    this.#options = options;
  }

  /** The keys in this node's store whose rows could not be computed at the last attempt. */
  get unindexed(): ReadonlySet<string> {
    return this.#unindexed;
  }

  get lastFailure(): unknown {
    return this.#lastFailure;
  }

  /** Whether `fields` has been seen to compute other values for the list than stored rows have. */
  isRedefined(list: string): boolean {
    return this.#redefined.has(list);
  }

  /** As the store is asked for it: it tells one key more than a query reads. */
  async range(list: string, { from, before }: Pick<IndexRange, 'from' | 'before'>): Promise<IndexRange> {
    const { kind, index } = this.#options;
    if (index.names === undefined) await this.#learnNames();
    const fields = this.isRedefined(list) ? [index.stamp] : [];
    return { kind, list, from, before, fields, behindMax: behindMax + 1 };
  }

  /** Resolves with up to `limit` keys whose rows lack a list or a field, or come from another index definition. */
  async stale(limit: number): Promise<readonly string[]> {
    const { index, store } = this.#options;
    const empty = { from: new Uint8Array(), before: new Uint8Array() };
    const range = await this.range(nameOf([], index.stateVersion), empty);
    // The stamp covers the lists. It doesn't cover a field that a function outside of `fields` adds.
    const fields = [index.stamp, ...(index.names ?? [])];
    return (await store.find({ ...range, fields, behindMax: limit }, { limit: 1 })).behind;
  }

  /**
   * Computes the row of the stored state, and resolves with undefined when the entity has none.
   * @param readRemote - reads the state at another node
   * @throws {@link ActorError} naming the entity whose row can't be computed; what the store throws.
   */
  async make(key: string, readRemote?: StoredRowsOptions['read']): Promise<MadeRow | undefined> {
    const isLocal = readRemote === undefined;
    const done = await this.#reads.take();
    const stored = await (readRemote ?? this.#options.read)(key)
      .catch((error: unknown) => {
        throw isActorError(error, 'ACTOR_STORAGE_CORRUPT') ? this.#failed(key, error, isLocal) : error;
      })
      .finally(done);
    try {
      const made = this.#compute(key, stored);
      this.#unindexed.delete(key);
      return made;
    } catch (error) {
      throw this.#failed(key, error, isLocal);
    }
  }

  #compute(key: string, stored: StoredState): MadeRow | undefined {
    const { index, stateOf } = this.#options;
    const kept = stateOf(idOf(key), stored);
    if (kept === undefined) return undefined;
    const fields = index.fieldsOf(kept.state);
    const row = index.rowOf(idOf(key), fields);
    if (stored.row !== undefined && !Object.hasOwn(stored.row.fields, index.stamp))
      for (const [list, place] of Object.entries(row.places))
        if (Buffer.compare(place, stored.row.places[list] ?? place) !== 0) this.#redefined.add(list);
    return { key, stored, row, fields };
  }

  #failed(key: string, cause: unknown, isLocal: boolean): ActorError {
    const why = `The query can't be answered, as ${key} can't be indexed: ${messageOf(cause)}`;
    const code = isActorError(cause) ? cause.code : 'ACTOR_NOT_SERIALIZABLE';
    const details = { id: idOf(key), isUnindexable: true };
    const error = new ActorError(code, why, { cause, details, outcome: 'none' });
    if (isLocal && this.#unindexed.size < unindexedMax) this.#unindexed.add(key);
    this.#lastFailure = error;
    return error;
  }

  /** Only a call of `fields` tells them, and this process has saved nothing yet. */
  async #learnNames(): Promise<void> {
    const { kind, index, store } = this.#options;
    for (const key of await store.keys(kind, { limit: samplesMax })) {
      await this.make(key).catch((error: unknown) => {
        if (!isUnindexable(error)) throw error;
      });
      if (index.names !== undefined) return;
    }
  }
}
