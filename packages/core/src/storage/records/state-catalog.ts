// Answers the queries of `StateIndex` from the tables of a store's index, in memory or on disk.

import { firstOf } from '../sorted-list.ts';
import type {
  DuePage,
  DueQuery,
  IndexHit,
  IndexPage,
  IndexRange,
  OtherKinds,
  ShardTally,
  StateIndex,
  TombstonePage,
  WithBehind,
} from '../state-index.ts';
import { fromLatin1, toLatin1 } from '../state-listing.ts';
import { decodeRow, isShapeBehind } from '../state-row.ts';
import { decodeTimes } from '../state-times.ts';
import { storageCorrupt } from '../storage-error.ts';
import {
  type CatalogTables,
  compareKeys,
  decodeId,
  encodeId,
  encodeShard,
  encodeTime,
  groupNameOf,
  type Keyed,
  type KeyGroup,
  keyOf,
  type TableEntry,
  tagBytes,
  tagOf,
} from './catalog-tables.ts';

type ReadCall = 'keys' | 'countKeys' | 'find' | 'count' | 'due' | 'tally' | 'tombstones' | 'otherKinds';

/** A read-only `StateIndex` call, represented as data. */
export type CatalogQuestion = {
  [C in ReadCall]: { readonly call: C; readonly args: Parameters<NonNullable<StateIndex[C]>> };
}[ReadCall];

const tombstonesPerPage = 256;
/** The total size of encoded reminders after which a page of due reminders is cut off. */
const duePageMaxBytes = 4_194_304;
/** The offsets of the sort key in a key of `places`, and of the due time in a key of `wakes`. */
const placeOffset = 2 * tagBytes;
const dueTimeOffset = tagBytes + 2;
/** Sorts after any id, and after any two tags. */
const lastSuffix = '\xff'.repeat(2 * tagBytes + 1);

/** Returns the order of entries by the part of their keys from an offset on. */
const orderFrom =
  (offset: number, isDescending = false) =>
  (a: Keyed, b: Keyed): number =>
    compareKeys(keyOf(a).slice(offset), keyOf(b).slice(offset)) * (isDescending ? -1 : 1);

const groupTagOf = ({ key }: KeyGroup): string => key.slice(tagBytes);

/** The queries of a store's index. @experimental */
export class StateCatalog {
  readonly #tables: CatalogTables;
  readonly #readPart: (key: string, part: 'row' | 'times') => Uint8Array;

  /** @param readPart - returns the encoded row or reminder record of a key that the tables list with one */
  constructor(tables: CatalogTables, readPart: (key: string, part: 'row' | 'times') => Uint8Array) {
    this.#tables = tables;
    this.#readPart = readPart;
  }

  /** Executes a read-only index call and returns its result. */
  answer({ call, args }: CatalogQuestion): Awaited<ReturnType<NonNullable<StateIndex[ReadCall]>>> {
    switch (call) {
      case 'keys':
        return this.#firstKeys(args[0], this.#groupsOf(args[0]).map(groupTagOf), args[1]);
      case 'countKeys':
        return this.#groupsOf(args[0]).reduce((sum, { value }) => sum + value.size, 0);
      case 'find':
        return this.#find(...args);
      case 'count':
        return this.#count(...args);
      case 'due':
        return this.#due(...args);
      case 'tally':
        return this.#tally(...args);
      case 'tombstones':
        return this.#tombstones(...args);
      case 'otherKinds':
        return this.#otherKinds(...args);
    }
  }

  #groupsOf(kind: string): KeyGroup[] {
    const tag = tagOf(kind);
    return [...this.#tables.groups.range(tag, tag + lastSuffix)];
  }

  /** Returns a page of the keys that are in any of the given groups. */
  #firstKeys(
    kind: string,
    groupTags: readonly string[],
    { limit, descending = false, after }: Parameters<StateIndex['keys']>[1],
  ): string[] {
    const edge = after === undefined ? undefined : encodeId(after.slice(kind.length + 1));
    const from = edge === undefined || descending ? '' : `${edge}\0`;
    const before = edge === undefined || !descending ? lastSuffix : edge;
    const sources = groupTags.map((tag) => this.#tables.ids.range(tag + from, tag + before, descending));
    const first = firstOf(sources, orderFrom(tagBytes, descending), limit);
    return first.map((key) => `${kind}/${decodeId(key.slice(tagBytes))}`);
  }

  #tombstones(kind: string, after: string | undefined): TombstonePage {
    const keys = this.#firstKeys(kind, [tagOf(groupNameOf(kind))], { limit: tombstonesPerPage, after });
    return { keys, next: keys[tombstonesPerPage - 1] };
  }

  #find(range: IndexRange, { limit, descending }: IndexPage): WithBehind<{ hits: IndexHit[] }> {
    const { spans, behind } = this.#plan(range);
    const sources = spans.map(([from, before]) => this.#tables.places.range(from, before, descending));
    const hits = firstOf(sources, orderFrom(placeOffset, descending), limit).map((entry) => {
      const key = `${range.kind}/${entry.value}`;
      const place = new Uint8Array(fromLatin1(entry.key.slice(placeOffset)));
      return { key, place, fields: decodeRow(this.#readPart(key, 'row')).fields };
    });
    return { hits, behind };
  }

  #count(range: IndexRange): WithBehind<{ count: number }> {
    const { spans, behind } = this.#plan(range);
    return { count: spans.reduce((sum, span) => sum + this.#tables.places.count(...span), 0), behind };
  }

  /** Returns the ranges of `places` in the groups that can answer a query, and the keys of the other groups. */
  #plan(range: IndexRange): WithBehind<{ spans: (readonly [string, string])[] }> {
    const [list, from, before] = [tagOf(range.list), toLatin1(range.from), toLatin1(range.before)];
    const spans: (readonly [string, string])[] = [];
    const outdatedTags: string[] = [];
    for (const group of this.#groupsOf(range.kind)) {
      const tag = groupTagOf(group);
      if (isShapeBehind(group.value, range)) outdatedTags.push(tag);
      else if (from < before) spans.push([tag + list + from, tag + list + before]);
    }
    return { spans, behind: this.#firstKeys(range.kind, outdatedTags, { limit: range.behindMax }) };
  }

  #due({ kind, shards, untilMs, after, limit }: DueQuery): DuePage {
    const tag = tagOf(kind);
    const from = after === undefined ? '' : `${this.#parseDueCursor(kind, after)}\0`;
    const before = encodeTime(Math.floor(untilMs) + 1);
    const sources = [...new Set(shards)]
      .map((shard) => tag + encodeShard(shard))
      .map((prefix) => this.#tables.wakes.range(prefix + from, prefix + before));
    // Read one extra entry to find out whether there is a next page.
    const first = firstOf(sources, orderFrom(dueTimeOffset), limit + 1);
    const hits: DuePage['hits'][number][] = [];
    let bytes = 0;
    for (const entry of first) {
      const key = `${kind}/${entry.value}`;
      const { revision, wake } = decodeTimes(this.#readPart(key, 'times'));
      if (wake === undefined) throw storageCorrupt('a wake-up record has no reminders');
      hits.push({ key, revision, wake });
      bytes += wake.notes.length;
      if (hits.length < first.length && (hits.length >= limit || bytes >= duePageMaxBytes))
        return { hits, next: this.#formatDueCursor(entry, key, wake.dueMs) };
    }
    return { hits, next: undefined };
  }

  #formatDueCursor({ key }: TableEntry<string>, name: string, dueMs: number): string {
    if (this.#tables.tieBreak === 'id') return JSON.stringify({ dueMs, name });
    return Buffer.from(key.slice(dueTimeOffset), 'latin1').toString('base64url');
  }

  /** Returns the due time and the tie-break of the last entry of the previous page. */
  #parseDueCursor(kind: string, cursor: string): string {
    if (this.#tables.tieBreak === 'digest') return Buffer.from(cursor, 'base64url').toString('latin1');
    const { dueMs, name } = JSON.parse(cursor) as { readonly dueMs: number; readonly name: string };
    return encodeTime(dueMs) + encodeId(name.slice(kind.length + 1));
  }

  #tally(kind: string, shards: readonly number[]): ShardTally[] {
    const tag = tagOf(kind);
    return [...new Set(shards)].flatMap(
      (shard) => this.#tables.tallies.get(tag + encodeShard(shard))?.value ?? [],
    );
  }

  #otherKinds(known: readonly string[]): OtherKinds {
    const knownTags = new Set(known.map(tagOf));
    const kinds = new Set<string>();
    let statesOfUnnamedKinds = 0;
    for (const { key, kind, value } of this.#tables.groups.range('', lastSuffix)) {
      if (knownTags.has(key.slice(0, tagBytes))) continue;
      if (kind === undefined) statesOfUnnamedKinds += value.size;
      else kinds.add(kind);
    }
    return { kinds: [...kinds].toSorted(), statesOfUnnamedKinds };
  }
}

/**
 * Builds the read-only methods of a `StateIndex`.
 * @param ask - runs one index call against a catalog that reflects every acknowledged write
 */
export function catalogReads(
  ask: (question: CatalogQuestion) => Promise<unknown>,
): Pick<StateIndex, ReadCall> {
  const createReader =
    <C extends ReadCall>(call: C) =>
    (...args: Parameters<NonNullable<StateIndex[C]>>) =>
      ask({ call, args } as CatalogQuestion) as ReturnType<NonNullable<StateIndex[C]>>;
  return {
    keys: createReader('keys'),
    countKeys: createReader('countKeys'),
    find: createReader('find'),
    count: createReader('count'),
    due: createReader('due'),
    tally: createReader('tally'),
    tombstones: createReader('tombstones'),
    otherKinds: createReader('otherKinds'),
  };
}
