// Finds the values that a deploy would lose: by comparing a state with the initial state, and a migration's result with
// its input. It does no I/O. In a path, `[]` stands for any element, and `*` for any key of a dictionary.

import { kindOfValue } from '../../entity-engine/persistence/state-outline.ts';

/** A place in an entity's data that the new code may not expect. @experimental */
export interface FieldIssue {
  readonly kind: 'missing-field' | 'changed-type' | 'lost-value';
  /** Such as `wallet.coins` or `items[].price`. */
  readonly path: string;
  /** Describes the value that was found, such as `NaN` or `string instead of number`. */
  readonly found: string;
  /** False if an optional field or a union type would explain it. */
  readonly isCertain: boolean;
}

type Fields = Readonly<Record<string, unknown>>;

/** Ends the walk through a value that contains itself. */
const depthMax = 64;

const asFields = (value: unknown): Fields | undefined =>
  kindOfValue(value) === 'object' ? (value as Fields) : undefined;
const join = (path: string, name: string): string => (path === '' ? name : `${path}.${name}`);

/** Returns the fields that the initial state has at any depth, and that `state` lacks or has with another type. */
export function compareWithInitial(state: unknown, initial: unknown, path = '', depth = 0): FieldIssue[] {
  const [actual, expected] = [kindOfValue(state), kindOfValue(initial)];
  if (depth > depthMax || [actual, expected].some((type) => ['null', 'undefined', 'opaque'].includes(type)))
    return [];
  if (actual !== expected)
    return [{ kind: 'changed-type', path, found: `${actual} instead of ${expected}`, isCertain: false }];
  return Object.entries(asFields(initial) ?? {}).flatMap(([name, part]): FieldIssue[] =>
    part === undefined || Object.hasOwn(state as Fields, name)
      ? compareWithInitial((state as Fields)[name], part, join(path, name), depth + 1)
      : [{ kind: 'missing-field', path: join(path, name), found: 'nothing', isCertain: depth === 0 }],
  );
}

/** The values at one path in a migration's input, in its result and in the initial state. */
interface Place {
  /** Holds the value, unless the input doesn't have the place. */
  readonly before: readonly [unknown?];
  readonly after: unknown;
  readonly initial?: unknown;
  readonly path: string;
}

/** Returns the places at which a migration has put `undefined`, `NaN` or an invalid date that its input didn't have. */
export function findLostValues(data: Omit<Place, 'before'> & { readonly before: unknown }): FieldIssue[] {
  const issues = new Map<string, FieldIssue>();
  const visit = (place: Place, depth: number): void => {
    const { before, after, initial, path } = place;
    const found = describeLoss(after);
    if (found === undefined && depth < depthMax)
      for (const part of partsOf(place, depth)) visit(part, depth + 1);
    if (found === undefined || (before.length > 0 && describeLoss(before[0]) === found)) return;
    if (after !== undefined && describeLoss(initial) === found) return;
    const isCertain = after !== undefined || (initial !== undefined && initial !== null);
    issues.set(path, { kind: 'lost-value', path, found, isCertain });
  };
  visit({ ...data, before: [data.before] }, 0);
  return [...issues.values()];
}

function describeLoss(value: unknown): string | undefined {
  if (value === undefined || Number.isNaN(value)) return String(value);
  return kindOfValue(value) === 'date' && Number.isNaN(Number(value)) ? 'an invalid date' : undefined;
}

function entriesOf(value: unknown): ReadonlyMap<unknown, unknown> {
  const type = kindOfValue(value);
  if (type === 'object') return new Map(Object.entries(value as Fields));
  return new Map(['array', 'map', 'set'].includes(type) ? (value as Map<unknown, unknown>).entries() : []);
}

function* partsOf({ before, after, initial, path }: Place, depth: number): Iterable<Place> {
  if (typeof after !== 'object') return;
  const [earlier, declared] = [entriesOf(before[0]), asFields(initial)];
  const isObject = kindOfValue(after) === 'object';
  for (const [key, part] of entriesOf(after)) {
    const name = isObject ? (key as string) : undefined;
    const isDeclared = name !== undefined && declared !== undefined && Object.hasOwn(declared, name);
    const isDictionaryKey = declared !== undefined && !isDeclared && depth > 0;
    yield {
      before: earlier.has(key) ? [earlier.get(key)] : [],
      after: part,
      initial: isDeclared ? declared[name] : undefined,
      path: name === undefined ? `${path}[]` : join(path, isDictionaryKey ? '*' : name),
    };
  }
}
