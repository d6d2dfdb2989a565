// The keys and secondary indexes of each entity type in the state file.
//
// Each entity has an index row with its indexed fields. After the application adds an index, existing rows
// lack it until they are rewritten. Entities are therefore grouped by which fields and indexes their rows
// have. A query reads only the groups that have what it needs. The other groups hold exactly the entities
// whose rows are outdated, so finding those takes no full scan.

import {
  compareCodePoints,
  decodeRow,
  firstOf,
  type IndexHit,
  type IndexPage,
  type IndexRange,
  type IndexRow,
  isShapeBehind,
  type OtherKinds,
  type RowShape,
  shapeOfRow,
  type TombstonePage,
  type WithBehind,
} from '@actor/core/plugin';

import { requireJson, type WriteBatch } from './write-batch.ts';
import { withIntactKeys } from './checked-scan.ts';
import type { KeyRange, RecordReader } from './record-file.ts';
import { readRequiredRecordData, encodeDataRecord } from './record.ts';
import {
  digestOf,
  keyAfter,
  tableKey,
  reservedVersionNumbers,
  prefixRange,
  stateKey,
  tablePrefixes,
  shortHashOf,
} from './state-keys.ts';

/** An entity key, split into its type and id. */
export interface EntityKey {
  readonly kind: string;
  readonly id: string;
}

/** An entity that is visible to queries, with its index row if it has one. */
export interface IndexedEntity {
  readonly row: IndexRow | undefined;
}

interface RowShapeGroup extends RowShape {
  readonly size: number;
}

type TaggedRowShapeGroup = RowShapeGroup & { readonly tag: Buffer };

const emptyBytes = new Uint8Array(0);
/** The offset of the sort key within an index entry's key. */
const sortKeyOffset = 25;
const tombstonesPerPage = 256;

/**
 * Updates the secondary indexes after an entity's index row has changed from `before` to `after`. Index
 * entries that stay the same are not rewritten.
 */
export function updateIndexes(
  batch: WriteBatch,
  { kind, id }: EntityKey,
  before?: IndexedEntity,
  after?: IndexedEntity,
): void {
  const [from, to] = [before, after].map((listed) => listed && indexEntriesOf(kind, listed));
  if (from === undefined || to === undefined || !from.tag.equals(to.tag)) {
    if (from !== undefined) updateRowShapeGroups(batch, { kind, id }, from, -1);
    if (to !== undefined) updateRowShapeGroups(batch, { kind, id }, to, 1);
  }
  const lacks = (entries: IndexEntries | undefined) => (key: Buffer) =>
    entries?.places.some((other) => other.equals(key)) !== true;
  for (const key of from?.places.filter(lacks(to)) ?? []) batch.remove(key);
  for (const key of to?.places.filter(lacks(from)) ?? [])
    batch.put(key, encodeDataRecord(key, Buffer.from(id)));
}

const tombstoneTagOf = (kind: string): Buffer => shortHashOf(JSON.stringify([kind]));

/** Adds an entity to the list of its type's tombstones, or removes it. */
export function updateTombstones(batch: WriteBatch, { kind, id }: EntityKey, isTombstone: boolean): void {
  const key = tableKey(tablePrefixes.ids, tombstoneTagOf(kind), Buffer.from(id));
  if (isTombstone) batch.put(key, encodeDataRecord(key, emptyBytes));
  else batch.remove(key);
}

interface IndexEntries {
  readonly shape: RowShape;
  readonly tag: Buffer;
  readonly places: readonly Buffer[];
}

function indexEntriesOf(kind: string, { row }: IndexedEntity): IndexEntries {
  const shape = shapeOfRow(row);
  const tag = shortHashOf(JSON.stringify([kind, shape.fields, shape.lists]));
  const places = Object.entries(row?.places ?? {});
  return {
    shape,
    tag,
    places: places.map(([list, place]) => tableKey(tablePrefixes.places, tag, shortHashOf(list), place)),
  };
}

function updateRowShapeGroups(
  batch: WriteBatch,
  { kind, id }: EntityKey,
  { shape, tag }: IndexEntries,
  step: 1 | -1,
): void {
  const groupKey = tableKey(tablePrefixes.groups, shortHashOf(kind), tag);
  const size = ((batch.text(groupKey, 'a key group record') as RowShapeGroup | undefined)?.size ?? 0) + step;
  if (size === 0) batch.remove(groupKey);
  else batch.putJson(groupKey, { fields: shape.fields, lists: shape.lists, size } satisfies RowShapeGroup);
  const key = tableKey(tablePrefixes.ids, tag, Buffer.from(id));
  if (step === 1) batch.put(key, encodeDataRecord(key, emptyBytes));
  else batch.remove(key);
}

/** Implements `StateIndex.otherKinds`. The file has only a hash of each entity type's name. */
export function findOtherKinds(file: RecordReader, known: readonly string[]): OtherKinds {
  const hashes = known.map((kind) => tableKey(tablePrefixes.groups, shortHashOf(kind)));
  let statesOfUnnamedKinds = 0;
  for (const { key, value } of file.range(prefixRange(tableKey(tablePrefixes.groups))))
    if (!hashes.some((prefix) => prefix.equals(key.subarray(0, prefix.length))))
      statesOfUnnamedKinds += (requireJson(key, value, 'a key group record') as RowShapeGroup).size;
  return { kinds: [], statesOfUnnamedKinds };
}

/**
 * A read view of one entity type's keys and indexes as of the last commit. It is valid until the next
 * `await`.
 */
export class EntityTypeIndexes {
  readonly #file: RecordReader;
  readonly #kind: string;
  readonly #rowShapeGroups: readonly TaggedRowShapeGroup[];

  constructor(file: RecordReader, kind: string) {
    this.#file = file;
    this.#kind = kind;
    const prefix = tableKey(tablePrefixes.groups, shortHashOf(kind));
    this.#rowShapeGroups = Array.from(file.range(prefixRange(prefix)), ({ key, value }) => ({
      ...(requireJson(key, value, 'a key group record') as RowShapeGroup),
      tag: key.subarray(prefix.length),
    }));
  }

  get size(): number {
    return this.#rowShapeGroups.reduce((sum, { size }) => sum + size, 0);
  }

  keys({ limit, descending = false }: IndexPage, after: string | undefined): string[] {
    const sources = this.#rowShapeGroups.map((group) => this.#keysOf(group, descending, after));
    return firstOf(sources, (a, b) => compareCodePoints(a, b) * (descending ? -1 : 1), limit);
  }

  tombstones(after: string | undefined): TombstonePage {
    const rest = this.#keysOf({ tag: tombstoneTagOf(this.#kind) }, false, after);
    const keys = firstOf([rest], compareCodePoints, tombstonesPerPage);
    return { keys, next: keys[tombstonesPerPage - 1] };
  }

  find(range: IndexRange, { limit, descending = false }: IndexPage): WithBehind<{ hits: IndexHit[] }> {
    const sources = this.#toKeyRanges(range).map((keys) =>
      withIntactKeys(this.#file.range(keys, descending)),
    );
    const order = descending ? -1 : 1;
    const first = firstOf(
      sources,
      (a, b) => order * a.key.compare(b.key, sortKeyOffset, undefined, sortKeyOffset),
      limit,
    );
    const hits = first.map((entry) => {
      const key = `${this.#kind}/${readRequiredRecordData(entry.key, entry.value, 'an index entry').toString()}`;
      const rowKey = stateKey(digestOf(key), reservedVersionNumbers.row);
      const { fields } = decodeRow(
        readRequiredRecordData(rowKey, this.#file.get(rowKey), "a state's index row"),
      );
      return { key, place: new Uint8Array(entry.key.subarray(sortKeyOffset)), fields };
    });
    return { hits, behind: this.#outdatedKeys(range) };
  }

  count(range: IndexRange): WithBehind<{ count: number }> {
    const count = this.#toKeyRanges(range).reduce((sum, keys) => sum + this.#file.countKeysInRange(keys), 0);
    return { count, behind: this.#outdatedKeys(range) };
  }

  #outdatedKeys(range: IndexRange): string[] {
    const groups = this.#rowShapeGroups.filter((group) => isShapeBehind(group, range));
    return firstOf(
      groups.map((group) => this.#keysOf(group)),
      compareCodePoints,
      range.behindMax,
    );
  }

  *#keysOf({ tag }: { readonly tag: Buffer }, isDescending = false, after?: string): Iterable<string> {
    const all = prefixRange(tableKey(tablePrefixes.ids, tag));
    let range = all;
    if (after !== undefined) {
      const edge = tableKey(tablePrefixes.ids, tag, Buffer.from(after.slice(this.#kind.length + 1)));
      range = isDescending ? { ...all, before: edge } : { ...all, from: keyAfter(edge) };
    }
    for (const { key, value } of this.#file.range(range, isDescending)) {
      readRequiredRecordData(key, value, "a state's key record");
      yield `${this.#kind}/${key.toString('utf8', all.from.length)}`;
    }
  }

  #toKeyRanges(range: IndexRange): KeyRange[] {
    const list = shortHashOf(range.list);
    return this.#rowShapeGroups
      .filter((group) => !isShapeBehind(group, range))
      .map(({ tag }) => ({
        from: tableKey(tablePrefixes.places, tag, list, range.from),
        before: tableKey(tablePrefixes.places, tag, list, range.before),
      }));
  }
}
