// Executes a query plan against this node's store. A node-local store may still hold states of shards that
// have moved away, so its results are filtered by id.
//
// An index row is stale if it was not computed by the current index definition. The reader gets the current
// rows from the store, and recomputes the stale ones from their entities' states. If there are too many stale
// rows, or one can't be recomputed, it uses their stored sort keys instead.
//
// The reader rejects the query if those sort keys can't be trusted. That is the case if a recomputed sample
// differs from them.

import { ActorError, isActorError } from '@actor/core';
import { yieldIfDue } from '@actor/core/internal';
import {
  type IndexHit,
  type IndexRange,
  messageOf,
  type StateIndex,
  type WithBehind,
} from '@actor/core/plugin';
import { idOf } from '../../primitives/state-key.ts';
import type { IndexBuilder } from './index-builder.ts';
import { isSortKeyInRange } from '../indexes/sort-keys.ts';
import { type QueryPlan, narrowPlanAfter } from './plan.ts';
import { staleRowsMax, type ComputedRow, type StoredRows } from './stored-rows.ts';
import type { TypeContext } from '../context/type-context.ts';

export interface StoreReaderOptions extends TypeContext {
  readonly store: StateIndex;
  /** The index rows of the entity type, and their background builder. Undefined if the type has no index. */
  readonly indexed: { readonly rows: StoredRows; readonly builder: IndexBuilder } | undefined;
}

/** Which entities an answer has to cover. */
export interface ResultCoverage {
  /** Returns whether the result should include an entity. If omitted, all entities are included. */
  readonly isWanted?: ((id: string) => boolean) | undefined;
  /** Whether entities that can't be indexed may be left out. */
  readonly allowIncomplete?: boolean | undefined;
}

/**
 * A result from the store, plus the matches that this node computed from states whose index rows were stale.
 */
type WithComputedHits<T> = T & { readonly computed: readonly IndexHit[] };

/** How long the result of checking a sample of stale index rows is reused by other queries. */
const sampleCheckCacheMs = 1_000;
/** The page size for a scan that is filtered by id. */
const scanPageSize = 1_000;

export class StoreReader {
  readonly #options: StoreReaderOptions;
  #cachedSampleCheck: { readonly checked: Promise<unknown>; expiresMs: number } | undefined;

  constructor(options: StoreReaderOptions) {
    this.#options = options;
  }

  async find(plan: QueryPlan, limit: number, coverage: ResultCoverage): Promise<readonly IndexHit[]> {
    const found: IndexHit[] = [];
    for await (const hits of this.#readPages(plan, limit, coverage)) if (found.push(...hits) >= limit) break;
    return found.slice(0, limit);
  }

  async count(plan: QueryPlan, coverage: ResultCoverage): Promise<number> {
    const { type, store } = this.#options;
    if (coverage.isWanted !== undefined) {
      let count = 0;
      for await (const hits of this.#readPages(plan, scanPageSize, coverage)) count += hits.length;
      return count;
    }
    if (plan.list === undefined) return store.countKeys(type);
    const { count, computed } = await this.#readIndexRange(plan.list, plan, coverage, (range) =>
      store.count(range),
    );
    return count + computed.length;
  }

  async *#readPages(
    whole: QueryPlan,
    first: number,
    coverage: ResultCoverage,
  ): AsyncGenerator<readonly IndexHit[]> {
    const { isWanted } = coverage;
    // Deduplicate the keys, because an entity that is saved between two page reads may appear in both pages.
    const seen = new Set<string>();
    const isNew = (key: string): boolean => seen.size < seen.add(key).size;
    for (let [plan, limit] = [whole, first]; ; limit = Math.min(limit * 2, scanPageSize)) {
      await yieldIfDue(this.#options.runtime);
      const hits = await this.#readPage(plan, limit, coverage);
      yield isWanted === undefined ? hits : hits.filter(({ key }) => isWanted(idOf(key)) && isNew(key));
      const last = hits[limit - 1];
      if (last === undefined) return;
      plan = narrowPlanAfter(plan, last.place);
    }
  }

  async #readPage(plan: QueryPlan, limit: number, coverage: ResultCoverage): Promise<readonly IndexHit[]> {
    const { type, store } = this.#options;
    const { list, descending } = plan;
    if (list === undefined) {
      const after = Buffer.from(descending ? plan.before : plan.from).toString() || undefined;
      const keys = await store.keys(type, { limit, descending, after });
      return keys.map((key) => ({ key, place: new TextEncoder().encode(key), fields: {} }));
    }
    const ask = (range: IndexRange) => store.find(range, { limit, descending });
    const { hits, computed } = await this.#readIndexRange(list, plan, coverage, ask);
    if (plan.isOfIncompleteRows === true && hits.length > 0) this.#rowsAndBuilder.builder.buildForQuery();
    return computed.length === 0 ? hits : mergeHits([hits, computed], descending, limit);
  }

  async #readIndexRange<T>(
    list: string,
    { from, before, isOfIncompleteRows }: QueryPlan,
    { isWanted, allowIncomplete }: ResultCoverage,
    ask: (range: IndexRange) => Promise<WithBehind<T>>,
  ): Promise<WithComputedHits<T>> {
    const { rows, builder } = this.#rowsAndBuilder;
    // Normalize an inverted range to an empty one, because stores may treat it differently.
    const stamped = await rows.buildIndexRange(list, {
      from,
      before: Buffer.compare(from, before) > 0 ? from : before,
    });
    const unstamped = { ...stamped, fields: [] };
    for (let range = isOfIncompleteRows === true ? unstamped : stamped; ; range = unstamped) {
      const answer = await ask(range);
      const { behind } = answer;
      const isTooMany = behind.length > staleRowsMax;
      if (isTooMany || behind.some((key) => !rows.unindexedKeys.has(key))) builder.build();
      // Only the stamp shows that a row lacks the sort key of a sparse list on purpose.
      const mayUseUnstamped = (): boolean =>
        range === stamped && range.isSparse !== true && !rows.isIndexUnreliable(list);
      if (isTooMany) {
        if (mayUseUnstamped() && (await this.#hasSortKeys(range))) {
          await this.#verifyStaleRowSample(behind);
          if (mayUseUnstamped()) continue;
        }
        builder.buildForQuery();
        const isBlocked = behind.some((key) => rows.unindexedKeys.has(key));
        throw indexBuildingError(range, isBlocked ? rows.lastFailure : builder.lastError);
      }
      const keys = behind.filter((key) => isWanted?.(idOf(key)) !== false);
      const made = await Promise.all(keys.map((key) => rows.tryComputeRow(key)));
      const failure = made.find((one) => isActorError(one));
      if (failure !== undefined && mayUseUnstamped()) continue;
      if (failure !== undefined && allowIncomplete !== true) throw failure;
      const computed = made.flatMap((one) =>
        one === undefined || isActorError(one) ? [] : hitIfInRange(range, one),
      );
      return { ...answer, computed };
    }
  }

  /** Resolves with false if too many rows have no sort key for the list at all, so that no sample could help. */
  async #hasSortKeys(range: IndexRange): Promise<boolean> {
    const { behind } = await this.#options.store.find(
      { ...range, before: range.from, fields: [] },
      { limit: 1 },
    );
    return behind.length <= staleRowsMax;
  }

  /**
   * Recomputes a sample of stale index rows from their states, and compares them with the stored rows. Each
   * list (composite index) whose stored sort keys differ is marked as unreliable.
   */
  async #verifyStaleRowSample(keys: readonly string[]): Promise<void> {
    const { runtime } = this.#options;
    const { rows } = this.#rowsAndBuilder;
    if (this.#cachedSampleCheck !== undefined && runtime.monotonicMs() < this.#cachedSampleCheck.expiresMs)
      return void (await this.#cachedSampleCheck.checked);
    const checked = Promise.all(keys.map((key) => rows.tryComputeRow(key)));
    const sample = { checked, expiresMs: Infinity };
    this.#cachedSampleCheck = sample;
    try {
      await checked;
      sample.expiresMs = runtime.monotonicMs() + sampleCheckCacheMs;
    } catch (error) {
      this.#cachedSampleCheck = undefined;
      throw error;
    }
  }

  get #rowsAndBuilder(): NonNullable<StoreReaderOptions['indexed']> {
    const { indexed } = this.#options;
    if (indexed === undefined)
      throw new ActorError('ACTOR_ASSERTION', 'A query plan uses a list, but the entity type has no index.');
    return indexed;
  }
}

function hitIfInRange(range: IndexRange, { key, row }: ComputedRow): IndexHit[] {
  const place = row.places[range.list];
  return place !== undefined && isSortKeyInRange(place, range) ? [{ key, place, fields: row.fields }] : [];
}

/** Merges several results in sort order, and returns the first `limit` hits. */
export function mergeHits(
  answers: readonly (readonly IndexHit[])[],
  descending: boolean,
  limit: number,
): readonly IndexHit[] {
  const order = (one: IndexHit, other: IndexHit): number =>
    Buffer.compare(one.place, other.place) * (descending ? -1 : 1);
  return answers.flat().toSorted(order).slice(0, limit);
}

function indexBuildingError({ kind, list }: IndexRange, cause: unknown): ActorError {
  const detail = cause === undefined ? '' : ` ${messageOf(cause)}`;
  const why = `The list "${list}" of "${kind}" is being built. Retry later.${detail}`;
  return new ActorError('ACTOR_STORAGE_UNAVAILABLE', why, { details: { kind, list }, outcome: 'none' });
}
