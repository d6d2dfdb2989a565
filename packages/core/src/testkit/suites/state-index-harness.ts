// The harness of `stateIndexSuite`. It stops the stores after each case, simulates the owner that writes the
// keys, and has helpers for building index rows, reminder times and queries.

import { strict as assert } from 'node:assert';

import type {
  DuePage,
  DueQuery,
  IndexRange,
  IndexRow,
  RowOptions,
  StateIndex,
  StateTimes,
  Wake,
} from '../../storage/state-index.ts';
import type { Fence, SaveWriteOptions, StateStore, StoredState } from '../../storage/state-store.ts';
import type { CaseDefinition } from '../case-definition.ts';
import { encodeUtf8, StorageHarness } from './storage-harness.ts';
import type { StateStoreFeatures, StateStoreFixture } from './state-store-harness.ts';

export interface StateIndexFeatures extends StateStoreFeatures {
  /** The store has `saveWithin`, and the fixture has `transact`. */
  readonly transactions: boolean;
  /**
   * True if the store can contain data that an earlier version of this library wrote, before stores had
   * indexes. The fixture must then implement `writeAsEarlier`.
   */
  readonly earlier: boolean;
}

export interface StateIndexFixture extends StateStoreFixture {
  /**
   * Runs `work` in a transaction. Commits if it resolves, and otherwise rolls back and rejects with its
   * error. Required for the `transactions` feature.
   */
  readonly transact?: ((work: (transaction: unknown) => Promise<void>) => Promise<void>) | undefined;
  /**
   * Writes a value the way an earlier version of this library, which had no indexes, would: it loads the key
   * in epoch 1 and saves the value as version 1. It is called before the first
   * `make`. Required for the `earlier` feature.
   */
  readonly writeAsEarlier?: ((key: string, value: Uint8Array) => Promise<void>) | undefined;
}

export type IndexCase = CaseDefinition<IndexHarness, keyof StateIndexFeatures>;

export const toHex = (data: Uint8Array): string =>
  Array.from(data, (byte) => byte.toString(16).padStart(2, '0')).join('');

/**
 * Returns a test row for the index named `by`. The argument becomes both the row's `at` field and its sort
 * key.
 */
export const createTestRow = (at: string): IndexRow => ({ fields: { at }, places: { by: encodeUtf8(at) } });

/**
 * Returns a query range for tests. By default it covers the whole index named
 * `by` of the entity type named `k`.
 */
export const createTestRange = (range: Partial<IndexRange> = {}): IndexRange => ({
  kind: 'k',
  list: 'by',
  from: new Uint8Array(0),
  before: Uint8Array.of(255),
  fields: ['at'],
  behindMax: 1_000,
  ...range,
});

export const createReminderRecord = (
  revision: number,
  dueMs: number,
  wake: Partial<Wake> = {},
): StateTimes => ({
  revision,
  wake: { shard: 0, dueMs, setMs: 0, count: 1, failed: 0, notes: encodeUtf8(`due at ${dueMs}`), ...wake },
});

/**
 * Normalizes fields for `deepEqual`, because a store may choose the property order, the prototypes and the
 * byte array classes.
 */
export const normalizeFields = (fields: IndexRow['fields']): unknown => new Map(Object.entries(fields));

export const normalizeRow = (row: IndexRow | undefined): unknown =>
  row && {
    fields: normalizeFields(row.fields),
    places: new Map(Object.entries(row.places).map(([list, place]) => [list, toHex(place)])),
  };

export function normalizeReminderRecord(times: StateTimes | undefined): unknown {
  if (times?.wake === undefined) return times?.revision;
  const { shard, dueMs, setMs, count, failed, notes } = times.wake;
  return { revision: times.revision, shard, dueMs, setMs, count, failed, notes: toHex(notes) };
}

/**
 * Writes to a store as the owner of all keys in one epoch. It tracks the fence (epoch and version) of each
 * key: it loads the key before the first write, and advances the fence after each successful write.
 */
export class FencedStoreWriter {
  readonly store: StateStore;
  readonly index: StateIndex;
  readonly epoch: number;
  readonly #fences = new Map<string, Fence>();

  constructor(store: StateStore, epoch = 1) {
    assert.ok(store.index !== undefined, 'the store has no index');
    this.store = store;
    this.index = store.index;
    this.epoch = epoch;
  }

  async load(key: string): Promise<StoredState> {
    const state = await this.store.load(key, this.epoch);
    this.#fences.set(key, state.fence);
    return state;
  }

  read(key: string): Promise<StoredState> {
    return this.store.read(key);
  }

  save(key: string, options?: SaveWriteOptions): Promise<Fence> {
    return this.write(key, (fence) => this.store.save(key, encodeUtf8('value'), fence, options));
  }

  append(key: string, options?: RowOptions): Promise<Fence> {
    return this.write(key, (fence) => this.store.append(key, encodeUtf8('event'), fence, options));
  }

  delete(key: string, options?: RowOptions): Promise<Fence> {
    return this.write(key, (fence) => this.store.delete(key, fence, options));
  }

  async write(key: string, write: (fence: Fence) => Promise<void>): Promise<Fence> {
    const { version } = this.#fences.get(key) ?? (await this.load(key)).fence;
    const fence = { epoch: this.epoch, version: version + 1 };
    await write(fence);
    this.#fences.set(key, fence);
    return fence;
  }

  async putTimes(key: string, times: StateTimes): Promise<void> {
    if (!this.#fences.has(key)) await this.load(key);
    await this.index.putTimes(key, times, this.epoch);
  }

  /**
   * Queries the index and formats the result as `key@at key@at | key key`: first the matches, then the keys
   * whose index rows are stale. It also checks that `count` returns the same totals.
   */
  async findAndFormat(part?: Partial<IndexRange>): Promise<string> {
    const range = createTestRange(part);
    const [{ hits, behind }, counted] = await Promise.all([
      this.index.find(range, { limit: 1_000 }),
      this.index.count(range),
    ]);
    assert.deepEqual([counted.count, counted.behind.toSorted()], [hits.length, behind.toSorted()]);
    const rows = hits.map(({ key, fields }) => `${key}@${String(fields['at'])}`);
    return [...rows, '|', ...behind.toSorted()].join(' ');
  }

  /** Returns all keys of the entity type, and checks that `countKeys` agrees. */
  async keys(kind = 'k'): Promise<readonly string[]> {
    const [keys, count] = await Promise.all([
      this.index.keys(kind, { limit: 1_000 }),
      this.index.countKeys(kind),
    ]);
    assert.equal(count, keys.length);
    return keys;
  }

  /**
   * Returns the hits of a `due` query, collected from all result pages. By default, the query covers all due
   * times in shard 0.
   */
  async readAllDueHits(part: Partial<DueQuery> = {}): Promise<DuePage['hits']> {
    const query = { kind: 'k', shards: [0], untilMs: Number.MAX_SAFE_INTEGER, limit: 1_000, ...part };
    const all: DuePage['hits'][number][] = [];
    for (let after = query.after, pages = 0; pages < 1_000; pages += 1) {
      const { hits, next } = await this.index.due({ ...query, after });
      assert.ok(hits.length <= query.limit, `a page has ${hits.length} hits, which exceeds the limit`);
      all.push(...hits);
      if (next === undefined) return all;
      after = next;
    }
    return assert.fail('pagination did not end after 1,000 pages');
  }

  /** Returns the hits of a `due` query, formatted as `key@dueMs#revision`, earliest first. */
  async formatDueHits(part?: Partial<DueQuery>): Promise<string> {
    const hits = await this.readAllDueHits(part);
    return hits.map(({ key, revision, wake }) => `${key}@${wake.dueMs}#${revision}`).join(' ');
  }
}

export class IndexHarness extends StorageHarness<StateStore, StateIndexFixture> {
  async startOwner(epoch = 1): Promise<FencedStoreWriter> {
    const store = this.make();
    await store.start();
    return new FencedStoreWriter(store, epoch);
  }
}

/** Returns the `run` of a case that begins with a started store and its owner. */
export function withOwner(
  run: (owner: FencedStoreWriter, harness: IndexHarness) => Promise<void>,
): IndexCase['run'] {
  return async (harness) => run(await harness.startOwner(), harness);
}
