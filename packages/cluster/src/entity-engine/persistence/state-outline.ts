// The outline of an entity type's initial state: the names of its fields and the kinds of their values, at any depth.
// It holds no values, so times and random numbers don't affect it. Type records store outlines as JSON.

import { kindOfValue } from '@actor/core/internal';

export interface Outline {
  /** Such as `number`, `null`, `date`, `object` or `array`. `any` matches every outline. */
  readonly kind: string;
  /** The fields of an object, sorted by name. Absent for a dictionary. */
  readonly fields?: readonly (readonly [name: string, outline: Outline])[] | undefined;
  /** What the elements of an array or a set, or the values of a map, have in common. */
  readonly element?: Outline | undefined;
}

/** A place at which two outlines differ. `[]` in a path stands for the elements of a container. */
export interface OutlineChange {
  readonly path: readonly string[];
  /** The kinds, each undefined if that outline lacks the field. */
  readonly before: string | undefined;
  readonly after: string | undefined;
}

type Fields = Readonly<Record<string, unknown>>;

export const anyOutline: Outline = { kind: 'any' };
const depthMax = 8;
/** An object with more keys is a dictionary. */
const fieldsMax = 256;
const changesShownMax = 10;

/** Returns what the values have in common. A key that starts with a digit, such as a date, is data and not a field. */
export function outlineOf(values: readonly unknown[], depth = 0): Outline {
  const [kind, otherKind] = new Set(values.map(kindOfValue));
  // No state holds a function, so one can only be the placeholder of state-sample.ts.
  if (kind === undefined || kind === 'function' || otherKind !== undefined || depth > depthMax)
    return anyOutline;
  if (['array', 'set', 'map'].includes(kind)) {
    const elements = values.flatMap((container) => Array.from((container as Set<unknown>).values()));
    return { kind, element: outlineOf(elements, depth + 1) };
  }
  if (kind !== 'object') return { kind };
  const objects = values as readonly Fields[];
  const names = Object.keys(objects[0] ?? {}).filter(
    (name) => !/^\d/.test(name) && objects.every((object) => Object.hasOwn(object, name)),
  );
  if (names.length > fieldsMax) return { kind };
  const valuesOf = (name: string): unknown[] => objects.map((object) => object[name]);
  return { kind, fields: names.toSorted().map((name) => [name, outlineOf(valuesOf(name), depth + 1)]) };
}

export function findChanges(
  before: Outline | undefined,
  after: Outline | undefined,
  path: readonly string[] = [],
): OutlineChange[] {
  if (before !== undefined && after !== undefined) {
    if (before.kind === 'any' || after.kind === 'any') return [];
    if (before.kind === after.kind) return findChangesInside(before, after, path);
  }
  return [{ path, before: before?.kind, after: after?.kind }];
}

function findChangesInside(before: Outline, after: Outline, path: readonly string[]): OutlineChange[] {
  if (before.element !== undefined) return findChanges(before.element, after.element, [...path, '[]']);
  if (before.fields === undefined || after.fields === undefined) return [];
  const [earlier, later] = [new Map(before.fields), new Map(after.fields)];
  return [...new Set([...earlier.keys(), ...later.keys()])].flatMap((name) =>
    findChanges(earlier.get(name), later.get(name), [...path, name]),
  );
}

export function describeChanges(changes: readonly OutlineChange[]): string {
  const texts = changes.slice(0, changesShownMax).map(({ path, before, after }) => {
    const place = path.length === 0 ? 'the state' : `"${path.join('.').replaceAll('.[]', '[]')}"`;
    if (before === undefined) return `${place} is new`;
    return after === undefined ? `${place} is gone` : `${place} has changed from ${before} to ${after}`;
  });
  if (changes.length > changesShownMax) texts.push(`${changes.length - changesShownMax} more`);
  return texts.join(', ');
}

/** Returns the code of a `migrate` step for the changes, with placeholders for the old type and each new value. */
export function draftMigration(version: number, changes: readonly OutlineChange[]): string {
  const isAdditive = changes.every(({ before }) => before === undefined);
  return `${version}: { ${isAdditive ? 'additive: true, ' : ''}state: (old: <its old type>) => (${draftValue('old', changes, 0)}) }`;
}

function draftValue(old: string, changes: readonly OutlineChange[], depth: number): string {
  const [first] = changes;
  if (first?.path.length === depth) return first.after === 'undefined' ? 'undefined' : `<${first.after}>`;
  if (first?.path[depth] === '[]') return `<${old} with new elements>`;
  const set = changes.filter(({ after }) => after !== undefined);
  const fields = [...new Set(set.map(({ path }) => path[depth] ?? ''))].map((name) => {
    const key = /^[\w$]+$/.test(name) ? name : JSON.stringify(name);
    const inside = set.filter(({ path }) => path[depth] === name);
    return `${key}: ${draftValue(key === name ? `${old}.${key}` : `${old}[${key}]`, inside, depth + 1)}`;
  });
  return `{ ${[`...${old}`, ...fields].join(', ')} }`;
}
