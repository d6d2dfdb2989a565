// A reference model of a state store's index: a list that every query scans. A seeded run writes to both the
// model and a store, and compares their results.

/* oxlint-disable no-restricted-globals -- dates are values here, and no clock is read */

import { strict as assert } from 'node:assert';

import type { IndexRange, IndexRow, RowOptions, StateTimes } from '../../storage/state-index.ts';
import type { Fence } from '../../storage/state-fence.ts';
import { RandomStream } from '../random-stream.ts';
import { encodeUtf8 } from './storage-harness.ts';
import {
  toHex,
  type FencedStoreWriter,
  normalizeFields,
  normalizeRow,
  normalizeReminderRecord,
  createTestRange,
  createReminderRecord,
} from './state-index-harness.ts';

interface ExpectedKeyState {
  readonly key: string;
  fence: Fence;
  isListed: boolean;
  row: IndexRow | undefined;
  times: StateTimes | undefined;
}

const entityTypes = ['k', 'kk'];
const indexNames = ['id', 'by', 'other', 'third'];
const shards = [0, 1, 2];
const keysPerEntityType = 12;

/** Returns the sort key that the cluster gives an ASCII id in the list `id`. */
const idSortKey = (id: string): Uint8Array => Uint8Array.of(5, ...encodeUtf8(id).map((byte) => byte + 2), 0);

export class IndexModel {
  readonly #random: RandomStream;
  /** All entries, in key order. */
  readonly #entries = entityTypes.flatMap((kind) =>
    Array.from({ length: keysPerEntityType }, (_, at): ExpectedKeyState => ({
      key: `${kind}/${at.toString(36)}`,
      fence: { epoch: 0, version: 0 },
      isListed: false,
      row: undefined,
      times: undefined,
    })),
  );

  constructor(seed: number) {
    this.#random = new RandomStream(seed);
  }

  /** Applies a random change to most keys, concurrently. */
  async applyRandomWrites(owner: FencedStoreWriter): Promise<void> {
    const some = this.#entries.filter(() => this.#random.chance(0.7));
    await Promise.all(some.map((entry) => this.#applyRandomWrite(owner, entry)));
  }

  async assertMatchesStore(owner: FencedStoreWriter): Promise<void> {
    const { key, row, times } = this.#random.pick(this.#entries);
    const queries = entityTypes.flatMap((kind) => {
      const entries = this.#entries.filter((entry) => entry.key.startsWith(`${kind}/`));
      const listed = entries.filter(({ isListed }) => isListed);
      return [
        owner.keys(kind).then((keys) =>
          assert.deepEqual(
            keys,
            listed.map((entry) => entry.key),
          ),
        ),
        ...indexNames.map((list) => this.#checkRangeQuery(owner, createTestRange({ kind, list }), listed)),
        this.#checkDueReminders(owner, kind, entries),
      ];
    });
    const [state] = await Promise.all([owner.read(key), ...queries]);
    assert.deepEqual(
      [normalizeRow(state.row), normalizeReminderRecord(state.times)],
      [normalizeRow(row), normalizeReminderRecord(times)],
    );
  }

  async #applyRandomWrite(owner: FencedStoreWriter, entry: ExpectedKeyState): Promise<void> {
    const random = this.#random;
    const { key } = entry;
    const [row, times] = [this.#randomRow(key), this.#nextRandomReminderRecord(entry.times)];
    const kind = random.pick(['save', 'save', 'append', 'append', 'delete', 'putRow', 'putTimes'] as const);
    if (kind === 'putRow') {
      if (entry.isListed) entry.row = row;
      return owner.index.putRow(key, row, entry.fence);
    }
    if (kind === 'putTimes') {
      entry.times = times;
      return owner.putTimes(key, times);
    }
    const options: RowOptions = {
      row: random.pick([row, row, row, 'same', 'same', 'unlisted', undefined] as const),
      times: random.chance(0.4) ? times : undefined,
    };
    entry.isListed = kind !== 'delete' && options.row !== 'unlisted';
    if (!entry.isListed) entry.row = undefined;
    else if (options.row !== 'same') entry.row = options.row && row;
    entry.times = options.times ?? entry.times;
    entry.fence = await owner[kind](key, options);
  }

  #randomRow(key: string): IndexRow {
    const random = this.#random;
    const place = (list: string): Uint8Array =>
      list === 'id' ? idSortKey(key.slice(-1)) : Uint8Array.of(random.below(4), ...encodeUtf8(key));
    const at = random.pick([null, 0, 1, 'text']);
    return {
      fields: { at, ...(random.chance(0.8) && { more: new Date(random.below(3)) }) },
      places: Object.fromEntries(
        indexNames.filter(() => random.chance(0.8)).map((list) => [list, place(list)]),
      ),
      ...(random.chance(0.6) && { isCovering: false }),
    };
  }

  /** Returns a bound at an id's sort key, or just beside it. */
  #randomIdBound(ids: string): Uint8Array {
    const sortKey = idSortKey(ids.charAt(this.#random.below(ids.length)));
    const start = sortKey.subarray(0, -1);
    return this.#random.pick([sortKey, start, Uint8Array.of(...sortKey, 0), Uint8Array.of(...start, 1)]);
  }

  #nextRandomReminderRecord(times: StateTimes | undefined): StateTimes {
    const random = this.#random;
    const revision = (times?.revision ?? 0) + 1;
    if (random.chance(0.25)) return { revision };
    const wake = { shard: random.pick(shards), setMs: random.below(100), count: 2, failed: random.below(3) };
    return createReminderRecord(revision, random.below(10) - 3, wake);
  }

  async #checkRangeQuery(
    { index }: FencedStoreWriter,
    whole: IndexRange,
    listed: readonly ExpectedKeyState[],
  ): Promise<void> {
    const random = this.#random;
    const [from, before] =
      whole.list === 'id'
        ? [this.#randomIdBound('01234'), this.#randomIdBound('789abc')]
        : [Uint8Array.of(random.below(2)), Uint8Array.of(2 + random.below(3))];
    const range = { ...whole, from, before, fields: random.pick([['at'], ['at', 'more']]) };
    const page = { limit: random.pick([2, 100]), descending: random.chance(0.5) };
    const sortKeyOf = ({ row }: ExpectedKeyState): Uint8Array | undefined =>
      row && range.fields.every((field) => field in row.fields) ? row.places[range.list] : undefined;
    const behind = listed.filter((entry) => sortKeyOf(entry) === undefined).map(({ key }) => key);
    const inside = listed
      .map((entry) => ({ ...entry, place: toHex(sortKeyOf(entry) ?? before) }))
      .filter(({ place }) => place >= toHex(from) && place < toHex(before))
      .toSorted((a, b) => (a.place < b.place === page.descending ? 1 : -1));
    const [found, counted] = await Promise.all([index.find(range, page), index.count(range)]);
    assert.deepEqual(
      found.hits.map(({ key, place, fields }) => [key, toHex(place), normalizeFields(fields)]),
      inside
        .slice(0, page.limit)
        .map(({ key, place, row }) => [key, place, row && normalizeFields(row.fields)]),
    );
    assert.equal(counted.count, inside.length);
    for (const result of [found, counted]) assert.deepEqual(result.behind.toSorted(), behind);
  }

  async #checkDueReminders(
    owner: FencedStoreWriter,
    kind: string,
    entries: readonly ExpectedKeyState[],
  ): Promise<void> {
    const queriedShards = shards.filter(() => this.#random.chance(0.8));
    const untilMs = this.#random.below(10);
    const waiting = entries.flatMap(({ key, times }) =>
      times?.wake !== undefined && queriedShards.includes(times.wake.shard)
        ? [{ key, times, ...times.wake }]
        : [],
    );
    const [hits, tallies] = await Promise.all([
      owner.readAllDueHits({ kind, shards: queriedShards, untilMs, limit: 4 }),
      owner.index.tally(kind, queriedShards),
    ]);
    const due = waiting.filter(({ dueMs }) => dueMs <= untilMs).toSorted((a, b) => a.dueMs - b.dueMs);
    assert.deepEqual(
      hits.map(({ wake }) => wake.dueMs),
      due.map(({ dueMs }) => dueMs),
    );
    assert.deepEqual(
      new Map(hits.map((hit) => [hit.key, normalizeReminderRecord(hit)])),
      new Map(due.map(({ key, times }) => [key, normalizeReminderRecord(times)])),
    );
    assert.equal(tallies.length, new Set(waiting.map(({ shard }) => shard)).size);
    for (const { shard, keys, count, failed, setMs } of tallies) {
      const all = waiting.filter((wake) => wake.shard === shard);
      const sum = (field: 'count' | 'failed'): number => all.reduce((total, wake) => total + wake[field], 0);
      assert.deepEqual([keys, count, failed], [all.length, sum('count'), sum('failed')]);
      assert.ok(
        all.every((wake) => wake.setMs <= setMs),
        `the shard ${shard} has a setMs above the reported maximum of ${setMs}`,
      );
    }
  }
}
