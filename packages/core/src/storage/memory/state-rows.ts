// Holds the sorted keys and index rows of one entity type. Keys are grouped by which fields and indexes their
// rows have, so that a query can find the keys with outdated rows without scanning all keys.

import { compareCodePoints, firstOf, SortedList } from '../sorted-list.ts';
import type { IndexHit, IndexPage, IndexRange } from '../state-index.ts';
import { fromLatin1, type Listing, toLatin1 } from '../state-listing.ts';
import { decodeRow, isShapeBehind, type RowShape, shapeOfRow } from '../state-row.ts';

interface IndexEntry {
  readonly place: string;
  readonly name: string;
  readonly row: string;
}

interface ShapeGroup {
  readonly shape: RowShape;
  readonly names: SortedList<string>;
  readonly lists: ReadonlyMap<string, SortedList<IndexEntry>>;
}

const compareEntries = (a: IndexEntry, b: IndexEntry): number =>
  a.place < b.place ? -1 : a.place > b.place ? 1 : compareCodePoints(a.name, b.name);

const withSortDirection = <T>(compare: (a: T, b: T) => number, isDescending = false): typeof compare =>
  isDescending ? (a, b) => compare(b, a) : compare;

export class RowIndex {
  /**
   * The groups of keys, by the JSON of their rows' field and index names. Keys without a row are under the
   * empty string. Empty groups are removed.
   */
  readonly #groupsByRowShape = new Map<string, ShapeGroup>();

  get size(): number {
    return [...this.#groupsByRowShape.values()].reduce((sum, { names }) => sum + names.size, 0);
  }

  copy(): RowIndex {
    const copy = new RowIndex();
    for (const [id, { shape, names, lists }] of this.#groupsByRowShape)
      copy.#groupsByRowShape.set(id, {
        shape,
        names: names.copy(),
        lists: new Map(Array.from(lists, ([name, list]) => [name, list.copy()])),
      });
    return copy;
  }

  addOrDeleteRow(operation: 'add' | 'delete', { name, row = '' }: Listing): void {
    const decoded = row === '' ? undefined : decodeRow(fromLatin1(row));
    const id = decoded === undefined ? '' : JSON.stringify(shapeOfRow(decoded));
    const group = this.#groupsByRowShape.get(id) ?? createShapeGroup(shapeOfRow(decoded));
    group.names[operation](name);
    for (const [list, place] of Object.entries(decoded?.places ?? {}))
      group.lists.get(list)?.[operation]({ place: toLatin1(place), name, row });
    if (group.names.size === 0) this.#groupsByRowShape.delete(id);
    else this.#groupsByRowShape.set(id, group);
  }

  keys({ limit, descending = false }: IndexPage, after: string | undefined): string[] {
    const isBefore = (name: string): boolean =>
      after === undefined ? descending : compareCodePoints(name, after) < (descending ? 0 : 1);
    const sources = [...this.#groupsByRowShape.values()].map(({ names }) => names.from(isBefore, descending));
    return firstOf(sources, withSortDirection(compareCodePoints, descending), limit);
  }

  find(range: IndexRange, { limit, descending = false }: IndexPage): IndexHit[] {
    const [from, before] = [toLatin1(range.from), toLatin1(range.before)];
    const start = descending ? before : from;
    const sources = this.#indexesFor(range).map((list) =>
      list.from(({ place }) => place < start, descending),
    );
    return firstOf(sources, withSortDirection(compareEntries, descending), limit)
      .filter(({ place }) => place >= from && place < before)
      .map(({ name, place, row }) => ({
        key: name,
        place: new Uint8Array(fromLatin1(place)),
        fields: decodeRow(fromLatin1(row)).fields,
      }));
  }

  count(range: IndexRange): number {
    const lists = this.#indexesFor(range);
    const countBefore = (end: string): number =>
      lists.reduce((sum, list) => sum + list.countBefore(({ place }) => place < end), 0);
    return Math.max(0, countBefore(toLatin1(range.before)) - countBefore(toLatin1(range.from)));
  }

  staleKeys(range: IndexRange): string[] {
    const groups = [...this.#groupsByRowShape.values()].filter(({ shape }) => isShapeBehind(shape, range));
    const sources = groups.map(({ names }) => names.from(() => false));
    return firstOf(sources, compareCodePoints, range.behindMax);
  }

  #indexesFor(range: IndexRange): SortedList<IndexEntry>[] {
    return [...this.#groupsByRowShape.values()].flatMap(({ shape, lists }) =>
      isShapeBehind(shape, range) ? [] : (lists.get(range.list) ?? []),
    );
  }
}

const createShapeGroup = (shape: RowShape): ShapeGroup => ({
  shape,
  names: new SortedList(compareCodePoints),
  lists: new Map(shape.lists.map((list) => [list, new SortedList(compareEntries)])),
});
