// Finds the values that a deploy would lose: by comparing a state with the initial state, and the result of a migration
// or of the run with its input. It does no I/O.

import { kindOfValue } from '@actor/core/internal';
import { asFields, depthMax, forEachLeaf, joinPath, type ValuePair } from './value-pairs.ts';

/** A place in an entity's data that the new code may not expect. */
export interface FieldIssue {
  readonly kind: 'missing-field' | 'changed-type' | 'lost-value';
  /** Such as `wallet.coins` or `items[].price`. */
  readonly path: string;
  /** Describes the value that was found, such as `NaN` or `string instead of number`. */
  readonly found: string;
  /** True for a top-level field. For a lost value, true unless it is an `undefined` that the initial state doesn't rule out. */
  readonly isCertain: boolean;
}

/** Returns the fields that the initial state has at any depth, and that `state` lacks or has with another type. */
export function compareWithInitial(state: unknown, initial: unknown, path = '', depth = 0): FieldIssue[] {
  const [actual, expected] = [kindOfValue(state), kindOfValue(initial)];
  if (depth > depthMax || [actual, expected].some((type) => ['null', 'undefined', 'opaque'].includes(type)))
    return [];
  if (actual !== expected)
    return [{ kind: 'changed-type', path, found: `${actual} instead of ${expected}`, isCertain: depth <= 1 }];
  const fields = asFields(state) ?? {};
  return Object.entries(asFields(initial) ?? {}).flatMap(([name, part]): FieldIssue[] =>
    part === undefined || Object.hasOwn(fields, name)
      ? compareWithInitial(fields[name], part, joinPath(path, name), depth + 1)
      : [{ kind: 'missing-field', path: joinPath(path, name), found: 'nothing', isCertain: depth === 0 }],
  );
}

/** Returns the paths with an `undefined`, `NaN` or invalid date that neither the earlier data nor the initial state has. */
export function findLostValues(pair: ValuePair): FieldIssue[] {
  const issues = new Map<string, FieldIssue>();
  const earlier = new Set<string>();
  forEachLeaf(pair, ({ path, before, after, initial }) => {
    const [had, found, declared] = [before, after, initial].map((slot) => slot.map(describeLoss)[0]);
    if (had !== undefined) earlier.add(`${had} ${path}`);
    if (found === undefined || found === declared) return;
    const isCertain = after[0] !== undefined || (initial[0] ?? null) !== null;
    issues.set(`${found} ${path}`, { kind: 'lost-value', path, found, isCertain });
  });
  return [...issues].flatMap(([key, issue]) => (earlier.has(key) ? [] : issue));
}

function describeLoss(value: unknown): string | undefined {
  if (value === undefined || Number.isNaN(value)) return String(value);
  return kindOfValue(value) === 'date' && Number.isNaN(Number(value)) ? 'an invalid date' : undefined;
}
