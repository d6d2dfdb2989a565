// Determines what a run is waiting for, and when it must be woken or deleted. A running run has a reminder
// too, so that another node resumes it after a crash even if no message arrives.

import { backoffMs } from '@actor/core/plugin';
import {
  type Change,
  childOutcomeMessageName,
  hasEnded,
  type History,
  type Summary,
  type Wait,
} from '../history/history.ts';
import type { Step } from './replay.ts';
import type { StepIdentity } from '../history/step-id.ts';

interface PendingSteps {
  /** True if a step is in flight. */
  readonly isBusy: boolean;
  /** The steps that need to run and are not in flight. */
  readonly wanted: readonly (StepIdentity & { readonly id: string })[];
  /** The pending sleeps and waits for a message or a child. */
  readonly waiting: readonly Step[];
  readonly waits: Readonly<Record<string, Wait>>;
}

/** A run that must continue within this time stays in memory and waits with a timer. */
export const inMemoryWaitMaxMs = 10_000;
/**
 * The initial delay of the reminder that resumes a running run after a crash. The delay doubles each time the
 * reminder fires, up to `crashRecoveryReminderMaxMs`.
 */
const crashRecoveryReminderMinMs = 5_000;
const crashRecoveryReminderMaxMs = 30_000;
/**
 * The maximum delay of the reminder of a run that still has to notify its parent or call `onStuck`, or that
 * is waiting for newer code to be deployed.
 */
const notifyRetryMaxMs = 3_600_000;
/** How long a run can wait for a call before its index row names that call. */
const recentCallMaxMs = 5_000;
/** A reminder that is overdue by this much may have been dropped, so it is set again. */
const reminderOverdueMs = 60_000;

/** The tolerated difference between the clocks of two nodes. */
const clockSkewMs = 1_000;

const statePrecedence = ['running', 'queued', 'waiting', 'sleeping'];

export function summarizePendingSteps(
  { isBusy, wanted, waiting, waits }: PendingSteps,
  nowMs: number,
): Summary {
  const all: Summary[] = isBusy ? [{ state: 'running' }] : [];
  for (const { id, name: step } of wanted) {
    const { error, dueMs = nowMs, limit, turn } = waits[id] ?? {};
    if (turn !== undefined) all.push({ state: 'queued', step, error, limit, turn });
    else all.push(dueMs > nowMs ? { state: 'sleeping', step, error, dueMs } : { state: 'running' });
  }
  for (const { kind, name: step, began } of waiting)
    all.push({ state: kind === 'sleep' ? 'sleeping' : 'waiting', step, dueMs: began?.dueMs });
  if (all.length <= 1) return all[0] ?? { state: 'running' };
  const queued = minBy(all, ({ turn }) => turn);
  const due = minBy(all, ({ dueMs }) => dueMs);
  const first = minBy(all, ({ state }) => statePrecedence.indexOf(state));
  const shown = [queued, due].find((one) => one?.state === first?.state) ?? first;
  return { state: 'running', ...shown, dueMs: due?.dueMs, limit: queued?.limit, turn: queued?.turn };
}

function minBy<T>(all: readonly T[], rankOf: (one: T) => string | number | undefined): T | undefined {
  let best: { readonly one: T; readonly rank: string | number } | undefined;
  for (const one of all) {
    const rank = rankOf(one);
    if (rank !== undefined && (best === undefined || rank < best.rank)) best = { one, rank };
  }
  return best?.one;
}

export const createDelayTimes = (ms: number, nowMs: number): Pick<Wait, 'dueMs' | 'setMs'> => ({
  dueMs: Math.ceil(nowMs + ms),
  setMs: nowMs,
});

/**
 * Returns history changes that make a step's retry due immediately if its backoff began at a time that is now
 * in the future. That happens when a clock was ahead and has been corrected, and the step would otherwise
 * wait far too long.
 */
export const endClockSkewedBackoffs = ({ waits }: History, nowMs: number): readonly Change[] =>
  Object.entries(waits)
    .filter(([, { setMs = nowMs }]) => setMs - nowMs > clockSkewMs)
    .map(([step, wait]) => ({ is: 'wait', step, wait: { ...wait, ...createDelayTimes(0, nowMs) } }));

/** Returns when the run must next be replayed, or Infinity. */
export const nextReplayAtMs = ({ dueMs = Infinity, recheckMs = Infinity }: Summary): number =>
  Math.min(dueMs, recheckMs);

export const isSameSummary = (a: Summary, b: Summary): boolean =>
  a.state === b.state &&
  a.step === b.step &&
  a.dueMs === b.dueMs &&
  a.recheckMs === b.recheckMs &&
  a.missedMs === b.missedMs &&
  a.turn === b.turn &&
  a.limit === b.limit &&
  a.error?.message === b.error?.message;

/**
 * Returns the time for the run's reminder, or undefined if the run needs none. An existing reminder is left
 * unchanged if it fires within an acceptable range, so that most writes don't have to update it.
 * @param isLeaving - True if this activation is stopping. The reminder must then activate the run again as
 * soon as it has work to do.
 */
export function computeWakeTimeMs(history: History, nowMs: number, isLeaving: boolean): number | undefined {
  const { summary, isUntold, wakeMs, wakes = 0 } = history;
  const { state, needsVersion, isRecentCall } = summary;
  const dueMs = nextReplayAtMs(summary);
  if (isLeaving && (state === 'running' || dueMs - nowMs <= inMemoryWaitMaxMs))
    return state === 'running' ? Math.min(wakeMs ?? nowMs, nowMs) : dueMs;
  const isAwaited = isUntold === true || needsVersion !== undefined;
  const waitingMaxMs = isRecentCall === true ? recentCallMaxMs : isAwaited ? notifyRetryMaxMs : undefined;
  const maxMs = state === 'running' ? crashRecoveryReminderMaxMs : waitingMaxMs;
  const checkMs =
    maxMs === undefined
      ? Infinity
      : nowMs + backoffMs({ minMs: crashRecoveryReminderMinMs, maxMs }, wakes + 1);
  // If the run is due soon, an in-memory timer wakes it and the reminder is only a fallback.
  const latestMs = Math.min(
    checkMs,
    dueMs - nowMs <= inMemoryWaitMaxMs ? Math.max(dueMs, nowMs) + crashRecoveryReminderMinMs : dueMs,
  );
  if (latestMs === Infinity) return undefined;
  const earliestMs = maxMs === undefined ? dueMs : nowMs - reminderOverdueMs;
  return wakeMs !== undefined && wakeMs >= earliestMs && wakeMs <= latestMs ? wakeMs : latestMs;
}

export const hasEarlyMessages = ({ summary, inbox }: History): boolean =>
  summary.state === 'new' && inbox.some(({ name }) => name !== childOutcomeMessageName);

/** How long a message is stored for a run that has not been started. */
export const earlyMessageRetentionMs = (keepMs: number): number => Math.max(keepMs, 86_400_000);

/**
 * Returns the time at which an ended run expires. For an id whose run has not been started, returns the time
 * at which its oldest buffered message expires.
 */
export function computeDeleteTimeMs(history: History, keepMs: number): number | undefined {
  const { summary, sinceMs, isUntold, inbox } = history;
  const [first] = summary.state === 'new' ? inbox : [];
  if (first !== undefined) return finiteOrUndefined(first.atMs + earlyMessageRetentionMs(keepMs));
  return hasEnded(summary) && isUntold !== true ? finiteOrUndefined(sinceMs + keepMs) : undefined;
}

const finiteOrUndefined = (ms: number): number | undefined => (ms < 1e15 ? ms : undefined);
