// An index of the pending reminder times of one entity type, by shard and due time.

import { assert } from '../../errors.ts';
import { compareCodePoints, firstOf, SortedList } from '../sorted-list.ts';
import type { DuePage, DueQuery, ShardTally, Wake } from '../state-index.ts';
import { fromLatin1 } from '../state-listing.ts';
import { decodeTimes } from '../state-times.ts';

interface DuePosition {
  readonly dueMs: number;
  readonly name: string;
}

interface DueEntry extends DuePosition {
  readonly times: string;
}

interface ShardDueList {
  readonly waiting: SortedList<DueEntry>;
  count: number;
  failed: number;
  setMs: number;
}

/** The size limit of a page. The entry that reaches the limit is the last one on the page. */
const pageMaxBytes = 4_194_304;

const compareDuePositions = (a: DuePosition, b: DuePosition): number =>
  a.dueMs - b.dueMs || compareCodePoints(a.name, b.name);

export class DueTimeIndex {
  /** The shards that have pending reminders. */
  readonly #shards = new Map<number, ShardDueList>();

  get isEmpty(): boolean {
    return this.#shards.size === 0;
  }

  copy(): DueTimeIndex {
    const copy = new DueTimeIndex();
    for (const [number, shard] of this.#shards)
      copy.#shards.set(number, { ...shard, waiting: shard.waiting.copy() });
    return copy;
  }

  addOrDeleteEntry(operation: 'add' | 'delete', name: string, times: string): void {
    const { wake } = decodeNextDueTime(times);
    const shard = this.#shards.get(wake.shard) ?? createShardDueList(wake);
    const sign = operation === 'add' ? 1 : -1;
    shard.waiting[operation]({ dueMs: wake.dueMs, name, times });
    shard.count += sign * wake.count;
    shard.failed += sign * wake.failed;
    shard.setMs = Math.max(shard.setMs, wake.setMs);
    if (shard.waiting.size === 0) this.#shards.delete(wake.shard);
    else this.#shards.set(wake.shard, shard);
  }

  findDuePage({ shards, untilMs, after, limit }: DueQuery): DuePage {
    const last = after === undefined ? undefined : (JSON.parse(after) as DuePosition);
    const isBeforeCursor = (item: DueEntry): boolean =>
      last !== undefined && compareDuePositions(item, last) <= 0;
    const sources = [...new Set(shards)].map(
      (shard) => this.#shards.get(shard)?.waiting.from(isBeforeCursor) ?? [],
    );
    const found = firstOf(
      sources.map((source) => takeEntriesDueBy(source, untilMs)),
      compareDuePositions,
      limit + 1,
    );
    let bytes = 0;
    const page = found
      .slice(0, limit)
      .filter(({ times }) => (bytes += times.length) - times.length < pageMaxBytes);
    const end = page.length < found.length ? page.at(-1) : undefined;
    return {
      hits: page.map(({ name, times }) => ({ key: name, ...decodeNextDueTime(times) })),
      next: end && JSON.stringify({ dueMs: end.dueMs, name: end.name }),
    };
  }

  summarizeShards(shards: readonly number[]): ShardTally[] {
    return [...new Set(shards)].flatMap((shard) => {
      const found = this.#shards.get(shard);
      if (found === undefined) return [];
      const { waiting, ...sums } = found;
      return { shard, keys: waiting.size, ...sums };
    });
  }
}

const createShardDueList = ({ setMs }: Wake): ShardDueList => ({
  waiting: new SortedList<DueEntry>(compareDuePositions),
  count: 0,
  failed: 0,
  setMs,
});

function decodeNextDueTime(times: string): { readonly revision: number; readonly wake: Wake } {
  const { revision, wake } = decodeTimes(fromLatin1(times));
  assert(wake !== undefined, 'only times with a wake are listed');
  return { revision, wake };
}

function* takeEntriesDueBy(items: Iterable<DueEntry>, untilMs: number): Iterable<DueEntry> {
  for (const item of items) {
    if (item.dueMs > untilMs) return;
    yield item;
  }
}
