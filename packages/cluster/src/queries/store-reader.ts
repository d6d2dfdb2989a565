// Answers a plan from the store of this node. A store that keeps states at one node alone may still have those of shards that have left, so
// such a store answers for some ids only.

import { ActorError } from '@actor/core';
import { type IndexHit, type IndexRange, messageOf, type StateIndex } from '@actor/core/plugin';
import { idOf } from './kind-index.ts';
import type { ListBuilder } from './list-builder.ts';
import { isWithin } from './places.ts';
import { type Plan, planAfter } from './plan.ts';
import { behindMax, type StoredRows } from './stored-rows.ts';

export interface StoreReaderOptions {
  readonly kind: string;
  readonly store: StateIndex;
  /** Undefined without an index. */
  readonly indexed: { readonly rows: StoredRows; readonly builder: ListBuilder } | undefined;
}

/** Undefined for all. */
export type Wanted = ((id: string) => boolean) | undefined;

/** Of the pages in which the store is read when only some ids count. */
const scanPage = 1_000;

export class StoreReader {
  readonly #options: StoreReaderOptions;

  constructor(options: StoreReaderOptions) {
    this.#options = options;
  }

  async find(plan: Plan, limit: number, isWanted: Wanted): Promise<readonly IndexHit[]> {
    const found: IndexHit[] = [];
    for await (const hits of this.#pages(plan, limit, isWanted)) if (found.push(...hits) >= limit) break;
    return found.slice(0, limit);
  }

  async count(plan: Plan, isWanted: Wanted): Promise<number> {
    const { kind, store } = this.#options;
    if (isWanted !== undefined) {
      let count = 0;
      for await (const hits of this.#pages(plan, scanPage, isWanted)) count += hits.length;
      return count;
    }
    if (plan.list === undefined) return store.countKeys(kind);
    const range = await this.#rangeOf(plan.list, plan);
    const { count, behind } = await store.count(range);
    return count + (await this.#hitsAmong(behind, range, isWanted)).length;
  }

  async *#pages(whole: Plan, first: number, isWanted: Wanted): AsyncGenerator<readonly IndexHit[]> {
    // An entity that is saved between two pages may be in both.
    const seen = new Set<string>();
    const isNew = (key: string): boolean => seen.size < seen.add(key).size;
    for (let [plan, limit] = [whole, first]; ; limit = Math.min(limit * 2, scanPage)) {
      const hits = await this.#page(plan, limit, isWanted);
      yield isWanted === undefined ? hits : hits.filter(({ key }) => isWanted(idOf(key)) && isNew(key));
      const last = hits[limit - 1];
      if (last === undefined) return;
      plan = planAfter(plan, last.place);
    }
  }

  async #page(plan: Plan, limit: number, isWanted: Wanted): Promise<readonly IndexHit[]> {
    const { kind, store } = this.#options;
    const { list, descending } = plan;
    if (list === undefined) {
      const after = Buffer.from(descending ? plan.before : plan.from).toString() || undefined;
      const keys = await store.keys(kind, { limit, descending, after });
      return keys.map((key) => ({ key, place: new TextEncoder().encode(key), fields: {} }));
    }
    const range = await this.#rangeOf(list, plan);
    const { hits, behind } = await store.find(range, { limit, descending });
    if (behind.length === 0) return hits;
    return merged([hits, await this.#hitsAmong(behind, range, isWanted)], descending, limit);
  }

  #rangeOf(list: string, { from, before }: Plan): Promise<IndexRange> {
    // A range that ends before it begins is empty, whatever a store makes of it.
    return this.#indexed.rows.range(list, { from, before: Buffer.compare(from, before) > 0 ? from : before });
  }

  /** What the store has left out. */
  async #hitsAmong(behind: readonly string[], range: IndexRange, isWanted: Wanted): Promise<IndexHit[]> {
    const { rows, builder } = this.#indexed;
    if (behind.some((key) => !rows.unindexed.has(key))) builder.build();
    if (behind.length > behindMax) {
      const isBlocked = behind.some((key) => rows.unindexed.has(key));
      throw beingBuilt(range, isBlocked ? rows.lastFailure : builder.fault);
    }
    const keys = behind.filter((key) => isWanted?.(idOf(key)) !== false);
    return (await Promise.all(keys.map((key) => rows.make(key)))).flatMap((made) => {
      const place = made?.row.places[range.list];
      if (made === undefined || place === undefined || !isWithin(place, range)) return [];
      return [{ key: made.key, place, fields: made.row.fields }];
    });
  }

  get #indexed(): NonNullable<StoreReaderOptions['indexed']> {
    const { indexed } = this.#options;
    if (indexed === undefined) throw new ActorError('ACTOR_ASSERTION', 'There is a list, and no index.');
    return indexed;
  }
}

/** The first hits of several answers. */
export function merged(
  answers: readonly (readonly IndexHit[])[],
  descending: boolean,
  limit: number,
): readonly IndexHit[] {
  const order = (one: IndexHit, other: IndexHit): number =>
    Buffer.compare(one.place, other.place) * (descending ? -1 : 1);
  return answers.flat().toSorted(order).slice(0, limit);
}

function beingBuilt({ kind, list }: IndexRange, fault: unknown): ActorError {
  const trouble = fault === undefined ? '' : ` ${messageOf(fault)}`;
  const why = `The list "${list}" of "${kind}" is being built: try again later.${trouble}`;
  return new ActorError('ACTOR_STORAGE_UNAVAILABLE', why, { details: { kind, list }, outcome: 'none' });
}
