// Checks the dates in tagged JSON that a person may have typed. `Date` would guess at other forms than ISO 8601, read
// a time without a zone in the node's zone, and take February 30 for a day in March.

/* oxlint-disable no-restricted-globals -- dates are values here, and no clock is read */

/** Matches a tagged date. After `"$object":`, it is an object of the application that only looks like one. */
const taggedDatePattern = /("\$object"\s*:\s*)?\{\s*"\$date"\s*:\s*"((?:[^"\\]|\\.)*)"\s*\}/g;
const isoDatePattern = /^((?:[+-]\d\d)?\d{4}-\d\d-(\d\d))(T[\d:.]+(Z|[+-]\d\d:?\d\d))?$/;

function isIsoDate(text: string): boolean {
  const [, date = '', day] = isoDatePattern.exec(text) ?? [];
  return new Date(date).getUTCDate() === Number(day) && !Number.isNaN(Date.parse(text));
}

/** @throws TypeError if a date is ambiguous or doesn't exist. */
export function requireIsoDates(json: string): void {
  for (const { 1: wrapper, 2: text = '', index } of json.matchAll(taggedDatePattern))
    if (wrapper === undefined && !isIsoDate(text))
      throw new TypeError(
        `the "$date" at column ${index + 1} must have the form "2026-01-31T09:00:00.000Z", with its time zone, and name a day that exists`,
      );
}
