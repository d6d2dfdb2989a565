// Walks two versions of an entity's data side by side. In a path, `[]` stands for any element or item, and `*` for any
// key of a dictionary.

import { kindOfValue } from '@actor/core/internal';

/** Holds the value at a path, unless the data doesn't have that path. */
type Slot = readonly [unknown?];

/** The values at one path before a change, after it, and in the initial state. */
export interface ValuePair {
  readonly path: string;
  readonly before: Slot;
  readonly after: Slot;
  readonly initial: Slot;
}

type Fields = Readonly<Record<string, unknown>>;

/** Ends the walk through a value that contains itself. */
export const depthMax = 64;

export const asFields = (value: unknown): Fields | undefined =>
  kindOfValue(value) === 'object' ? (value as Fields) : undefined;

export const joinPath = (path: string, name: string): string => (path === '' ? name : `${path}.${name}`);

/** Returns undefined unless the value is a container. */
function entriesOf([value]: Slot): ReadonlyMap<unknown, unknown> | undefined {
  const kind = kindOfValue(value);
  if (kind === 'object') return new Map(Object.entries(value as Fields));
  if (kind === 'map') return value as Map<unknown, unknown>;
  return kind === 'array' || kind === 'set' ? new Map([...(value as unknown[])].entries()) : undefined;
}

const slotOf = (entries: ReadonlyMap<unknown, unknown> | undefined, key: unknown): Slot =>
  entries?.has(key) === true ? [entries.get(key)] : [];

/** Calls `visit` for each place at which either version has a value that is not a container. */
export function forEachLeaf(pair: ValuePair, visit: (leaf: ValuePair) => void, depth = 0): void {
  const { path, before, after, initial } = pair;
  const [earlier, later] = [entriesOf(before), entriesOf(after)];
  if ((before.length > 0 && earlier === undefined) || (after.length > 0 && later === undefined)) visit(pair);
  if ((earlier ?? later) === undefined || depth >= depthMax) return;
  const isObject = asFields((later === undefined ? before : after)[0]) !== undefined;
  const declared = asFields(initial[0]) && entriesOf(initial);
  for (const key of new Set([...(later?.keys() ?? []), ...(earlier?.keys() ?? [])])) {
    const isDictionaryKey = depth > 0 && declared?.has(key) === false;
    const part = {
      path: isObject && typeof key === 'string' ? joinPath(path, isDictionaryKey ? '*' : key) : `${path}[]`,
      before: slotOf(earlier, key),
      after: slotOf(later, key),
      initial: slotOf(declared, key),
    };
    forEachLeaf(part, visit, depth + 1);
  }
}
