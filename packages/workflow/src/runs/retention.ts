// Decides when an ended run is cleaned up. Normally the store deletes the run `keepMs` after it ends, which
// costs no extra write. If a retry of the call that started the run could still arrive after that time, the
// run is woken instead and replaced by a tombstone: see tombstones.ts. The same holds if its id is remembered for longer.

import { nextDetachedCallMs } from '../replay/detached-calls.ts';
import { isGeneratedId } from '../handle/batch-ids.ts';
import type { History } from '../history/history.ts';
import { retryGraceMs } from '../history/starts.ts';
import { computeDeleteTimeMs, computeWakeTimeMs, hasEarlyMessages } from '../replay/waits.ts';

const dayMs = 86_400_000;
const recheckMinMs = 5_000;
const recheckMaxMs = 3_600_000;

type RetentionTimes = Pick<History, 'wakeMs' | 'deleteMs'>;

export interface RetainedRun {
  readonly id: string;
  readonly host: { readonly keepMs: number; readonly keepIdMs: number };
}

/** By default, an id outlasts its run. The option `keepMs` applies to both. */
export const resolveRetention = (keepMs: number | undefined): RetainedRun['host'] => ({
  keepMs: keepMs ?? dayMs,
  keepIdMs: keepMs ?? 7 * dayMs,
});

/**
 * Returns the time until which the id of an ended run or batch is remembered, or 0 if it goes with the run. No caller
 * can repeat an id that the engine has generated for a job, a child, or a run of a batch or schedule.
 */
export function computeIdExpiryMs({ sinceMs, starts, parent }: History, { id, host }: RetainedRun): number {
  const isGenerated =
    starts?.current?.holder !== undefined ||
    (parent !== undefined && id.endsWith(`/${parent.key}`)) ||
    isGeneratedId(id);
  return isGenerated || host.keepIdMs <= host.keepMs ? 0 : sinceMs + host.keepIdMs;
}

/**
 * Returns when to wake the entity, for its work or its cleanup, and when the store may delete it.
 * @param isLeaving - True if this activation is stopping.
 */
export function computeTimes(
  history: History,
  run: RetainedRun,
  nowMs: number,
  isLeaving: boolean,
): RetentionTimes {
  const { wakeMs: cleanUpMs, deleteMs } = computeRetentionTimes(history, run, nowMs);
  const wakeMs = computeWakeTimeMs(history, nowMs, isLeaving) ?? cleanUpMs;
  if (history.detachedCalls === undefined) return { wakeMs, deleteMs };
  return { wakeMs: Math.min(wakeMs ?? Infinity, nextDetachedCallMs(history, nowMs)), deleteMs };
}

/**
 * Returns the time at which to wake the entity for cleanup, or the time at which the store may delete it.
 * Returns neither for an active run.
 */
function computeRetentionTimes(history: History, run: RetainedRun, nowMs: number): RetentionTimes {
  const { summary, sinceMs, starts, schedule, seats, round, inbox, receipts } = history;
  const deleteMs = computeDeleteTimeMs(history, run.host.keepMs);
  if (schedule !== undefined && summary.state === 'stuck')
    return computeWakeTimeWithBackoff(history, sinceMs, nowMs);
  // The store must not delete unfinished calls. The run still expires, at its next request or reminder.
  if (history.detachedCalls !== undefined) return {};
  const isEmpty = summary.state === 'new' && starts !== undefined && inbox.length === 0;
  if (deleteMs === undefined && !isEmpty) return {};
  const { current, tombstones = [], isDrained = false } = starts ?? {};
  const all = current === undefined ? tombstones : [...tombstones, current];
  const untilMs = Math.max(deleteMs ?? 0, ...[...all, ...receipts].map((call) => call.untilMs ?? 0));
  if (seats !== undefined) {
    const dueMs = Math.max(untilMs, sinceMs + retryGraceMs);
    return (seats.includes('left') && !isDrained) || computeIdExpiryMs(history, run) > Math.max(dueMs, nowMs)
      ? computeWakeTimeWithBackoff(history, dueMs, nowMs)
      : { deleteMs: dueMs };
  }
  const isHeld = all.some(({ holder }) => holder !== undefined);
  if (round === undefined || deleteMs === undefined) {
    if (isHeld) return computeWakeTimeWithBackoff(history, tombstones.at(-1)?.atMs ?? nowMs, nowMs);
    if (hasEarlyMessages(history)) return { wakeMs: deleteMs };
    return { deleteMs: untilMs > 0 ? untilMs : Math.min(history.deleteMs ?? Infinity, nowMs + retryGraceMs) };
  }
  const isSoon = deleteMs !== history.deleteMs && deleteMs < nowMs + retryGraceMs;
  const isOutlived = Math.max(untilMs, computeIdExpiryMs(history, run)) > deleteMs;
  return isHeld || isSoon || isOutlived ? { wakeMs: deleteMs } : { deleteMs };
}

/** Returns the time at which to wake the entity: `dueMs` at first, and then times at increasing intervals. */
function computeWakeTimeWithBackoff(
  { wakeMs = Infinity }: History,
  dueMs: number,
  nowMs: number,
): RetentionTimes {
  if (nowMs < dueMs) return { wakeMs: dueMs };
  const backoffMs = Math.max(recheckMinMs, Math.min(recheckMaxMs, nowMs - dueMs));
  // A reminder that is long overdue may have been dropped, so it is set again.
  return { wakeMs: wakeMs < nowMs - retryGraceMs ? nowMs : Math.min(wakeMs, nowMs + backoffMs) };
}
