// Converts the index hits of one result page to the items that `find` returns. A hit may come from an index
// row that another application version wrote, and lack fields of this version. The item is then computed from
// the entity's stored state.

import type { IndexHit, StoredState } from '@actor/core/plugin';
import { idOf } from '../../primitives/state-key.ts';
import { type IndexDefinition } from '../indexes/index-definition.ts';
import type { IndexBuilder } from './index-builder.ts';
import { isSortKeyInRange } from '../indexes/sort-keys.ts';
import type { QueryPlan } from './plan.ts';
import type { AnyFields, FoundPage } from '../indexes/query.ts';
import { mergeHits } from './store-reader.ts';
import { isUnindexable, type StoredRows } from './stored-rows.ts';

export interface PageSource {
  readonly index: IndexDefinition;
  readonly rows: StoredRows;
  readonly builder: IndexBuilder;
  /** Reads a state that another node holds. Undefined if this node's store has all states. */
  readonly readRemote: ((key: string) => Promise<StoredState>) | undefined;
}

/**
 * Returns the items of a result page, and the ids of those whose fields could not be computed.
 * @param covered - the range of the index list that the page covers
 */
export async function toPageItems(
  hits: readonly IndexHit[],
  covered: QueryPlan,
  { index, rows, builder, readRemote }: PageSource,
): Promise<Pick<FoundPage<AnyFields>, 'items' | 'incomplete'>> {
  const current: IndexHit[] = [];
  const stale: IndexHit[] = [];
  for (const hit of hits) {
    const fields = index.fieldsIfChecksumMatches(hit.fields);
    if (fields === undefined) stale.push(hit);
    else current.push({ ...hit, fields });
  }
  if (stale.length === 0) return { items: current.map(toPageItem) };

  const failed = new Set<string>();
  const recompute = async (hit: IndexHit): Promise<readonly IndexHit[]> => {
    const { key } = hit;
    try {
      const computed = await rows.computeRow(key, readRemote);
      if (computed === undefined) return [];
      if (
        readRemote === undefined &&
        index.fieldsIfChecksumMatches(computed.stored.row?.fields ?? {}) === undefined
      )
        builder.rebuildRow(key);
      if (covered.list === undefined) return [{ ...hit, fields: computed.fields }];
      // The entity may have been saved since the index was read, so check that it still belongs on this page.
      const place = computed.row.places[covered.list];
      return place !== undefined && isSortKeyInRange(place, covered)
        ? [{ key, place, fields: computed.fields }]
        : [];
    } catch (error) {
      if (!isUnindexable(error)) throw error;
      if (readRemote === undefined) builder.scheduleUnindexedRecheck();
      failed.add(key);
      return [{ ...hit, fields: index.withOmittedFields(index.filterKnownFields(hit.fields)) }];
    }
  };
  const all = mergeHits(
    [current, ...(await Promise.all(stale.map(recompute)))],
    covered.descending,
    Infinity,
  );
  const incomplete = all.filter(({ key }) => failed.has(key)).map(({ key }) => idOf(key));
  return { items: all.map(toPageItem), ...(incomplete.length > 0 && { incomplete }) };
}

export const toPageItem = ({ key, fields }: IndexHit): FoundPage<AnyFields>['items'][number] => ({
  id: idOf(key),
  ...fields,
});
