// Keeps a store's index in step with the rows, tombstones and reminders of its keys.

import { digestOf } from '../../runtime/system-digest.ts';
import type { Wake } from '../state-index.ts';
import { toLatin1 } from '../state-listing.ts';
import { decodeRow, type RowShape, shapeOfRow } from '../state-row.ts';
import { decodeTimes } from '../state-times.ts';
import {
  type CatalogTables,
  encodeId,
  encodeShard,
  encodeTime,
  groupNameOf,
  type IndexedKey,
  joinKey,
  parseIndexedKey,
  tagOf,
} from './catalog-tables.ts';

/** A state that is visible to queries, with its encoded index row if it has one. @experimental */
export interface ListedState {
  readonly row: Uint8Array | undefined;
}

/** The group of a row, and its keys in the table `places`. */
interface RowEntries {
  readonly shape: RowShape;
  readonly tag: string;
  readonly places: readonly string[];
}

/** The number of tags at which the cache starts over. */
const cachedTagsMax = 1_000;

/** Changes {@link CatalogTables}. It ignores keys that are not valid entity keys. @experimental */
export class CatalogWriter {
  /** Hashing the same few names again would take longer than the rest of a write in memory. */
  readonly #tagsByName = new Map<string, string>();

  /** Replaces a state's row. Undefined means that queries don't see the state. Entries that stay aren't rewritten. */
  replaceRow(tables: CatalogTables, key: string, before?: ListedState, after?: ListedState): void {
    const entity = parseIndexedKey(key);
    if (entity === undefined) return;
    const from = before && this.#entriesOf(entity.kind, before);
    const to = after && this.#entriesOf(entity.kind, after);
    if (from?.tag !== to?.tag) {
      if (from !== undefined) this.#changeGroup(tables, entity, from, -1);
      if (to !== undefined) this.#changeGroup(tables, entity, to, 1);
    }
    const [oldPlaces, newPlaces] = [from?.places ?? [], to?.places ?? []];
    for (const place of oldPlaces) if (!newPlaces.includes(place)) tables.places.delete(place);
    for (const place of newPlaces)
      if (!oldPlaces.includes(place)) tables.places.set({ key: place, value: entity.id });
  }

  /** Adds a key to the list of its type's tombstones, or removes it. */
  setTombstone({ ids }: CatalogTables, key: string, isTombstone: boolean): void {
    const entity = parseIndexedKey(key);
    if (entity === undefined) return;
    const idKey = joinKey(this.#tagOf(groupNameOf(entity.kind)), encodeId(entity.id));
    if (isTombstone) ids.set(idKey);
    else ids.delete(idKey);
  }

  /** Replaces a key's encoded reminder record. */
  replaceTimes(tables: CatalogTables, key: string, before?: Uint8Array, after?: Uint8Array): void {
    const entity = parseIndexedKey(key);
    if (entity === undefined) return;
    const tieBreak = tables.tieBreak === 'id' ? encodeId(entity.id) : digestOf(key);
    const [from, to] = [before && decodeTimes(before).wake, after && decodeTimes(after).wake];
    if (from !== undefined) this.#changeWake(tables, entity, tieBreak, from, -1);
    if (to !== undefined) this.#changeWake(tables, entity, tieBreak, to, 1);
  }

  #entriesOf(kind: string, { row }: ListedState): RowEntries {
    const decoded = row && decodeRow(row);
    const shape = shapeOfRow(decoded);
    const tag = this.#tagOf(groupNameOf(kind, shape));
    const places = Object.entries(decoded?.places ?? {}).map(([list, place]) =>
      joinKey(tag, this.#tagOf(list), toLatin1(place)),
    );
    return { shape, tag, places };
  }

  #changeGroup(
    { groups, ids }: CatalogTables,
    { kind, id }: IndexedKey,
    { shape, tag }: RowEntries,
    step: 1 | -1,
  ): void {
    const [key, idKey] = [joinKey(this.#tagOf(kind), tag), joinKey(tag, encodeId(id))];
    const size = (groups.get(key)?.value.size ?? 0) + step;
    if (size === 0) groups.delete(key);
    else groups.set({ key, kind, value: { fields: shape.fields, lists: shape.lists, size } });
    if (step === 1) ids.set(idKey);
    else ids.delete(idKey);
  }

  #changeWake(
    { wakes, tallies }: CatalogTables,
    { kind, id }: IndexedKey,
    tieBreak: string,
    wake: Wake,
    step: 1 | -1,
  ): void {
    const key = joinKey(this.#tagOf(kind), encodeShard(wake.shard));
    const wakeKey = joinKey(key, encodeTime(wake.dueMs), tieBreak);
    if (step === 1) wakes.set({ key: wakeKey, value: id });
    else wakes.delete(wakeKey);
    const { keys = 0, count = 0, failed = 0, setMs = wake.setMs } = tallies.get(key)?.value ?? {};
    if (keys + step === 0) return tallies.delete(key);
    const value = {
      shard: wake.shard,
      keys: keys + step,
      setMs: Math.max(setMs, wake.setMs),
      count: count + step * wake.count,
      failed: failed + step * wake.failed,
    };
    tallies.set({ key, value });
  }

  #tagOf(name: string): string {
    let tag = this.#tagsByName.get(name);
    if (tag !== undefined) return tag;
    if (this.#tagsByName.size >= cachedTagsMax) this.#tagsByName.clear();
    this.#tagsByName.set(name, (tag = tagOf(name)));
    return tag;
  }
}
