// Computes what remains of a run that has expired, or is deleted or replaced: its tombstone, and the keys of its calls.

import { copyHistory, emptyHistory, hasEnded, type History, type Summary } from '../history/history.ts';
import {
  deletedRunStepMarker,
  hashInputs,
  hashUser,
  retryGraceMs,
  type StartCallLog,
  withTombstone,
} from '../history/starts.ts';
import { computeTimes } from './retention.ts';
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
 * Returns the history that remains of a run whose `keepMs` has expired, even if its end is not stored yet. Returns
 * undefined if the run is still needed, or the store is set to delete it.
 */
export function buildExpiredHistory(history: History, host: WorkflowHost): History | undefined {
  const { round, summary, sinceMs, deleteMs, isUntold, receipts, evictedReceiptMs, detachedCalls } = history;
  if (round === undefined || deleteMs !== undefined || !hasEnded(summary) || isUntold === true)
    return undefined;
  const { nowMs } = host.node;
  const expiredMs = sinceMs + host.keepMs;
  if (expiredMs > nowMs || host.node.gate.isPaused) return undefined;
  const starts = replaceCurrentRunWithTombstone(history, nowMs, expiredMs);
  const retained = { summary: deletedSummary, starts, receipts, evictedReceiptMs, detachedCalls };
  const expired = copyHistory({ ...emptyHistory(), ...retained });
  return Object.assign(expired, computeTimes(expired, host.keepMs, nowMs, false));
}
