// Pure functions that compute a reminder's schedule state: when it is due, and what follows after it was
// handled or has failed. The caller passes in the current time.
//
// An occurrence stays current until it is handled or discarded. The later ones wait behind it, and take no space,
// because the cron expression yields them.

import { ActorError, type ReminderTime } from '@actor/core';
import { backoffMs, messageOf, optionRules as rules, OptionTable } from '@actor/core/plugin';
import type { Calendar } from './calendar.ts';

/** The schedule state of a reminder. It is stored in the field `course`. */
export interface ScheduleState {
  /** The due time of the current occurrence. */
  readonly dueMs: number;
  /**
   * The original due time, if `dueMs` was corrected after the clock was set back. It keeps the deduplication
   * key stable, so a one-time reminder is handled once.
   */
  readonly knownMs?: number | undefined;
  /** The time at which a reminder with a relative delay was set. */
  readonly setMs?: number | undefined;
  /** The due time of the previous occurrence. */
  readonly lastMs?: number | undefined;
  /** The earliest time of the next retry, after a failure. */
  readonly againMs?: number | undefined;
  /** The time for which the retry was planned, if `againMs` is that of an extra attempt. */
  readonly plannedMs?: number | undefined;
  /** The number of failed attempts for the current occurrence. */
  readonly failures?: number | undefined;
  /** The error message of the last failed attempt. */
  readonly failure?: string | undefined;
  /** True if the occurrence is listed as failed, whatever the number of attempts. */
  readonly isFailed?: boolean | undefined;
  /** True if the occurrence is over, and an extra attempt only computes the next one, which a node has failed to do. */
  readonly isOver?: boolean | undefined;
  /** 0 if the handler has failed for this occurrence, or else its position among those that such a one has held up. */
  readonly heldUp?: number | undefined;
  /**
   * Set when only a deploy, a move or an operator causes another attempt: `failed` for a failing handler, `unknown` if
   * the actor has no such message.
   */
  readonly end?: 'failed' | 'unknown' | undefined;
  /**
   * The schedule state from before it was adjusted for a clock that was set back. It is restored if the clock
   * later jumps forward again, which shows that the original time was right.
   */
  readonly before?: ScheduleState | undefined;
}

/** The schedule of a recurring reminder. Both fields are undefined for a one-time reminder. */
export interface Recurrence {
  readonly cron?: string | undefined;
  readonly timezone?: string | undefined;
}

/** The attempts of a one-time reminder. With a backoff that doubles from five seconds, they span 43 minutes. */
const reminderAttemptsMax = 10;
/** An occurrence is listed as failed after this many attempts, which span 75 seconds. */
const unlistedAttemptsMax = 5;
const retryBackoff = { minMs: 5_000, maxMs: 3_600_000 };
/** How many of the occurrences that a failure has held up are delivered. The last of them stands for all the rest. */
export const heldUpOccurrencesMax = 100;
/**
 * The limit for a backward clock jump that a recurring reminder waits out. If the clock is set back to
 * shortly before the reminder's last occurrence, the reminder waits for its next occurrence as usual. If the
 * clock is set back further than this limit, the schedule restarts from the new time, and may repeat an
 * occurrence. The limit is lowered to half of the reminder's interval if that is shorter.
 */
const clockSetBackMaxMs = 86_400_000;
/** The largest time that a `Date` can represent. */
export const dateMaxMs = 8.64e15;
/** The largest clock difference that does not count as a clock change. */
export const clockToleranceMs = 1_000;
/**
 * One year after the Unix epoch. A smaller timestamp was probably given in seconds, unless the clock itself
 * is that early.
 */
const plausibleTimestampMinMs = 31_536_000_000;

/**
 * The allowed options of a reminder's time. `initialSchedule` validates their values, because that needs the
 * clock and the calendar.
 */
const timeOptions = new OptionTable<ReminderTime, 'afterMs' | 'at' | 'cron' | 'timezone'>(
  {
    afterMs: { rule: rules.anything },
    at: { rule: rules.anything },
    cron: { rule: rules.string },
    timezone: { rule: rules.string },
  },
  { called: 'time', others: 'any' },
);

/**
 * Returns the schedule state of a new reminder.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID naming the invalid option.
 */
export function initialSchedule(time: ReminderTime, nowMs: number, calendar: Calendar): ScheduleState {
  timeOptions.check(time);
  const { afterMs, at, cron } = (time as ReminderTime | undefined) ?? { at: undefined };
  const given = Object.entries({ afterMs, at, cron }).filter(([, value]) => value !== undefined);
  if (given.length !== 1) throw invalidTimeError('time', time, 'pass exactly one of afterMs, at and cron');
  if (cron !== undefined) {
    const dueMs = nextCronTime(time, nowMs, calendar);
    if (dueMs === undefined)
      throw invalidTimeError('cron', cron, 'the expression never matches a future time');
    return { dueMs };
  }
  if (afterMs === undefined) return { dueMs: Math.ceil(readTime(at, nowMs, 'at')) };
  const isTime = typeof afterMs === 'number' && afterMs >= 0 && nowMs + afterMs <= dateMaxMs;
  if (!isTime)
    throw invalidTimeError(
      'afterMs',
      afterMs,
      'it must be a non-negative number of milliseconds within the range of a Date',
    );
  return { dueMs: Math.ceil(nowMs + afterMs), setMs: nowMs };
}

/**
 * Converts a `Date` or timestamp to milliseconds.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID naming the path.
 */
export function readTime(at: unknown, nowMs: number, path: string): number {
  const atMs = at === null ? NaN : Number(at);
  if (!(Math.abs(atMs) <= dateMaxMs))
    throw invalidTimeError(
      path,
      at,
      'it must be a valid Date, or milliseconds since 1970 within the range of a Date',
    );
  if (atMs > 0 && atMs < plausibleTimestampMinMs && nowMs >= plausibleTimestampMinMs)
    throw invalidTimeError(path, at, 'it is a time in 1970; pass milliseconds, not seconds');
  return atMs;
}

/** Returns when the reminder is to be sent, or undefined if no attempt is planned. */
export function nextSendMs({ dueMs, againMs, end }: ScheduleState): number | undefined {
  return end === undefined ? (againMs ?? dueMs) : undefined;
}

/** Returns true if the current occurrence is counted and listed as failed. */
export const hasFailed = ({ end, isFailed, failures = 0 }: ScheduleState): boolean =>
  end !== undefined || isFailed === true || failures >= unlistedAttemptsMax;

/**
 * Returns the schedule state after a successful delivery, or undefined if the reminder doesn't recur. Missed
 * occurrences are skipped, unless a failure has held them up. If this node can't parse the cron expression or timezone,
 * which another node may have accepted, the reminder is marked as failed.
 */
export function scheduleAfterSuccess(
  course: ScheduleState,
  recurrence: Recurrence,
  nowMs: number,
  calendar: Calendar,
): ScheduleState | undefined {
  if (recurrence.cron === undefined) return undefined;
  const { dueMs, heldUp = 0 } = course;
  const catchesUp = (course.heldUp !== undefined || hasFailed(course)) && heldUp < heldUpOccurrencesMax;
  try {
    const nextMs = nextOccurrence(dueMs, recurrence, catchesUp ? Math.min(dueMs, nowMs) : nowMs, calendar);
    if (nextMs === undefined) return undefined;
    return { dueMs: nextMs, lastMs: dueMs, ...(nextMs <= nowMs && { heldUp: heldUp + 1 }) };
  } catch (error) {
    return { dueMs, failure: messageOf(error), end: 'failed' };
  }
}

/**
 * Returns the schedule state after a failed attempt. The reminder is retried with exponential backoff. A
 * recurring reminder has no last attempt, and is also retried at each of its scheduled times.
 * @param isOfStore - true if the store has rejected the handler's write. Such a failure never uses up the last attempt.
 */
export function scheduleAfterFailure(
  course: ScheduleState,
  recurrence: Recurrence,
  nowMs: number,
  calendar: Calendar,
  failure: string,
  isOfStore = false,
): ScheduleState {
  const { plannedMs = nowMs, ...planned } = course;
  if (plannedMs > nowMs) {
    // An extra attempt has failed, so return to the planned retry. Limit its delay, in case a node with a wrong clock
    // has planned it.
    const latestMs = Math.ceil(nowMs + backoffMs(retryBackoff, course.failures ?? 1));
    return { ...planned, failure, againMs: Math.min(plannedMs, latestMs) };
  }
  const failures = Math.min((course.failures ?? 0) + 1, isOfStore ? reminderAttemptsMax - 1 : Infinity);
  const againMs = Math.ceil(nowMs + backoffMs(retryBackoff, failures));
  const { before: _before, end: _end, againMs: _againMs, ...rest } = planned;
  const failed = { ...rest, failures, failure };
  if (recurrence.cron === undefined)
    return failures >= reminderAttemptsMax ? { ...failed, end: 'failed' } : { ...failed, againMs };
  const next = scheduleAfterSuccess({ dueMs: course.dueMs }, recurrence, nowMs, calendar);
  const scheduledMs = (next && nextSendMs(next)) ?? Infinity;
  return { ...(!isOfStore && { heldUp: 0 }), ...failed, againMs: Math.min(againMs, scheduledMs) };
}

/**
 * Returns the schedule state with an extra attempt that is due now, or undefined if the reminder has neither ended nor is
 * in a backoff. In a backoff, that attempt changes neither the count nor the time of the next retry, so restarts don't
 * shift the end of the retries.
 */
export function scheduleExtraAttempt(
  { end, ...course }: ScheduleState,
  nowMs: number,
): ScheduleState | undefined {
  const { dueMs, againMs = nowMs, plannedMs = againMs } = course;
  if (end !== undefined) {
    // Only `scheduleAfterSuccess` ends a reminder as `failed` without an attempt.
    const isOver = end === 'failed' && course.failures === undefined;
    return {
      ...course,
      againMs: Math.max(dueMs, Math.floor(nowMs)),
      isFailed: true,
      ...(isOver && { isOver }),
    };
  }
  return againMs > nowMs && dueMs <= nowMs ? { ...course, againMs: Math.floor(nowMs), plannedMs } : undefined;
}

/**
 * Returns the schedule state corrected for a clock change, or undefined if it needs no correction. After a
 * backward jump, a reminder that would wait too long is moved earlier. If the clock then jumps forward again,
 * the correction is undone.
 * @param jumpMs - how far forward the clock jumped. Undefined if that is unknown, for example because another
 * process computed the state. An earlier correction is then undone whenever the original time may be right,
 * because firing late is safer than firing early.
 */
export function correctScheduleForClockJump(
  course: ScheduleState,
  recurrence: Recurrence,
  nowMs: number,
  calendar: Calendar,
  jumpMs?: number,
): ScheduleState | undefined {
  const { before } = course;
  const isWrongAt = (atMs: number): boolean =>
    before !== undefined && moveScheduleEarlier(before, recurrence, atMs, calendar) !== undefined;
  const mayBeForward = jumpMs === undefined || (jumpMs > 0 && isWrongAt(nowMs - jumpMs));
  if (before !== undefined && mayBeForward && !isWrongAt(nowMs)) return before;
  const correction = moveScheduleEarlier(course, recurrence, nowMs, calendar);
  return correction && { ...correction, before: before ?? course };
}

/**
 * Corrects a reminder whose times are too far in the future because the clock was ahead when they were
 * computed. Returns the corrected schedule state, or undefined if no correction is needed.
 */
function moveScheduleEarlier(
  course: ScheduleState,
  recurrence: Recurrence,
  nowMs: number,
  calendar: Calendar,
): ScheduleState | undefined {
  const { dueMs, setMs = nowMs, againMs = nowMs, failures = 1, lastMs: before = -Infinity } = course;
  if (againMs - nowMs > backoffMs(retryBackoff, failures) + clockToleranceMs) {
    // The retry is scheduled further ahead than the backoff allows, so the clock must have been set back. If
    // the reminder was set with `afterMs`, retry it now, because that delay has already passed. If it was set
    // with `at`, wait until the clock reaches that time again.
    if (course.setMs !== undefined) return { ...course, setMs: nowMs, againMs: nowMs };
    const due = { ...course, againMs: undefined };
    return moveScheduleEarlier(due, recurrence, nowMs, calendar) ?? due;
  }
  if (setMs - nowMs > clockToleranceMs) {
    const { knownMs = dueMs } = course;
    return { ...course, dueMs: nowMs + dueMs - setMs, knownMs, setMs: nowMs };
  }
  if (recurrence.cron === undefined || dueMs <= nowMs) return undefined;
  try {
    const nextMs = nextOccurrence(before, recurrence, nowMs, calendar) ?? Infinity;
    return nextMs < dueMs ? { ...course, dueMs: nextMs } : undefined;
  } catch {
    return undefined;
  }
}

/**
 * Returns the due time of the occurrence that follows the one at `before`.
 *
 * If the clock was set back far, for example by a week, the reminder would not fire for that week. So the
 * schedule restarts from `nowMs` instead. It may then reach a time at which it has already fired, and the
 * entity would discard that delivery as a duplicate. To prevent that, each restart adds one millisecond to
 * the due times.
 */
function nextOccurrence(
  before: number,
  recurrence: Recurrence,
  nowMs: number,
  calendar: Calendar,
): number | undefined {
  const backwardJumps = before === -Infinity ? 0 : before % 1_000;
  const nextMs = nextCronTime(recurrence, Math.max(nowMs, before), calendar);
  const gapMs = Math.min(clockSetBackMaxMs, ((nextMs ?? Infinity) - before) / 2);
  if (before - nowMs <= gapMs) return nextMs && nextMs + backwardJumps;
  const againMs = nextCronTime(recurrence, nowMs, calendar);
  return againMs && againMs + ((backwardJumps + 1) % 1_000);
}

const nextCronTime = ({ cron = '', timezone = 'UTC' }: Recurrence, afterMs: number, calendar: Calendar) =>
  calendar.nextOccurrenceMs(cron, timezone, afterMs);

export function invalidTimeError(path: string, value: unknown, why: string): ActorError {
  return new ActorError('ACTOR_CONFIG_INVALID', `${path}: ${why}.`, { details: { path, value } });
}
