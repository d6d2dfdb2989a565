// Computes what remains of a run that has expired, or is deleted or replaced: its tombstone, and the keys of its calls.
// If the id is remembered for longer than the run, only hashes remain.

import { copyHistory, emptyHistory, hasEnded, type History, type Summary } from '../history/history.ts';
import {
  deletedRunStepMarker,
  hashInputs,
  hashUser,
  liveTombstones,
  retryGraceMs,
  type StartCallLog,
  withTombstone,
} from '../history/starts.ts';
import { computeIdExpiryMs, computeTimes } from './retention.ts';
import type { WorkflowHost } from '../worker/workflow-node.ts';

export const deletedSummary: Summary = { state: 'new', step: deletedRunStepMarker };

/**
 * Returns the id's record of start calls, with a tombstone in place of the current run. If that run has not
 * ended, the tombstone says that it was cancelled because a later start replaced it.
 */
export function replaceCurrentRunWithTombstone(
  history: History,
  nowMs: number,
  expiredMs?: number,
): StartCallLog {
  const { starts, summary, cancellation, parent, receipts } = history;
  const first = history.first ?? history.round;
  if (first === undefined) return starts ?? {};
  const {
    key = parent?.key,
    untilMs = 0,
    digest = hashInputs([first.input]),
    holder,
  } = starts?.current ?? {};
  const joins = receipts.filter(({ token }) => token === first.token);
  return withTombstone(starts, {
    key,
    digest,
    holder,
    token: first.token,
    user: hashUser(first.startedBy),
    atMs: nowMs,
    untilMs: Math.max(untilMs, nowMs + retryGraceMs, ...joins.map((join) => join.untilMs ?? 0)),
    expiredMs,
    ...(summary.state === 'done'
      ? { state: 'done', result: summary.result }
      : {
          state: 'cancelled',
          failure: cancellation?.failure,
          cancelled: cancellation?.why ?? 'it was replaced by a later start',
        }),
  });
}

/**
 * Returns the history that remains of a run or batch whose `keepMs` has expired, even if its end is not stored yet. Returns
 * undefined if it is still needed, or the store is set to delete it.
 */
export function buildExpiredHistory(
  history: History,
  run: { readonly id: string; readonly host: WorkflowHost },
): History | undefined {
  const { round, seats, summary, sinceMs, deleteMs, isUntold, receipts, evictedReceiptMs, detachedCalls } =
    history;
  if (deleteMs !== undefined || !hasEnded(summary) || isUntold === true) return undefined;
  const { node, keepMs } = run.host;
  const { nowMs } = node;
  const expiredMs = sinceMs + keepMs;
  if (expiredMs > nowMs || node.gate.isPaused) return undefined;
  const untilMs = computeIdExpiryMs(history, run);
  const isDrainedBatch =
    seats !== undefined && (history.starts?.isDrained === true || !seats.includes('left'));
  if (round === undefined && !(isDrainedBatch && untilMs > nowMs)) return undefined;
  const retained =
    untilMs > nowMs
      ? { sinceMs, starts: rememberStart(history, untilMs, nowMs) }
      : { starts: replaceCurrentRunWithTombstone(history, nowMs, expiredMs), receipts, evictedReceiptMs };
  const expired = copyHistory({ ...emptyHistory(), summary: deletedSummary, ...retained, detachedCalls });
  return Object.assign(expired, computeTimes(expired, run, nowMs, false));
}

/** The keys of calls are dropped, because a remembered id gives every start and message the same answer. */
function rememberStart(history: History, untilMs: number, nowMs: number): StartCallLog {
  const { starts, summary, batch, parent } = history;
  const first = history.first ?? history.round;
  const held = liveTombstones(starts, nowMs).filter(({ holder }) => holder !== undefined);
  const checked = hashInputs(batch?.inputs ?? [first?.input]);
  const digest = starts?.current?.digest ?? checked;
  const current = {
    untilMs,
    digest,
    ...(checked !== digest && { checked }),
    endedAs: summary.state === 'done' ? 'done' : 'cancelled',
    ...(first?.startedBy !== undefined && { user: hashUser(first.startedBy) }),
    ...(parent !== undefined && { parent: hashUser(parent.key) }),
  } as const;
  return held.length === 0 ? { current } : { current, tombstones: held };
}
