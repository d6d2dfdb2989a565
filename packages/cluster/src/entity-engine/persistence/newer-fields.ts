// Preserves the fields that a newer application version has added with an `additive` step, when an older version
// saves a state without them.
//
// The older version can't tell those fields from its own optional ones, so it never puts a field back. It stores
// the dropped fields beside the state. The newer version then restores only those that its migration step adds.
//
// A field is identified by its path through plain objects. Elements of arrays, maps and sets have no such path.

import { type TaggedJson, toTaggedJson } from '@actor/core/plugin';

export interface NewerField {
  readonly path: readonly string[];
  readonly value: unknown;
  /** True if the stored state lacks the field. */
  readonly isDropped: boolean;
}

/** The fields of a stored state that may belong to a newer application version. */
export interface NewerFields {
  /** The newest state version that has written the state. */
  readonly version: number;
  readonly fields: readonly NewerField[];
}

/** The stored form. A field has a value only if the state lacks it. */
type StoredFields = readonly [version: number, ...fields: (readonly [path: string[], value?: unknown])[]];
type Fields = Record<string, unknown>;

/** The number of fields that are tracked for one state. Those nearest to its root come first. */
const fieldsMax = 1_000;

/** Lists the fields of a newer version's state that the initial state of this version lacks. */
export function findUnknownFields(state: unknown, initial: unknown): NewerField[] {
  const fields: NewerField[] = [];
  const objects = isRecord(state) ? [{ path: [] as string[], object: state }] : [];
  // An array's iterator also visits the elements that are added during the loop.
  for (const parent of objects)
    for (const [name, value] of Object.entries(parent.object)) {
      const path = [...parent.path, name];
      if (!hasField(initial, path) && fields.push({ path, value, isDropped: false }) === fieldsMax)
        return fields;
      if (isRecord(value)) objects.push({ path, object: value });
    }
  return fields;
}

/** Returns the fields to store with a new state, or undefined if there are none. It doesn't change the state. */
export function trackFields({ version, fields }: NewerFields, state: unknown): NewerFields | undefined {
  const tracked = fields.flatMap((field) => {
    // A field goes with its object. If this version sets a dropped field again, the field is its own.
    if (parentOf(state, field.path) === undefined) return [];
    if (hasField(state, field.path)) return field.isDropped ? [] : field;
    return { ...field, isDropped: true };
  });
  return tracked.length === 0 ? undefined : { version, fields: tracked };
}

/** Replaces the defaults that a migration step has added to `before` with the dropped values. It mutates `after`. */
export function restoreFields({ fields }: NewerFields, before: unknown, after: unknown): void {
  for (const { path, value, isDropped } of fields) {
    if (!isDropped || parentOf(before, path) === undefined || hasField(before, path)) continue;
    if (hasField(after, path)) (parentOf(after, path) as Fields)[path.at(-1) as string] = value;
  }
}

/** @throws if tagged JSON can't represent a dropped value. */
export const encodeNewerFields = ({ version, fields }: NewerFields): string =>
  toTaggedJson([
    version,
    ...fields.map(({ path, value, isDropped }) => (isDropped ? [path, value] : [path])),
  ]);

/** @param state - the stored state, which holds the values of the fields that were not dropped */
export function decodeNewerFields(json: TaggedJson, text: string, state: unknown): NewerFields {
  const [version, ...stored] = json.decode(Buffer.from(text)) as StoredFields;
  const fields = stored.map(([path, ...dropped]) => ({
    path,
    value: dropped.length > 0 ? dropped[0] : parentOf(state, path)?.[path.at(-1) as string],
    isDropped: dropped.length > 0,
  }));
  return { version, fields };
}

/** Returns the object that would hold the field, or undefined if there is none. */
function parentOf(root: unknown, path: readonly string[]): Fields | undefined {
  let value = root;
  for (const name of path.slice(0, -1))
    value = isRecord(value) && Object.hasOwn(value, name) ? value[name] : undefined;
  return isRecord(value) ? value : undefined;
}

const hasField = (root: unknown, path: readonly string[]): boolean =>
  Object.hasOwn(parentOf(root, path) ?? {}, path.at(-1) as string);

/** Returns true for an object that is stored as its fields, unlike an array, a map or a date. */
export const isRecord = (value: unknown): value is Fields =>
  Object.prototype.toString.call(value) === '[object Object]';
