// Implements `find` and `count` for runs. A tombstone that was stored before cluster version 9 has an index row, so
// tombstones are filtered out here.

import type { EntityFinder } from '@actor/cluster';
import { ActorError, isActorError } from '@actor/core';
import { isTombstoneRow } from '../history/starts.ts';
import type { RunFields } from '../contract/status.ts';

type Finder = Pick<EntityFinder<RunFields>, 'find' | 'count'>;

/** Rewords the error for a query without an index. The original suggests the `index` option, which workflows lack. */
function explainMissingList(error: unknown): never {
  if (!isActorError(error, 'ACTOR_CONFIG_INVALID') || error.details['list'] === undefined) throw error;
  const why =
    'Runs have no index for this query. Filter by limit, or by state, or by one of startedBy and label with an optional state. A range or order of since needs a state.';
  throw new ActorError('ACTOR_CONFIG_INVALID', why, { details: error.details });
}

export function withoutTombstones(rows: Finder): Finder {
  return {
    async find(query, options) {
      let page = await rows.find(query, options).catch(explainMissingList);
      if (!page.items.some(isTombstoneRow)) return page;
      const size = page.items.length;
      const items = page.items.filter((item) => !isTombstoneRow(item));
      const incomplete = [...(page.incomplete ?? [])];
      while (items.length < size && page.next !== undefined) {
        page = await rows.find({ ...query, limit: size - items.length, after: page.next }, options);
        items.push(...page.items.filter((item) => !isTombstoneRow(item)));
        incomplete.push(...(page.incomplete ?? []));
      }
      return { items, next: page.next, ...(incomplete.length > 0 && { incomplete }) };
    },
    async count(query, options) {
      let count = await rows.count(query, options).catch(explainMissingList);
      const where = query?.where ?? {};
      const isAnyState = Object.entries(where).every(
        ([name, value]) => name !== 'state' && (value ?? null) === null,
      );
      if (!isAnyState && where.state !== 'new') return count;
      const unstarted = { ...query, where: isAnyState ? { state: 'new' as const } : where, limit: 1_000 };
      let after: string | undefined;
      do {
        const page = await rows.find({ ...unstarted, after }, options);
        count -= page.items.filter(isTombstoneRow).length;
        after = page.next;
      } while (after !== undefined);
      // The total and the tombstones are counted by separate queries that don't share a snapshot, so the
      // total minus the tombstones can be negative.
      return Math.max(0, count);
    },
  };
}
