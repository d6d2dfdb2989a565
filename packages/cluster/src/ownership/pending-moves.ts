// Tells the leader which moves their owners have postponed, because handlers are running. The table doesn't record that. A move counts as
// postponed when two reviews in a row have found it unfinished.

import type { Shard, ShardTable } from './shard-table.ts';

export class PendingMoves {
  readonly #table: Pick<ShardTable, 'kinds' | 'shards'>;
  /** The table replaces a shard's object with each change, so the same object means the same move. */
  readonly #seenOnce = new WeakSet<Shard>();
  readonly #seenTwice = new WeakSet<Shard>();

  constructor(table: Pick<ShardTable, 'kinds' | 'shards'>) {
    this.#table = table;
  }

  /** Call it once in each interval. Returns the entity types that have newly postponed moves. */
  review(): ReadonlySet<string> {
    const kinds = new Set<string>();
    for (const kind of this.#table.kinds.keys())
      for (const shard of this.#table.shards(kind)) {
        if (shard.next === undefined || this.#seenTwice.has(shard)) continue;
        if (this.#seenOnce.has(shard)) {
          this.#seenTwice.add(shard);
          kinds.add(kind);
        } else this.#seenOnce.add(shard);
      }
    return kinds;
  }

  postponed(kind: string): number {
    return this.#table.shards(kind).filter((shard) => this.#seenTwice.has(shard)).length;
  }
}
