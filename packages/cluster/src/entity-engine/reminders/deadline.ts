// Validates the argument of `ctx.deleteAt` or `ctx.deleteAfter`, and converts it to a deadline. A deletion
// cannot be undone, so a value that is probably a mistake is rejected.

import { types } from 'node:util';

import type { WakeOptions } from '@actor/core/internal';
import { dateMaxMs, invalidTimeError, readTime } from './schedule-state.ts';

const dayMs = 86_400_000;
const yearMs = 365 * dayMs;
/**
 * The smallest plausible `deleteAt` timestamp, 9 September 2001. A smaller number is probably a duration or a
 * time in seconds.
 */
const plausibleTimestampMinMs = 1e12;

/**
 * Returns the deadline in milliseconds since 1970, null for never, or undefined if the options do not change it.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID naming the option.
 */
export function readDeadline(
  { deleteAt, deleteAfterMs }: WakeOptions,
  now: () => number,
): number | null | undefined {
  if (deleteAfterMs === undefined)
    return deleteAt === undefined || deleteAt === null ? deleteAt : readDeleteAt(deleteAt, now());
  if (deleteAfterMs === null) return null;
  // Zero is rejected, because callers often use it to mean "never".
  const deadlineMs = typeof deleteAfterMs === 'number' && deleteAfterMs > 0 ? now() + deleteAfterMs : NaN;
  if (deadlineMs <= dateMaxMs) return Math.ceil(deadlineMs);
  const why = 'it must be a positive, finite number of milliseconds, or null for never';
  throw invalidTimeError('deleteAfterMs', deleteAfterMs, why);
}

function readDeleteAt(deleteAt: unknown, nowMs: number): number {
  const atMs = types.isDate(deleteAt) || typeof deleteAt === 'number' ? Number(deleteAt) : NaN;
  if (!(atMs > 0))
    throw invalidTimeError(
      'deleteAt',
      deleteAt,
      'it must be a valid Date after 1970, the milliseconds since 1970, or null for never',
    );
  const isWholeYears =
    typeof deleteAt === 'number' && (atMs % yearMs === 0 || atMs % (yearMs + dayMs / 4) === 0);
  // Reject a number that looks like a duration or like seconds, but only if it is over a year in the past. A
  // simulated clock may really be near 1970.
  if (atMs < nowMs - yearMs && (atMs < plausibleTimestampMinMs || isWholeYears)) {
    const year = 1970 + Math.floor(atMs / yearMs);
    const why = `${atMs} is a time around ${year}. Give milliseconds since 1970, not seconds; for a duration, use deleteAfter()`;
    throw invalidTimeError('deleteAt', deleteAt, why);
  }
  return Math.ceil(readTime(atMs, nowMs, 'deleteAt'));
}
