// Computes and validates the values that an entity's state has in a total. This module is pure.

import { shown } from '@actor/core/plugin';
import type { AnyTotal, TotalOptions, Values } from './total.ts';

/** An entity's values. `group` is empty if the entity has none. */
export interface Measurement {
  readonly group: string;
  readonly current: Values;
  readonly readings: Values;
}

/** @throws the error of one of the total's functions, or a RangeError for an invalid result. */
export function measure({ name, options }: AnyTotal, state: unknown): Measurement {
  const group: unknown = options.by(state) ?? '';
  if (typeof group !== 'string' || !/^\P{Surrogate}{0,256}$/u.test(group))
    throw new RangeError(`${name}.by must return up to 256 Unicode characters, not ${shown(group)}.`);
  function valuesOf(functions: TotalOptions['current'] = {}): Values {
    const values: Record<string, number> = {};
    for (const [field, compute] of Object.entries(functions)) {
      const result = compute(state);
      const value = typeof result === 'boolean' ? Number(result) : result;
      if (Number.isSafeInteger(value)) values[field] = value;
      // An entity without a group may not have its values yet.
      else if (group !== '')
        throw new RangeError(
          `${name}.${field} must be an integer, not ${shown(value)}. Round it, or use a smaller unit.`,
        );
    }
    return values;
  }
  return {
    group,
    current: group === '' ? {} : valuesOf(options.current),
    readings: valuesOf(options.cumulative),
  };
}

export const hasAmounts = (amounts: Values = {}): boolean => Object.values(amounts).some(Boolean);

export const isReset = ({ options }: AnyTotal, before: number, after: number): boolean =>
  options.resetOn === 'decrease' ? after < before : after === 0;
