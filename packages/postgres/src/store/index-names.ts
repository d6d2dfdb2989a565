// Builds the binary keys under which one cluster's entities and secondary index entries are stored. Each key
// starts with a short hash of its entity type or index, so that all keys of that type or index are adjacent.
// The SQL function `listed_as` must build the same keys, because it indexes the entities that were stored
// before the index tables existed.

import { Buffer } from 'node:buffer';
import { hash } from 'node:crypto';

import { isRowStamp, periodOfKey } from '@actor/core/plugin';

import { textArrayLiteral } from '../connection/array-parameters.ts';

/** The length in bytes of the truncated SHA-256 hashes that are used as key prefixes. */
export const hashBytes = 12;
/** The maximum length of an indexable key. Entity keys are shorter: a type name plus at most 1,024 bytes. */
const keyMaxBytes = 2_000;

/**
 * The maximum number of entries in each cache of `IndexNames`. A limit is needed because an application can
 * generate field names dynamically.
 */
const cacheEntriesMax = 1_000;

const hashOf = (bytes: Buffer | string): Buffer => hash('sha256', bytes, 'buffer').subarray(0, hashBytes);

/** The data shared by all index rows of an entity type that have the same indexes and fields. */
export interface IndexRowShape {
  readonly shape: Buffer;
  /** The index and field names, as an array literal. */
  readonly parts: string;
  /** The hex prefix of the sort key in each index. */
  readonly prefixes: readonly string[];
  readonly labels: readonly FieldJsonPrefixes[];
}

/** A row of `entity_shape`, which names the lists and fields of inline index rows. */
export interface InlineShape {
  /** A 64-bit hash of the other columns, in decimal. */
  readonly id: string;
  readonly scope: Buffer;
  readonly cluster: string;
  /** An array literal. */
  readonly parts: string;
}

/** The JSON text that precedes the value of a field. */
interface FieldJsonPrefixes {
  readonly name: string;
  readonly exactLabel: string;
  /**
   * The field's name as a key in the plain JSON copy of the indexed fields, which SQL reports read. It is
   * undefined for the internal version field, which that copy omits.
   */
  readonly plainLabel: string | undefined;
}

export class IndexNames {
  readonly clusterName: string;
  readonly #entityTypePrefixes = new Map<string, Buffer>();
  readonly #periodPrefixes = new Map<string, string>();
  readonly #rowShapes = new Map<string, IndexRowShape>();
  readonly #inlineShapes = new Map<string, InlineShape>();

  constructor(clusterName: string) {
    this.clusterName = clusterName;
  }

  /**
   * Returns the row id for any key, including one that is not valid Unicode or is too long to index. Jobs of the same
   * period get adjacent ids, because the first change of a page after a checkpoint logs the whole page.
   */
  rowIdForKey(key: string): Buffer {
    // Hashing to a string and converting it is twice as fast as hashing directly to a Buffer, which allocates
    // memory outside the heap.
    const id = hash('sha256', Buffer.from(`${this.clusterName}\0${key}`, 'utf16le'), 'binary');
    const period = periodOfKey(key);
    if (period === undefined) return Buffer.from(id, 'binary');
    const prefix = getOrCompute(this.#periodPrefixes, period, () => hashOf(period).toString('binary', 0, 4));
    return Buffer.from(prefix + id.slice(0, 15), 'binary');
  }

  /** Returns the hash that prefixes all binary keys of an entity type. */
  entityTypePrefix(kind: string): Buffer {
    return getOrCompute(this.#entityTypePrefixes, kind, () =>
      hashOf(encodeWtf8(`${this.clusterName}\0${kind}`)),
    );
  }

  /** Returns the prefix of an index's sort keys. */
  indexSortKeyPrefix(kind: string, list: string): Buffer {
    return hashOf(JSON.stringify([this.clusterName, kind, list]));
  }

  inlineShape(kind: string, lists: readonly string[], fields: readonly string[]): InlineShape {
    const name = JSON.stringify([this.clusterName, kind, lists, fields]);
    return getOrCompute(this.#inlineShapes, name, () => ({
      id: String(hashOf(name).readBigInt64BE()),
      scope: this.entityTypePrefix(kind),
      cluster: toStorableText(this.clusterName),
      parts: textArrayLiteral(encodeIndexAndFieldNames(lists, fields)),
    }));
  }

  shape(kind: string, lists: readonly string[], fields: readonly string[]): IndexRowShape {
    return getOrCompute(this.#rowShapes, JSON.stringify([kind, lists, fields]), () => {
      const parts = encodeIndexAndFieldNames(lists, fields);
      const partsHash = hashOf(parts.toSorted().join());
      return {
        shape: Buffer.concat([this.entityTypePrefix(kind), Buffer.of(1), partsHash]),
        parts: textArrayLiteral(parts),
        prefixes: lists.map((list) =>
          Buffer.concat([this.indexSortKeyPrefix(kind, list), partsHash]).toString('hex'),
        ),
        labels: fields.map((name) => ({
          name,
          exactLabel: `${JSON.stringify(name)}:`,
          plainLabel: isRowStamp(name) ? undefined : `${JSON.stringify(toStorableText(name))}:`,
        })),
      };
    });
  }
}

function getOrCompute<T>(all: Map<string, T>, key: string, make: () => T): T {
  let one = all.get(key);
  if (one !== undefined) return one;
  if (all.size === cacheEntriesMax) all.clear();
  all.set(key, (one = make()));
  return one;
}

/** Encodes index and field names as strings that PostgreSQL can store, with the indexes first. */
export const encodeIndexAndFieldNames = (
  lists: readonly string[],
  fields: readonly string[],
): readonly string[] => [
  ...lists.map((list) => `l${JSON.stringify(list)}`),
  ...fields.map((field) => `f${JSON.stringify(field)}`),
];

/**
 * Returns the entity type of a key, or undefined if the key can't be indexed, such as the cluster's internal
 * records.
 */
export function entityTypeOf(key: string): string | undefined {
  const slash = key.indexOf('/');
  return slash < 0 || Buffer.byteLength(key) >= keyMaxBytes ? undefined : key.slice(0, slash);
}

/** Returns a key's binary name, which sorts by code point. */
export const toBinaryKey = (entityTypePrefix: Buffer, key: string): Buffer =>
  Buffer.concat([entityTypePrefix, encodeWtf8(key)]);

export const fromBinaryKey = (name: Buffer): string => decodeWtf8(name.subarray(hashBytes));

/** Replaces the characters that PostgreSQL can't store with U+FFFD. */
export const toStorableText = (text: string): string => text.toWellFormed().replaceAll('\0', '\ufffd');

/** The key columns of the `entity` table. */
export interface KeyColumns {
  /** The human-readable form of the key. */
  readonly key: string;
  readonly exactKey: Buffer | null;
}

export function keyColumns(given: string): KeyColumns {
  const key = toStorableText(given.slice(0, keyMaxBytes));
  return {
    key,
    exactKey: key.includes('\ufffd') && entityTypeOf(given) !== undefined ? encodeWtf8(given) : null,
  };
}

/** Encodes a string as WTF-8: UTF-8 in which a lone surrogate takes three bytes. */
export function encodeWtf8(text: string): Buffer {
  if (text.isWellFormed()) return Buffer.from(text);
  const parts = text.split(/(\p{Surrogate})/u).map((part, at) => {
    const unit = part.charCodeAt(0);
    return at % 2 === 0 ? Buffer.from(part) : Buffer.of(0xed, 0x80 | ((unit >> 6) & 63), 0x80 | (unit & 63));
  });
  return Buffer.concat(parts);
}

export function decodeWtf8(bytes: Buffer): string {
  const parts = bytes.toString('latin1').split(/(\u00ed[\u00a0-\u00bf].)/);
  const texts = parts.map((part, at) =>
    at % 2 === 0
      ? Buffer.from(part, 'latin1').toString()
      : String.fromCharCode(0xd000 | ((part.charCodeAt(1) & 63) << 6) | (part.charCodeAt(2) & 63)),
  );
  return texts.join('');
}
