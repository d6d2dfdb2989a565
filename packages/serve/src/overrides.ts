// Merges options. An option that is `undefined` counts as omitted, as it does in every other package.

import type { Overrides } from '@actor/core';
import { type OptionRule, optionRules as rules } from '@actor/core/plugin';

export const withOverrides = <T extends object>(defaults: T, overrides: Overrides<T> = {}): T => ({
  ...defaults,
  ...Object.fromEntries(Object.entries(overrides).filter(([, value]) => value !== undefined)),
});

/** The rule for options that are passed on to another package, except those that this package sets itself. */
export const optionsExcept =
  (...names: readonly string[]): OptionRule =>
  (value, show) => {
    const name = names.find((one) => Reflect.get(Object(value), one) !== undefined);
    return name === undefined ? rules.object(value, show) : `can't contain ${name}, which @actor/serve sets`;
  };
