// Validation rules that many options share. A rule for a single option is defined next to its table.

import { isRecord } from '../record.ts';
import { toIssues, type OptionRule } from './option-rule.ts';

/**
 * Creates a rule from a predicate.
 * @param what - completes the phrase "must be …"
 */
/* @__NO_SIDE_EFFECTS__ */
export const that =
  (isRight: (value: unknown) => boolean, what: string): OptionRule =>
  (value, show) =>
    isRight(value) ? undefined : `must be ${what}, not ${show(value)}`;

/** Accepts any value. It is for application data, and for values that are validated where they are used. */
export const anything: OptionRule = () => undefined;

export const whole = (least: number, most: number = Infinity): OptionRule =>
  that(
    (value) => Number.isSafeInteger(value) && (value as number) >= least && (value as number) <= most,
    `a whole number ${most === Infinity ? `of at least ${least}` : `from ${least} to ${most}`}`,
  );

/** Accepts a positive integer up to `Number.MAX_VALUE`, which applications pass to mean "no limit". */
export const limit: OptionRule = that(
  (value) => Number.isInteger(value) && (value as number) >= 1,
  'a whole number of at least 1',
);

export const finite: OptionRule = that((value) => Number.isFinite(value), 'a finite number');

export const date: OptionRule = that(
  (value) => Object.prototype.toString.call(value) === '[object Date]' && Number(value) >= 0,
  'a Date since 1970',
);

/** Accepts any number except NaN, including Infinity. */
export const number: OptionRule = that(
  (value) => typeof value === 'number' && !Number.isNaN(value),
  'a number',
);

/** Accepts a non-negative number, including Infinity. */
export const amount: OptionRule = that(
  (value) => typeof value === 'number' && value >= 0,
  'a number of at least 0',
);

export const positive: OptionRule = that(
  (value) => typeof value === 'number' && value > 0 && value < Infinity,
  'a finite number above 0',
);

export const duration = (leastMs: number): OptionRule =>
  that(
    (value) => typeof value === 'number' && value >= leastMs && value < Infinity,
    `a number of at least ${leastMs} milliseconds`,
  );

/** Accepts a timeout of at least 1 ms, including Infinity. */
export const patience: OptionRule = that(
  (value) => typeof value === 'number' && value >= 1,
  'a number of at least 1 milliseconds, or Infinity',
);

export const directory: OptionRule = that(
  (value) => typeof value === 'string' && value !== '',
  'the path of a directory',
);

export const flag: OptionRule = that((value) => typeof value === 'boolean', 'true or false');

export const string: OptionRule = that((value) => typeof value === 'string', 'a string');

/**
 * Accepts a non-empty, well-formed string. Lone surrogates are rejected, because a name that contains one
 * would arrive altered on other nodes.
 */
export const text = (most: number = Infinity): OptionRule =>
  that(
    (value) =>
      typeof value === 'string' && value !== '' && value.length <= most && !/\p{Surrogate}/u.test(value),
    most === Infinity ? 'a non-empty string' : `a string of 1 to ${most} characters`,
  );

export const matching = (pattern: RegExp, what: string): OptionRule =>
  that((value) => typeof value === 'string' && pattern.test(value), what);

export function oneOf(...allowed: readonly (string | number)[]): OptionRule {
  const words = allowed.map((item) => (typeof item === 'string' ? `'${item}'` : item));
  const what = words.join(', ').replace(/, (?!.*, )/, ' or ');
  return that((value) => allowed.includes(value as string), what);
}

export const callable: OptionRule = that((value) => typeof value === 'function', 'a function');

export const object: OptionRule = that(isRecord, 'an object');

export const listOf =
  (entry: OptionRule): OptionRule =>
  (value, show) =>
    Array.isArray(value)
      ? value.flatMap((item: unknown, at) => toIssues(`[${at}]`, item, entry(item, show)))
      : `must be an array, not ${show(value)}`;

/** Accepts an object that has these methods. */
/* @__NO_SIDE_EFFECTS__ */
export const has =
  (...methods: readonly string[]): OptionRule =>
  (value, show) => {
    if (Object(value) !== value) return object(value, show);
    const missing = methods.filter((method) => typeof Reflect.get(value as object, method) !== 'function');
    return missing.length === 0 ? undefined : `lacks ${missing.join(', ')}`;
  };

/** Accepts an AbortSignal by its shape, because a polyfill is not an instance of the class. */
export const signal: OptionRule = that(
  (value) => typeof value === 'object' && value !== null && 'aborted' in value,
  'an AbortSignal',
);

export const interceptor: OptionRule = (value, show) => {
  const isInvalidHook = (hook: string): boolean =>
    !['undefined', 'function'].includes(typeof Reflect.get(value as object, hook));
  const problem = object(value, show);
  const invalidHook =
    problem === undefined ? ['send', 'handle', 'step', 'hasContext'].find(isInvalidHook) : undefined;
  return invalidHook === undefined ? problem : `has a ${invalidHook} that is not a function`;
};

export const logger: OptionRule = has('trace', 'debug', 'info', 'warn', 'error', 'child');

export const metrics: OptionRule = has('counter', 'gauge', 'histogram');

export const files: OptionRule = has(
  'open',
  'rename',
  'unlink',
  'makeDirectory',
  'list',
  'syncDirectory',
  'lock',
);

export const runtime: OptionRule = has(
  ...['monotonicMs', 'wallMs', 'after', 'microtask', 'macrotask'],
  ...['random', 'randomBytes', 'loopDelay', 'asyncContext'],
);
