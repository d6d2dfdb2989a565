// Computes the next occurrence of a cron expression, without reading a clock. A time that is skipped when
// daylight saving starts fires right after the gap. A time that is repeated when daylight saving ends fires
// once.

/* oxlint-disable no-restricted-globals -- dates are values here, and no clock is read */

import { ActorError } from '@actor/core';
import { messageOf } from '@actor/core/plugin';
import { Cron, CronPattern } from 'croner';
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
  readonly #parsedExpressions = new Map<string, readonly ParsedCron[]>();

  /**
   * Returns the first matching time after `afterMs`, or undefined if there is none.
   * @throws {@link ActorError} ACTOR_CONFIG_INVALID if the expression or the timezone is invalid.
   */
  nextOccurrenceMs(cron: string, timezone: string, afterMs: number): number | undefined {
    let earliestMs = Infinity;
    for (const parsed of this.#parse(cron, timezone)) {
      if (afterMs < parsed.fromMs || afterMs >= parsed.nextMs) {
        const nextMs = parsed.cron.nextRun(new Date(afterMs))?.getTime() ?? Infinity;
        const lostMs = parsed.skippedHours?.findGapEndMs(afterMs) ?? Infinity;
        parsed.nextMs = lostMs > afterMs ? Math.min(nextMs, lostMs) : nextMs;
        parsed.fromMs = afterMs;
      }
      earliestMs = Math.min(earliestMs, parsed.nextMs);
    }
    return earliestMs === Infinity ? undefined : earliestMs;
  }

  #parse(cron: string, timezone: string): readonly ParsedCron[] {
    const name = `${timezone} ${cron}`;
    const known = this.#parsedExpressions.get(name);
    if (known !== undefined) return known;
    requireTimezone(timezone);
    const parsed = parseCron(cron, timezone);
    if (this.#parsedExpressions.size >= cachedExpressionsMax) this.#parsedExpressions.clear();
    this.#parsedExpressions.set(name, parsed);
    return parsed;
  }
}

function parseCron(cron: string, timezone: string): readonly ParsedCron[] {
  // The cron parser would treat a string with a colon as a date.
  if (typeof cron !== 'string' || cron.includes(':'))
    throw invalidScheduleError('cron', cron, 'a cron expression has five or six fields');
  try {
    return expand(cron).map((one) => ({
      cron: new Cron(one, { timezone, paused: true, fixedTimeRule: 'no-wildcard' }),
      skippedHours: hasFixedTime(one) ? new SkippedHours(one, timezone) : undefined,
      fromMs: Infinity,
      nextMs: -Infinity,
    }));
  } catch (error) {
    throw invalidScheduleError('cron', cron, messageOf(error).replace(/^CronPattern: /, ''));
  }
}

/**
 * Returns croner's expressions that together match the same times. Croner lacks the day `30L`, which is the 30th, or the
 * last day of a shorter month.
 */
function expand(cron: string): readonly string[] {
  // The other nicknames, such as @daily, name a fixed time. Expand this one so that it isn't treated like them.
  if (/^\s*@hourly\s*$/i.test(cron)) return ['0 * * * *'];
  const fields = cron.trim().split(/\s+/);
  const dayIndex = fields.length === 5 ? 2 : 3;
  const day = /^(\d+)L$/i.exec(fields[dayIndex] ?? '')?.[1];
  if (day === undefined) return [cron];
  if (Number(day) === 31) return [fields.with(dayIndex, 'L').join(' ')];
  const plain = fields.with(dayIndex, day).join(' ');
  if (Number(day) <= 28 || new CronPattern(plain).month[1] === 0) return [plain];
  return [plain, fields.toSpliced(dayIndex, 2, 'L', 'FEB').join(' ')];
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
