// Turns a run into a tombstone when `keepMs` expires, on `delete()`, or when a new run replaces it. The id is
// then free for a new call, while retries of earlier calls are still recognized. By default, an expired run's id
// that the caller has chosen is remembered instead, and is not free.

import { hasEnded, type History, childOutcomeMessageName } from '../history/history.ts';
import {
  withoutResult,
  retryGraceMs,
  liveTombstones,
  type RememberedStart,
  rememberedStartOf,
  type Tombstone,
} from '../history/starts.ts';
import type { RunError, RunStatus } from '../contract/status.ts';
import { WorkflowError } from '../contract/workflow-error.ts';
import {
  buildExpiredHistory,
  deletedSummary,
  replaceCurrentRunWithTombstone,
} from '../runs/expired-history.ts';
import type { Runner } from '../runs/runner.ts';
import { earlyMessageRetentionMs, hasEarlyMessages } from '../replay/waits.ts';
import { stopChildrenMaxMs } from '../runs/children.ts';
import { sendTimeoutMs } from '../worker/workflow-node.ts';

/**
 * The timeout for the asks with which a run, batch or schedule checks whether it may be deleted. After a
 * timeout, the check is repeated later.
 */
export const retentionCheckTimeoutMs = 5_000;

export const describeRun = ({ host, id }: Runner): string => `${host.workflow.protocol.name} "${id}"`;

/** Returns the token that identifies the id's current run across all its rounds. */
export const getRunToken = ({ first, round }: History): string | undefined => (first ?? round)?.token;

export const listLiveTombstones = ({ journal, nowMs, isExpiryPostponed }: Runner): readonly Tombstone[] =>
  liveTombstones(journal.history.starts, isExpiryPostponed ? -Infinity : nowMs);

/** Returns what remains of the id's expired run or batch, if the id is still taken. */
export function findRememberedStart({ journal: { history }, host }: Runner): RememberedStart | undefined {
  const remembered = history.summary.state === 'new' ? rememberedStartOf(history.starts) : undefined;
  return remembered !== undefined && history.sinceMs + host.keepIdMs > host.node.nowMs
    ? remembered
    : undefined;
}

/** Returns true if the id's run has expired, but the id or the key of its batch is still taken. */
export const isOnlyRemembered = (runner: Runner): boolean =>
  findRememberedStart(runner) !== undefined ||
  (runner.isInExpiredBatch && runner.journal.history.round === undefined);

/**
 * Returns the tombstone of a run that was deleted within the last `ms` milliseconds, or the last minute. Returns
 * undefined if there is none, or if the id has a new run.
 */
export function recentTombstone(runner: Runner, ms?: number): Tombstone | undefined {
  const last = runner.journal.history.summary.state === 'new' ? listLiveTombstones(runner).at(-1) : undefined;
  if (last === undefined) return undefined;
  const { journal, nowMs, isExpiryPostponed } = runner;
  // The minute is postponed like the tombstone's expiry, unless the tombstone only remains for a long-lived key.
  const isAboutToExpire = last.holder === undefined && last.untilMs <= nowMs + retryGraceMs;
  if (ms === undefined && isExpiryPostponed && isAboutToExpire) return last;
  return Math.max(last.atMs, journal.tombstoneStoredMs) >= nowMs - (ms ?? retryGraceMs) ? last : undefined;
}

export function statusOfTombstone(
  { host }: Runner,
  { state, atMs, result, cancelled, failure }: Tombstone,
): RunStatus {
  const { values } = host.node;
  const status = { state, sinceMs: atMs, result: values.read(result), cancelled };
  return failure === undefined ? status : { ...status, error: values.read(failure) as RunError };
}

/**
 * Returns the outcome of a deleted run.
 * @throws WORKFLOW_DELETED if the outcome is no longer stored.
 */
export function outcomeOfTombstone(runner: Runner, tombstone: Tombstone | undefined): RunStatus {
  if (tombstone !== undefined && tombstone.isErased !== true) return statusOfTombstone(runner, tombstone);
  throw outcomeDeletedError(runner);
}

export const outcomeDeletedError = (runner: Runner): WorkflowError =>
  new WorkflowError('WORKFLOW_DELETED', `${describeRun(runner)} has ended, and its result was deleted.`);

/** Empties the history, except for `retained`. By default the unfinished calls stay with the id, and are still retried. */
export function resetHistory({ journal }: Runner, retained: Partial<History>): void {
  const { wakeMs, deleteMs, detachedCalls } = journal.history;
  journal.applyChange({ is: 'reset', retained: { detachedCalls, ...retained, wakeMs, deleteMs } });
}

/** Returns true if the run's end is stored and its parent has been notified. */
export const isEndStoredAndReported = ({ journal: { history, stored } }: Runner): boolean =>
  hasEnded(history.summary) && hasEnded(stored.summary) && history.isUntold !== true;

/** Turns a run into a tombstone if its end is stored and its `keepMs` has expired. */
export function expireIfDue(runner: Runner): void {
  const { journal, host } = runner;
  journal.adoptStoredTombstone();
  if (host.node.gate.isPaused) return;
  const remaining = expireEarlyMessages(runner);
  if (remaining !== undefined) resetHistory(runner, remaining);
  const expired = hasEnded(journal.stored.summary) ? buildExpiredHistory(journal.history, runner) : undefined;
  if (expired === undefined) return;
  resetHistory(runner, expired);
  runner.flush().catch(() => {});
}

/**
 * Logs the expired messages of an id whose run was never started, and returns the history fields to retain
 * without them. Returns undefined if no message has expired. The messages were acknowledged, so the entity is woken for this.
 */
function expireEarlyMessages(runner: Runner): Partial<History> | undefined {
  const { history } = runner.journal;
  if (!hasEarlyMessages(history)) return undefined;
  // These getters read the clock and create a logger, which most runs never need.
  const { host, nowMs, log } = runner;
  const { summary, sinceMs, starts = {}, inbox, receipts } = history;
  const expired = inbox.filter(({ atMs }) => atMs + earlyMessageRetentionMs(host.keepMs) <= nowMs);
  if (expired.length === 0) return undefined;
  const names = expired.map(({ name }) => name).filter((name) => name !== childOutcomeMessageName);
  if (names.length > 0)
    log.warn(
      { count: names.length, names: [...new Set(names)] },
      'unread messages expired because their run was never started',
    );
  return {
    summary,
    sinceMs,
    starts,
    inbox: inbox.filter((one) => !expired.includes(one)),
    receipts: receipts.filter(
      ({ name, key }) => !expired.some((one) => one.name === name && one.key === key),
    ),
  };
}

/**
 * Prepares the removal of a run. A run that has tried for ten minutes to cancel its children stops trying.
 * @throws WORKFLOW_ACTIVE if the removal would keep a cancellation from reaching the run's children.
 */
export function prepareRemoval(runner: Runner): void {
  const { summary, sinceMs, isUntold, detachedChildren } = runner.journal.history;
  if (isUntold !== true) return;
  if (summary.state === 'done' && detachedChildren !== undefined) {
    const why = `${describeRun(runner)} is done, but its parent needs it to reach its unfinished children. Wait until they have ended, or cancel them.`;
    throw new WorkflowError('WORKFLOW_ACTIVE', why);
  }
  const forMs = runner.nowMs - sinceMs;
  if (summary.abandonsChildren !== true || forMs < sendTimeoutMs) return;
  if (forMs >= stopChildrenMaxMs) return runner.giveUpCancellingChildren();
  const why = `${describeRun(runner)} is cancelled, but has not reached all its children yet. Check that a node hosts them, or try again ten minutes after the cancellation.`;
  throw new WorkflowError('WORKFLOW_ACTIVE', why);
}

/** Deletes all application data of an id whose run has ended, and frees the id. */
export function eraseRunData(runner: Runner): void {
  const { summary, inbox, receipts, starts: before, detachedCalls } = runner.journal.history;
  if (summary.state === 'new' && inbox.length === 0 && before === undefined) return;
  if (detachedCalls !== undefined)
    runner.log.warn(
      { count: detachedCalls.length },
      'removing a run whose unfinished calls will not be retried',
    );
  const { current: _, ...starts } = replaceCurrentRunWithTombstone(runner.journal.history, runner.nowMs);
  resetHistory(runner, {
    detachedCalls: undefined,
    summary: deletedSummary,
    starts: { ...starts, tombstones: starts.tombstones?.map(withoutResult) },
    receipts: receipts.map(({ name, key, untilMs, digest, token }) => ({
      name,
      key,
      untilMs,
      digest,
      token,
    })),
  });
}

/** Asks a run, batch or schedule whether it still needs this one. Resolves with true if it doesn't reply. */
export function isNeededBy(
  { host, id }: Runner,
  other: string,
  signal: AbortSignal,
  key?: string,
): Promise<boolean> {
  const { ask } = host.node.getRunRef(host.workflow.protocol.name, other);
  return ask['workflow-needs']({ id, key }, { timeoutMs: retentionCheckTimeoutMs, signal }).catch(() => true);
}

/**
 * Lets a tombstone expire once the batch or schedule that started its run has confirmed that it won't send the start request
 * again. Until then, the tombstone keeps that request from starting a second run. Call this outside the run's handlers,
 * because the handler of a schedule waits for its runs.
 */
export async function releaseHeldTombstone(runner: Runner, signal: AbortSignal): Promise<void> {
  const { journal } = runner;
  const { holder, key } = listLiveTombstones(runner).find((one) => one.holder !== undefined) ?? {};
  if (holder === undefined || (await isNeededBy(runner, holder, signal, key))) return;
  const untilMs = runner.nowMs + retryGraceMs;
  const tombstones = listLiveTombstones(runner).map((one) =>
    one.holder === holder && one.key === key
      ? { ...one, holder: undefined, untilMs: Math.max(one.untilMs, untilMs) }
      : one,
  );
  journal.applyChange({ is: 'starts', starts: { ...journal.history.starts, tombstones } });
  // If the write fails, the run's reminder repeats the check.
  await runner.flush().catch(() => {});
}
