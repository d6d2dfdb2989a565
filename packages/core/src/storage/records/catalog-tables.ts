// The tables of a store's index (its catalog), and the layout of their keys. Keys are bytes in Latin-1 strings, which
// sort like the bytes. LMDB stores them as they are, so this is a stored format. Sizes are in bytes:
//
//   groups   kind 12 | group 12                        a group's field and index names, and its size
//   ids      group 12 | id                             a key of the group
//   places   group 12 | list 12 | place                the id with this sort key
//   tallies  kind 12 | shard 2                         a shard's reminder tally
//   wakes    kind 12 | shard 2 | dueMs 8 | tie-break   the id that is due at that time
//
// Names are hashed to tags, which bounds the key length. After the application adds an index, existing rows lack it
// until they are rewritten. The keys of an entity type (kind) are therefore grouped by which fields and indexes their
// rows have. A query reads only the groups that have what it needs, and the other groups hold exactly the outdated rows.
// A type's tombstones form one more group, which has no entry in `groups`.

import { digestOf } from '../../runtime/system-digest.ts';
import type { ShardTally } from '../state-index.ts';
import type { RowShape } from '../state-row.ts';

/** A set of entries that is ordered by key. An entry is an object with a key, or only a key. @experimental */
export interface OrderedTable<E> {
  /** Yields the entries from `from`, inclusive, to `before`, exclusive. The table must not change meanwhile. */
  range(from: string, before: string, isDescending?: boolean): Iterable<E>;
  /** Counts the entries of a range that isn't reversed. */
  count(from: string, before: string): number;
  set(entry: E): void;
  delete(key: string): void;
}

/** An entry of an {@link OrderedTable}. @experimental */
export interface TableEntry<V> {
  readonly key: string;
  readonly value: V;
}

/** A table of totals, which changes read before they replace them. @experimental */
export interface TotalsTable<E> extends OrderedTable<E> {
  get(key: string): E | undefined;
}

/** The keys of one entity type whose rows have the same field and index names. @experimental */
export interface KeyGroup extends TableEntry<RowShape & { readonly size: number }> {
  /** The entity type. A table needn't store it. */
  readonly kind?: string | undefined;
}

/** The tables that hold a store's index. @experimental */
export interface CatalogTables {
  readonly groups: TotalsTable<KeyGroup>;
  readonly ids: OrderedTable<string>;
  readonly places: OrderedTable<TableEntry<string>>;
  readonly tallies: TotalsTable<TableEntry<ShardTally>>;
  readonly wakes: OrderedTable<TableEntry<string>>;
  /**
   * What orders the entities that are due at the same time: their id, or the hash of their key. It also selects the
   * format of `DuePage.next`. A store can't change it, because a scan may continue on a node of another release.
   */
  readonly tieBreak: 'id' | 'digest';
}

/** An entity's key, split into its type and id. @experimental */
export interface IndexedKey {
  readonly kind: string;
  readonly id: string;
}

/** An object with a key, or only a key, which takes less memory. */
export type Keyed = string | { readonly key: string };

export const keyOf = (entry: Keyed): string => (typeof entry === 'string' ? entry : entry.key);

export const compareKeys = (a: string, b: string): number => (a === b ? 0 : a < b ? -1 : 1);

export const tagBytes = 12;
/** The maximum length of an entity id, as enforced by the cluster. */
const idMaxBytes = 1_024;

/** Splits a key. Returns undefined if it is not a valid entity key, in which case it is never indexed. @experimental */
export function parseIndexedKey(key: string): IndexedKey | undefined {
  const end = key.indexOf('/');
  const id = key.slice(end + 1);
  const isValid = end >= 0 && Buffer.byteLength(id) <= idMaxBytes && !/\p{Surrogate}/u.test(id);
  return isValid ? { kind: key.slice(0, end), id } : undefined;
}

/** Returns a short hash of a name. That is enough, because an application has few entity types and indexes. */
export const tagOf = (name: string): string => digestOf(name).slice(0, tagBytes);

/** Returns the name whose tag identifies a group of keys. Without a shape, it is the group of the type's tombstones. */
export const groupNameOf = (kind: string, shape?: RowShape): string =>
  JSON.stringify(shape === undefined ? [kind] : [kind, shape.fields, shape.lists]);

/** Joins the parts of a key into a flat string, which is smaller and faster to compare than the result of `+`. */
export const joinKey = (...parts: readonly string[]): string => parts.join('');

const isAscii = (text: string): boolean => Buffer.byteLength(text) === text.length;

/** Encodes an id as UTF-8, which sorts by code point and never contains the byte 255. */
export const encodeId = (id: string): string => (isAscii(id) ? id : Buffer.from(id).toString('latin1'));

export const decodeId = (bytes: string): string =>
  isAscii(bytes) ? bytes : Buffer.from(bytes, 'latin1').toString();

const encodeUint32 = (number: number): string =>
  String.fromCharCode(number >>> 24, (number >>> 16) & 255, (number >>> 8) & 255, number & 255);

export const encodeShard = (shard: number): string => encodeUint32(shard).slice(2);

/** Encodes whole milliseconds, plus 2^63, so that bytewise order matches numeric order. */
export function encodeTime(ms: number): string {
  const whole = Math.min(Math.max(Math.floor(ms), -(2 ** 62)), 2 ** 62);
  return encodeUint32(Math.floor(whole / 2 ** 32) + 2 ** 31) + encodeUint32(whole);
}
