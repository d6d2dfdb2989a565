// The conditions that the filters of workflow runs and of dead letters have in common. The console and the CLI
// both use this module, so a filter selects the same items in each. This module is pure.

/* oxlint-disable no-restricted-globals -- dates are values here, and no clock is read */

export interface FailureFilter {
  /** Matches items whose error contains this text, ignoring case. */
  readonly error?: string | undefined;
  /** Matches items from this time on. */
  readonly sinceMs?: number | undefined;
  /** Matches items before this time, which is excluded. */
  readonly beforeMs?: number | undefined;
}

/** The bounds of a filter as the user gave them, on the command line or in a URL. */
export interface TimeRangeInput {
  readonly since?: string | undefined;
  readonly before?: string | undefined;
}

export const matchesError = ({ error }: FailureFilter, text: unknown): boolean =>
  error === undefined || (typeof text === 'string' && text.toLowerCase().includes(error.toLowerCase()));

export const matchesTime = (
  { sinceMs = -Infinity, beforeMs = Infinity }: FailureFilter,
  atMs: number,
): boolean => atMs >= sinceMs && atMs < beforeMs;

/** Parses the bounds of a filter. Returns an error message if one is invalid, or if no time is between them. */
export function parseTimeRange(
  input: TimeRangeInput,
  nowMs: number,
): Pick<FailureFilter, 'sinceMs' | 'beforeMs'> | string {
  const [sinceMs, beforeMs] = [input.since, input.before].map((text) =>
    text === undefined ? undefined : parseTime(text, nowMs),
  );
  const invalid = Number.isNaN(sinceMs) ? 'since' : Number.isNaN(beforeMs) ? 'before' : undefined;
  if (invalid !== undefined)
    return `"${invalid}" must be a time such as 2026-01-31T09:00 or an age such as 90m, not "${input[invalid]}".`;
  if ((sinceMs ?? -Infinity) >= (beforeMs ?? Infinity)) return '"since" must be earlier than "before".';
  return { sinceMs, beforeMs };
}

const msByUnit: Readonly<Record<string, number>> = { s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 };

/** Parses an age or an ISO time. Returns NaN for any other text. */
function parseTime(text: string, nowMs: number): number {
  const [, amount, unit = ''] = /^(\d{1,6})([smhd])$/.exec(text) ?? [];
  if (amount !== undefined) return nowMs - Number(amount) * (msByUnit[unit] ?? NaN);
  return parseIsoTime(text);
}

/** Parses an ISO time in the user's time zone unless it names another. Returns NaN for any other text. */
export function parseIsoTime(text: string): number {
  const [, day = '', time = 'T00:00'] = /^(\d{4}-\d\d-\d\d)(T.+)?$/.exec(text) ?? [];
  // `Date` would read February 30 as a day in March.
  const isRealDay = new Date(day).getUTCDate() === Number(day.slice(-2));
  return isRealDay ? Date.parse(`${day}${time}`) : NaN;
}

export const toIsoTime = (ms: number | undefined): string | undefined =>
  ms === undefined ? undefined : new Date(ms).toISOString();

/**
 * Describes a filter as a phrase that follows a noun, such as `at the step "pay" with "bank" in the error`.
 * Returns an empty string if the filter has no conditions.
 * @param others - The phrases for the filter's other conditions, or false for those that are not set.
 */
export const describeFailureFilter = (
  { error, sinceMs, beforeMs }: FailureFilter,
  ...others: readonly (string | false)[]
): string =>
  [
    ...others,
    error !== undefined && `with "${error}" in the error`,
    sinceMs !== undefined && `since ${toIsoTime(sinceMs)}`,
    beforeMs !== undefined && `before ${toIsoTime(beforeMs)}`,
  ]
    .filter(Boolean)
    .join(' ');
