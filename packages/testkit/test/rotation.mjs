// Spreads seeds, mutations, releases and sizes over the nights of a week. NIGHT is 0 for Sunday to 6 for Saturday. With
// NIGHT=all or without the variable, nothing is left out. This file is JavaScript, because scripts import it too.

const weekdays = /** @type {const} */ ([
  'Sunday',
  'Monday',
  'Tuesday',
  'Wednesday',
  'Thursday',
  'Friday',
  'Saturday',
]);

/**
 * Returns the value of NIGHT, and throws if it is invalid.
 * @returns {number | 'all'}
 */
export function tonight() {
  const { NIGHT = 'all' } = process.env;
  if (!/^([0-6]|all)$/.test(NIGHT))
    throw new Error(`NIGHT must be 0 (Sunday) to 6 or "all", but it is "${NIGHT}".`);
  return NIGHT === 'all' ? NIGHT : Number(NIGHT);
}

/**
 * Returns tonight's seventh of a list: at least one item, and only consecutive ones. A week covers every item, but not
 * every combination of two lists. To rotate combinations, pass one list of them.
 * @template T
 * @param {readonly T[]} items
 * @returns {T[]}
 */
export function tonightsShare(items) {
  const night = tonight();
  if (night === 'all') return [...items];
  const [start = 0, end = 0] = [night, night + 1].map((day) =>
    Math.floor((items.length * day) / weekdays.length),
  );
  return items.slice(start, Math.max(end, start + 1));
}

/**
 * Returns true if a test whose turn is on this weekday runs at its full size.
 * @param {(typeof weekdays)[number]} weekday
 */
export const isFullSizeOn = (weekday) => tonightsShare(weekdays).includes(weekday);
