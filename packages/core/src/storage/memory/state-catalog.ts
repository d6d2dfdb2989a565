// The secondary indexes of a state table: the keys, index rows and reminder times of each entity type. They
// are derived from the table's records, so snapshots don't contain them.

import { compareCodePoints, firstOf, SortedList } from '../sorted-list.ts';
import type { StateIndex, TombstonePage } from '../state-index.ts';
import { hasPendingReminders, type Listing } from '../state-listing.ts';
import { kindOfKey } from '../state-row.ts';
import { RowIndex } from './state-rows.ts';
import { DueTimeIndex } from './state-due-times.ts';

interface EntityTypeIndexes {
  readonly rows: RowIndex;
  readonly wakes: DueTimeIndex;
  readonly tombstones: SortedList<string>;
}

type ReadCall = 'keys' | 'countKeys' | 'find' | 'count' | 'due' | 'tally' | 'tombstones' | 'otherKinds';

const tombstonesPerPage = 256;

/** A read-only `StateIndex` call, represented as data. */
export type CatalogQuestion = {
  [C in ReadCall]: { readonly call: C; readonly args: Parameters<NonNullable<StateIndex[C]>> };
}[ReadCall];

export class StateCatalog {
  /** The indexes of each entity type. Empty ones are removed. */
  readonly #byEntityType = new Map<string, EntityTypeIndexes>();

  /** Executes a read-only index call and returns its result. */
  answer({ call, args }: CatalogQuestion): Awaited<ReturnType<NonNullable<StateIndex[ReadCall]>>> {
    if (call === 'otherKinds') {
      const others = [...this.#byEntityType].filter(
        ([kind, { rows }]) => rows.size > 0 && !args[0].includes(kind),
      );
      return { kinds: others.map(([kind]) => kind), statesOfUnnamedKinds: 0 };
    }
    const { rows, wakes, tombstones } = this.#indexesFor(
      typeof args[0] === 'string' ? args[0] : args[0].kind,
    );
    switch (call) {
      case 'keys':
        return rows.keys(args[1], args[1].after);
      case 'countKeys':
        return rows.size;
      case 'find':
        return { hits: rows.find(...args), behind: rows.staleKeys(args[0]) };
      case 'count':
        return { count: rows.count(...args), behind: rows.staleKeys(...args) };
      case 'due':
        return wakes.findDuePage(...args);
      case 'tally':
        return wakes.summarizeShards(args[1]);
      case 'tombstones':
        return readTombstonePage(tombstones, args[1]);
    }
  }

  /** Returns an independent catalog with the same content. The two share their memory until one changes. */
  copy(): StateCatalog {
    const copy = new StateCatalog();
    for (const [kind, { rows, wakes, tombstones }] of this.#byEntityType)
      copy.#byEntityType.set(kind, { rows: rows.copy(), wakes: wakes.copy(), tombstones: tombstones.copy() });
    return copy;
  }

  /** Updates the indexes after a key's record has changed. */
  replace(
    before: Listing | undefined,
    hadContent: boolean,
    after: Listing | undefined,
    hasContent: boolean,
  ): void {
    if (after === undefined || (before === after && hadContent === hasContent)) return;
    const [from, to] = [listingIfIndexable(before, hadContent), listingIfIndexable(after, hasContent)];
    const hasRowChanged = from === undefined || to === undefined ? from !== to : from.row !== to.row;
    const haveTimesChanged = before?.times !== after.times;
    const [wasTombstone, isTombstone] = [hadContent && before?.row === '', hasContent && after.row === ''];
    const name =
      hasRowChanged || haveTimesChanged || wasTombstone !== isTombstone ? kindOfKey(after.name) : undefined;
    if (name === undefined) return;
    const kind = this.#indexesFor(name);
    if (hasRowChanged && from !== undefined) kind.rows.addOrDeleteRow('delete', from);
    if (hasRowChanged && to !== undefined) kind.rows.addOrDeleteRow('add', to);
    if (haveTimesChanged && hasPendingReminders(before))
      kind.wakes.addOrDeleteEntry('delete', before.name, before.times);
    if (haveTimesChanged && hasPendingReminders(after))
      kind.wakes.addOrDeleteEntry('add', after.name, after.times);
    if (wasTombstone !== isTombstone) kind.tombstones[isTombstone ? 'add' : 'delete'](after.name);
    if (to === undefined && kind.wakes.isEmpty && kind.rows.size + kind.tombstones.size === 0)
      this.#byEntityType.delete(name);
    else this.#byEntityType.set(name, kind);
  }

  #indexesFor(kind: string): EntityTypeIndexes {
    return (
      this.#byEntityType.get(kind) ?? {
        rows: new RowIndex(),
        wakes: new DueTimeIndex(),
        tombstones: new SortedList(compareCodePoints),
      }
    );
  }
}

function readTombstonePage(tombstones: SortedList<string>, after = ''): TombstonePage {
  const rest = tombstones.from((key) => compareCodePoints(key, after) <= 0);
  const keys = firstOf([rest], compareCodePoints, tombstonesPerPage);
  return { keys, next: keys[tombstonesPerPage - 1] };
}

const listingIfIndexable = (listing: Listing | undefined, hasContent: boolean): Listing | undefined =>
  hasContent && listing?.row !== '' ? listing : undefined;

/**
 * Builds the read-only methods of a `StateIndex`.
 * @param ask - runs one index call against in-memory indexes that reflect every acknowledged write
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
