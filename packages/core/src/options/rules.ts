// The rules that many options share. A rule that belongs to one option stands beside its table.

import { issuesAt, type OptionRule } from './verdict.ts';

/** @param what - ends the sentence "It must be …" */
export const that =
  (isRight: (value: unknown) => boolean, what: string): OptionRule =>
  (value, show) =>
    isRight(value) ? undefined : `must be ${what}, not ${show(value)}`;

/** For what belongs to the program, and for what is checked where it is used. */
export const anything: OptionRule = () => undefined;

export const whole = (least: number, most: number = Infinity): OptionRule =>
  that(
    (value) => Number.isSafeInteger(value) && (value as number) >= least && (value as number) <= most,
    `a whole number ${most === Infinity ? `of at least ${least}` : `from ${least} to ${most}`}`,
  );

/** A limit that may be as large as `Number.MAX_VALUE`, which programs give for none. */
export const limit: OptionRule = that(
  (value) => Number.isInteger(value) && (value as number) >= 1,
  'a whole number of at least 1',
);

export const finite: OptionRule = that(Number.isFinite, 'a finite number');

/** Any number, Infinity too. */
export const number: OptionRule = that(
  (value) => typeof value === 'number' && !Number.isNaN(value),
  'a number',
);

/** Infinity too. */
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

/** A duration that may have no end. */
export const patience: OptionRule = that(
  (value) => typeof value === 'number' && value >= 1,
  'a number of at least 1 milliseconds, or Infinity',
);

export const directory: OptionRule = that(
  (value) => typeof value === 'string' && value !== '',
  'the path of a directory',
);

export const flag: OptionRule = that((value) => typeof value === 'boolean', 'true or false');

export const string: OptionRule = that((value) => typeof value === 'string', 'a text');

/** For names that nodes tell each other: a name with half a character in it would arrive as another one. */
export const text = (most: number = Infinity): OptionRule =>
  that(
    (value) =>
      typeof value === 'string' && value !== '' && value.length <= most && !/\p{Surrogate}/u.test(value),
    most === Infinity ? 'a text that is not empty' : `a text of 1 to ${most} characters`,
  );

export const matching = (pattern: RegExp, what: string): OptionRule =>
  that((value) => typeof value === 'string' && pattern.test(value), what);

export function oneOf(...allowed: readonly (string | number)[]): OptionRule {
  const words = allowed.map((one) => (typeof one === 'string' ? `'${one}'` : one));
  const what = words.join(', ').replace(/, (?!.*, )/, ' or ');
  return that((value) => allowed.includes(value as string), what);
}

export const callable: OptionRule = that((value) => typeof value === 'function', 'a function');

export const object: OptionRule = that(
  (value) => typeof value === 'object' && value !== null && !Array.isArray(value),
  'an object',
);

export const listOf =
  (entry: OptionRule): OptionRule =>
  (value, show) =>
    Array.isArray(value)
      ? value.flatMap((one: unknown, at) => issuesAt(`[${at}]`, one, entry(one, show)))
      : `must be a list, not ${show(value)}`;

/** An object with these methods. */
export const has =
  (...methods: readonly string[]): OptionRule =>
  (value, show) => {
    if (Object(value) !== value) return object(value, show);
    const missing = methods.filter((method) => typeof Reflect.get(value as object, method) !== 'function');
    return missing.length === 0 ? undefined : `lacks ${missing.join(', ')}`;
  };

/** By its shape, as a polyfill is no instance of the class. */
export const signal: OptionRule = that(
  (value) => typeof value === 'object' && value !== null && 'aborted' in value,
  'an AbortSignal',
);

export const interceptor: OptionRule = (value, show) => {
  const isWrong = (hook: string): boolean =>
    !['undefined', 'function'].includes(typeof Reflect.get(value as object, hook));
  const fault = object(value, show);
  const wrong = fault === undefined ? ['send', 'handle', 'step'].find(isWrong) : undefined;
  return wrong === undefined ? fault : `has a ${wrong} that is no function`;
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
