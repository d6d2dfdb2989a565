// The index row of a workflow run, which queries read without loading the run. The rows whose `limit` is set
// make up the queue of that limit, except that a run which holds slots lists those instead. A running run's row stays the same from one step to the next, so storing a
// step's result doesn't update any index.
//
// The same holds from one call to the next, because the row names a call only once the run's reminder has fired during
// the wait. A row without a reminder always names the call.
//
// The cluster doesn't recheck the index of a library, so a stored row stays as it is until its run writes.

/* oxlint-disable no-restricted-globals -- dates are values here, and no clock is read */

import type { CompactStorage, IndexOptions } from '@actor/cluster';
import { compactHistory } from '../history/compact-history.ts';
import { hasEnded } from '../history/history.ts';
import { isTombstoneRow, rememberedIdStepMarker, rememberedStartOf } from '../history/starts.ts';
import { poolPrefix } from '../history/step-options.ts';
import { readHistory, type StoredHistory } from '../history/stored-history.ts';
import { truncate } from '../history/values.ts';
import { encodeStoredSlots } from '../limits/pool-slots.ts';
import type { RunFields } from '../contract/status.ts';

export const runIndex: IndexOptions<StoredHistory, RunFields> = {
  fields(stored) {
    const {
      summary,
      sinceMs,
      wakeMs,
      first,
      round,
      schedule,
      holds = [],
      starts,
      detachedCalls,
    } = readHistory(stored);
    const { state, isRecentCall, error, dueMs } = summary;
    const isOnlyRemembered =
      state === 'new' && rememberedStartOf(starts) !== undefined && detachedCalls === undefined;
    const step = isOnlyRemembered ? rememberedIdStepMarker : summary.step;
    const isHolding = holds.length > 0 && !hasEnded(summary);
    const { limit, turn } = isHolding ? { limit: poolPrefix, turn: encodeStoredSlots(holds) } : summary;
    return {
      state,
      since: new Date(sinceMs),
      step: isRecentCall === true && wakeMs !== undefined ? null : (step ?? null),
      error: error === undefined ? null : truncate(error.message, 200),
      due: dueMs === undefined ? null : new Date(dueMs),
      limit: limit ?? null,
      turn: turn ?? null,
      startedBy: (first ?? round ?? schedule)?.startedBy ?? null,
      label: (first ?? round ?? schedule)?.label ?? null,
    };
  },
  lists: [
    ['state', 'since'],
    ['limit', 'turn'],
    ['startedBy', 'state', 'since'],
    ['label', 'state', 'since'],
  ],
  sparse: ['startedBy', 'label'],
  readsPlainData: true,
  // Every run rewrites its row at least once, and most rows are never read.
  covering: false,
};

export const compactRuns: CompactStorage = {
  ...compactHistory,
  optionalFields: ['step', 'error', 'due', 'limit', 'turn', 'startedBy', 'label'],
  // An export of the previous release omits unlisted states. That release has no use for a remembered id.
  isUnlisted: (fields, isCompact) =>
    isTombstoneRow(fields) && (isCompact || fields['step'] === rememberedIdStepMarker),
};
