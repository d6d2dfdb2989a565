// The shapes (lists of keys) that one direction of a session sends once and then refers to by number.

import { type ObjectKeys, sharedShapesMax } from './msgpack-format.ts';

/**
 * The number of payloads that must use a key list before it gets a session-wide id. This excludes objects
 * that serve as dictionaries, whose keys rarely repeat.
 */
const usesBeforeSharing = 3;
const trackedShapesMax = 1_024;
const shapeMaxKeys = 64;
const shapeMaxCharacters = 1_024;
/**
 * The maximum size of all shape definitions of a session on the wire. It allows three bytes for each
 * character and two bytes for each key's length.
 */
export const shapesMaxBytes: number = sharedShapesMax * (3 * shapeMaxCharacters + 2 * shapeMaxKeys + 8);

export class SharedShapes {
  /** The key lists that have a session-wide id, indexed by that id. */
  readonly keyListsById: ObjectKeys[] = [];
  readonly #useCounts = new Map<string, number>();

  /**
   * Returns the session-wide id of a key list, or -1 if it has none. It also counts the use, and assigns an
   * id once the list has been used often enough.
   */
  idOf(keys: ObjectKeys): number {
    const known = indexOfShape(this.keyListsById, keys);
    if (known !== -1 || this.keyListsById.length >= sharedShapesMax || keys.length > shapeMaxKeys)
      return known;
    const joined = keys.join('\n');
    // Don't assign an id to a key list that contains a lone surrogate. Such a key is rare, and the list's
    // definition would have to escape it.
    if (joined.length > shapeMaxCharacters || !joined.isWellFormed()) return -1;
    const sightings = (this.#useCounts.get(joined) ?? 0) + 1;
    if (sightings >= usesBeforeSharing) {
      this.#useCounts.delete(joined);
      return this.keyListsById.push(keys) - 1;
    }
    if (this.#useCounts.size >= trackedShapesMax) this.#useCounts.clear();
    this.#useCounts.set(joined, sightings);
    return -1;
  }
}

export function indexOfShape(shapes: readonly ObjectKeys[], keys: ObjectKeys): number {
  for (let id = 0; id < shapes.length; id += 1) {
    const shape = shapes[id] as ObjectKeys;
    if (shape.length !== keys.length) continue;
    let at = 0;
    while (at < keys.length && shape[at] === keys[at]) at += 1;
    if (at === keys.length) return id;
  }
  return -1;
}
