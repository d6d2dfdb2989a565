// Computes the next occurrence of a cron expression, without reading a clock. A time that is skipped when
// daylight saving starts fires right after the gap. A time that is repeated when daylight saving ends fires
// once.

/* oxlint-disable no-restricted-globals -- dates are values here, and no clock is read */

import { ActorError } from '@actor/core';
import { messageOf } from '@actor/core/plugin';
import { Cron } from 'croner';
import { SkippedHours } from './skipped-hours.ts';

interface ParsedCron {
  readonly cron: Cron;
  /**
   * Finds occurrences that fall into an hour which daylight saving skips. Undefined if the expression has a
   * wildcard in its time of day, because such occurrences are simply dropped.
   */
  readonly skippedHours: SkippedHours | undefined;
  /**
   * The cached result: for any time from `fromMs` up to but excluding `nextMs`, the next time is `nextMs`.
   */
  fromMs: number;
  nextMs: number;
}

const cachedExpressionsMax = 1_000;

export class Calendar {
  /**
   * A cache of parsed expressions. Many reminders share an expression, and parsing one takes about 0.25 ms.
   */
  readonly #parsedExpressions = new Map<string, ParsedCron>();

  /**
   * Returns the first matching time after `afterMs`, or undefined if there is none.
   * @throws {@link ActorError} ACTOR_CONFIG_INVALID if the expression or the timezone is invalid.
   */
  nextOccurrenceMs(cron: string, timezone: string, afterMs: number): number | undefined {
    const parsed = this.#parse(cron, timezone);
    if (afterMs < parsed.fromMs || afterMs >= parsed.nextMs) {
      const nextMs = parsed.cron.nextRun(new Date(afterMs))?.getTime() ?? Infinity;
      const lostMs = parsed.skippedHours?.findGapEndMs(afterMs) ?? Infinity;
      parsed.nextMs = lostMs > afterMs ? Math.min(nextMs, lostMs) : nextMs;
      parsed.fromMs = afterMs;
    }
    return parsed.nextMs === Infinity ? undefined : parsed.nextMs;
  }

  #parse(cron: string, timezone: string): ParsedCron {
    const name = `${timezone} ${cron}`;
    const known = this.#parsedExpressions.get(name);
    if (known !== undefined) return known;
    requireTimezone(timezone);
    // The other nicknames, such as @daily, name a fixed time. Expand this one so that it isn't treated like them.
    const expanded = /^\s*@hourly\s*$/i.test(cron) ? '0 * * * *' : cron;
    const read = parseCron(expanded, timezone);
    const skippedHours = hasFixedTime(expanded) ? new SkippedHours(expanded, timezone) : undefined;
    const parsed = { cron: read, skippedHours, fromMs: Infinity, nextMs: -Infinity };
    if (this.#parsedExpressions.size >= cachedExpressionsMax) this.#parsedExpressions.clear();
    this.#parsedExpressions.set(name, parsed);
    return parsed;
  }
}

function parseCron(cron: string, timezone: string): Cron {
  // The cron parser would treat a string with a colon as a date.
  if (typeof cron !== 'string' || cron.includes(':'))
    throw invalidScheduleError('cron', cron, 'a cron expression has five or six fields');
  try {
    return new Cron(cron, { timezone, paused: true, fixedTimeRule: 'no-wildcard' });
  } catch (error) {
    throw invalidScheduleError('cron', cron, messageOf(error).replace(/^CronPattern: /, ''));
  }
}

/**
 * Returns true if the hours, minutes and seconds of a cron expression have no wildcard. If daylight saving
 * skips such a time, the reminder fires right after the gap.
 */
const hasFixedTime = (cron: string): boolean =>
  !/[*?/]/.test(cron.trim().split(/\s+/).slice(0, -3).join(' '));

function requireTimezone(timezone: string): void {
  try {
    if (typeof timezone !== 'string' || timezone === '') throw new TypeError('the timezone is not a string');
    new Intl.DateTimeFormat('en', { timeZone: timezone });
  } catch {
    throw invalidScheduleError('timezone', timezone, 'use an IANA timezone name, such as "Europe/Berlin"');
  }
}

function invalidScheduleError(path: 'cron' | 'timezone', value: unknown, why: string): ActorError {
  const text = `${path}: "${String(value).slice(0, 80)}" is invalid: ${why}`;
  return new ActorError('ACTOR_CONFIG_INVALID', text, { details: { path, value } });
}
