// Finds cron times that a daylight saving change skips. Where clocks go forward across midnight, as in
// Greenland, the last hour of that day doesn't exist, and a day-by-day search would miss a time in it.

/* oxlint-disable no-restricted-globals -- dates are values here, and no clock is read */

import { Cron } from 'croner';

const dayMs = 86_400_000;
const minuteMs = 60_000;

export class SkippedHours {
  /**
   * The cron expression evaluated in UTC. UTC skips no hours, so this finds every local time that matches the
   * expression.
   */
  readonly #utcCron: Cron;
  readonly #offsetFormat: Intl.DateTimeFormat;

  constructor(cron: string, timezone: string) {
    this.#utcCron = new Cron(cron, { timezone: 'UTC', paused: true });
    this.#offsetFormat = new Intl.DateTimeFormat('en', { timeZone: timezone, timeZoneName: 'longOffset' });
  }

  /**
   * Returns the moment at which clocks go forward if that change skips the next occurrence after `afterMs`.
   * Returns undefined if the occurrence is not skipped.
   */
  findGapEndMs(afterMs: number): number | undefined {
    const next = this.#utcCron.nextRun(new Date(afterMs + this.#utcOffsetMs(afterMs)))?.getTime();
    if (next === undefined) return undefined;
    const [before, since] = [this.#utcOffsetMs(next - 2 * dayMs), this.#utcOffsetMs(next + 2 * dayMs)];
    let [fromMs, toMs] = [next - since, next - before];
    if (since <= before || this.#utcOffsetMs(fromMs) !== before || this.#utcOffsetMs(toMs) !== since)
      return undefined;
    // Find the moment of the clock change by binary search. Such changes happen on whole minutes, so the
    // search can stop at that precision.
    while (toMs - fromMs > minuteMs) {
      const middle = fromMs + Math.floor((toMs - fromMs) / 2 / minuteMs) * minuteMs;
      if (this.#utcOffsetMs(middle) === before) fromMs = middle;
      else toMs = middle;
    }
    return toMs - (toMs % minuteMs);
  }

  /** Returns the timezone's offset from UTC at the given time. */
  #utcOffsetMs(atMs: number): number {
    const name =
      this.#offsetFormat.formatToParts(atMs).find(({ type }) => type === 'timeZoneName')?.value ?? '';
    const [, sign = '+', hours = '0', minutes = '0'] = /([+-])(\d+):(\d+)/.exec(name) ?? [];
    return Number(`${sign}1`) * (Number(hours) * 60 + Number(minutes)) * minuteMs;
  }
}
