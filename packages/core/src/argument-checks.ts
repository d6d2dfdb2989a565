// Validates single arguments. Option objects are validated by the tables in options/.

import { configError } from './errors.ts';

const shownValueLengthMax = 60;
const loneSurrogateText = 'contains half of a character, such as a cut emoji';
const hasLoneSurrogate = (text: string): boolean => /\p{Surrogate}/u.test(text);

/**
 * Formats an invalid value briefly for an error message. Strings are quoted, so that "5000" can be
 * distinguished from a number. The contents of objects are omitted, because they may be secret.
 */
export function shown(value: unknown): string {
  if (typeof value === 'string') {
    const start = value.length > shownValueLengthMax ? `${value.slice(0, shownValueLengthMax)}…` : value;
    return JSON.stringify(start) + (hasLoneSurrogate(value) ? `, which ${loneSurrogateText}` : '');
  }
  if (typeof value === 'function') return 'a function';
  if (Array.isArray(value)) return 'an array';
  if (typeof value === 'object' && value !== null) return 'an object';
  return typeof value === 'bigint' ? `${value}n` : String(value);
}

/**
 * Validates an integer argument.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID naming `path` if the value is not an integer in the range.
 */
export function requireWhole(path: string, value: number, least: number, most: number = Infinity): void {
  if (Number.isSafeInteger(value) && value >= least && value <= most) return;
  const range = most === Infinity ? `of at least ${least}` : `from ${least} to ${most}`;
  throw configError(`${path} must be a whole number ${range}, not ${shown(value)}.`, { path, value });
}

/**
 * Validates a name that is sent between nodes. Lone surrogates are rejected, because such a name would arrive
 * altered.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID naming
 * `path` if the value is not a well-formed string of 1 to `most` characters.
 */
export function requireText(path: string, value: unknown, most: number = 256): void {
  if (typeof value !== 'string' || value === '' || value.length > most)
    throw configError(`${path} must be a string of 1 to ${most} characters.`, { path, value });
  if (hasLoneSurrogate(value)) throw configError(`${path} ${loneSurrogateText}.`, { path, value });
}

/**
 * Validates a duration in milliseconds.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID naming
 * `path` if the value is not finite or is less than `least`.
 */
export function requireDuration(path: string, value: number, least: number): void {
  if (Number.isFinite(value) && value >= least) return;
  throw configError(`${path} must be a number of at least ${least} milliseconds, not ${shown(value)}.`, {
    path,
    value,
  });
}
