// Adds the incomplete rows of a list to the result of a query, until the index builder has rewritten them. See
// field-from-id.ts. It needs only ordinary reads of the list, which an owner of the previous release answers too.
//
// The incomplete rows are read first. A row that is rewritten in between is then read twice, and never missed.

import type { IndexHit } from '@actor/core/plugin';
import { idOf } from '../../primitives/state-key.ts';
import type { IndexDefinition } from '../indexes/index-definition.ts';
import { isSortKeyInRange } from '../indexes/sort-keys.ts';
import { narrowPlanAfter, type QueryPlan } from './plan.ts';
import { mergeHits } from './store-reader.ts';

/** Executes plans for all shards. */
export interface PlanReader {
  find(plan: QueryPlan, limit: number): Promise<readonly IndexHit[]>;
  count(plan: QueryPlan): Promise<number>;
}

const scanPageSize = 1_000;

/** Returns a reader whose results have each incomplete row at the place of its complete fields. */
export function withIncompleteRows(reader: PlanReader, index: IndexDefinition | undefined): PlanReader {
  if (index?.fieldFromId === undefined) return reader;
  const { fieldFromId } = index;
  const { incompleteRange } = fieldFromId;
  const complete = ({ key, fields }: IndexHit, plan: QueryPlan): IndexHit[] => {
    const row = index.rowOf(idOf(key), fieldFromId.completeFields(idOf(key), fields));
    const place = row.places[incompleteRange.list];
    return place !== undefined && isSortKeyInRange(place, plan) ? [{ key, place, fields: row.fields }] : [];
  };
  const readIncomplete = () =>
    readPages(reader, { ...incompleteRange, descending: false, isOfIncompleteRows: true });
  const withoutIncomplete = (plan: QueryPlan): QueryPlan =>
    Buffer.compare(plan.from, incompleteRange.before) < 0 ? { ...plan, from: incompleteRange.before } : plan;

  return {
    async find(plan, limit) {
      if (plan.list !== incompleteRange.list) return reader.find(plan, limit);
      let completed: readonly IndexHit[] = [];
      for await (const hits of readIncomplete())
        completed = mergeHits(
          [completed, hits.flatMap((hit) => complete(hit, plan))],
          plan.descending,
          limit,
        );
      const others = await reader.find(withoutIncomplete(plan), limit);
      const keys = new Set(others.map(({ key }) => key));
      return mergeHits([others, completed.filter(({ key }) => !keys.has(key))], plan.descending, limit);
    },
    async count(plan) {
      if (plan.list !== incompleteRange.list) return reader.count(plan);
      const keys = new Set<string>();
      for await (const hits of readIncomplete())
        for (const { key } of hits.flatMap((hit) => complete(hit, plan))) keys.add(key);
      if (keys.size === 0) return reader.count(withoutIncomplete(plan));
      let count = keys.size;
      for await (const hits of readPages(reader, withoutIncomplete(plan)))
        count += hits.filter(({ key }) => !keys.has(key)).length;
      return count;
    },
  };
}

async function* readPages(reader: PlanReader, whole: QueryPlan): AsyncIterable<readonly IndexHit[]> {
  for (let plan = whole; ;) {
    const hits = await reader.find(plan, scanPageSize);
    yield hits;
    const last = hits[scanPageSize - 1];
    if (last === undefined) return;
    plan = narrowPlanAfter(plan, last.place);
  }
}
