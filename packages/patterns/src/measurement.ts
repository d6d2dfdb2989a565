// Computes and validates the values that an entity's state has in a total. This module is pure.

import { shown } from '@actor/core/plugin';
import type { AnyTotal, Sums, TotalOptions, Values } from './total.ts';

/** An entity's values. `group` is empty if the entity has none. */
export type Measurement = Sums & { readonly group: string };

export function measure({ options }: AnyTotal, state: unknown): Measurement {
  const toNumber = (value: number | boolean) => (typeof value === 'boolean' ? Number(value) : value);
  const valuesOf = (functions: TotalOptions['current'] = {}): Values =>
    Object.fromEntries(Object.entries(functions).map(([name, compute]) => [name, toNumber(compute(state))]));
  const group = options.by(state) ?? '';
  const current = group === '' ? {} : valuesOf(options.current);
  return { group, current, cumulative: valuesOf(options.cumulative) };
}

/** Returns the cumulative values from which a change counts. They are the earlier ones, or zero after a reset. */
export function baselineOf({ options }: AnyTotal, before: Values, after: Values): Values {
  // A handler that repairs an invalid value doesn't reset it.
  const isReset = (from: number, to = from) =>
    Number.isSafeInteger(from) && (options.resetOn === 'decrease' ? to < from : to === 0);
  return Object.fromEntries(
    Object.entries(before).map(([name, from]) => [name, isReset(from, after[name]) ? 0 : from]),
  );
}

export const hasReset = (total: AnyTotal, before: Values, after: Values): boolean =>
  Object.entries(baselineOf(total, before, after)).some(([name, from]) => from === 0 && before[name] !== 0);

export function requireValid({ name }: AnyTotal, { group, current, cumulative }: Measurement): void {
  if (typeof group !== 'string' || !/^\P{Surrogate}{0,256}$/u.test(group))
    throw new RangeError(`${name}.by must return up to 256 Unicode characters, not ${shown(group)}.`);
  for (const [field, value] of [current, cumulative].flatMap((values) => Object.entries(values)))
    if (!Number.isSafeInteger(value))
      throw new RangeError(
        `${name}.${field} must be an integer, not ${shown(value)}. Round it, or use a smaller unit.`,
      );
}

export const isAllZero = (values: Values): boolean => Object.values(values).every((value) => value === 0);
