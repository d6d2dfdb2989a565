// Spreads the full sizes of tests over the nights of a week. NIGHT is 0 for Sunday to 6 for Saturday.
// With NIGHT=all or without the variable, nothing is left out.

const weekdays = ['Sunday', 'Monday', 'Tuesday', 'Wednesday', 'Thursday', 'Friday', 'Saturday'] as const;

function tonight(): number | 'all' {
  const { NIGHT = 'all' } = process.env;
  if (!/^([0-6]|all)$/.test(NIGHT)) throw new Error(`NIGHT must be 0 to 6 or "all", but it is "${NIGHT}".`);
  return NIGHT === 'all' ? NIGHT : Number(NIGHT);
}

/** Returns true if a test whose turn is on this weekday runs at its full size. */
export const isFullSizeOn = (weekday: (typeof weekdays)[number]): boolean =>
  ['all', weekdays.indexOf(weekday)].includes(tonight());
