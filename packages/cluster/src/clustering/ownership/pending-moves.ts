// Lets the leader detect shard moves that their owners have postponed because handlers are still running. The
// shard table doesn't record that, so a move counts as postponed when two consecutive periodic checks find it
// unfinished.

import type { Shard, ShardTable } from './shard-table.ts';

export class PendingMoves {
  readonly #table: Pick<ShardTable, 'shards'>;
  /** The entity types that had unfinished shard moves when their placement was last computed. */
  readonly #kindsWithMoves = new Set<string>();
  /**
   * The shards that were moving at a periodic check. The shard table replaces a shard's object on each
   * change. So if a later check finds the same object, that move is still unfinished.
   */
  readonly #shardsSeenMoving = new WeakSet<Shard>();
  readonly #postponedShards = new WeakSet<Shard>();

  constructor(table: Pick<ShardTable, 'shards'>) {
    this.#table = table;
  }

  /**
   * Checks the unfinished moves, and returns the entity types that have newly postponed ones. Call it once
   * per measurement interval.
   */
  detectPostponedMoves(): ReadonlySet<string> {
    const kinds = new Set<string>();
    for (const kind of this.#kindsWithMoves)
      for (const shard of this.#table.shards(kind)) {
        if (shard.next === undefined || this.#postponedShards.has(shard)) continue;
        if (this.#shardsSeenMoving.has(shard)) {
          this.#postponedShards.add(shard);
          kinds.add(kind);
        } else this.#shardsSeenMoving.add(shard);
      }
    return kinds;
  }

  /**
   * Returns how many of the entity type's shard moves are postponed, and starts or stops monitoring the type.
   * Call it whenever the type's placement is computed.
   */
  countPostponedMoves(kind: string): number {
    const moving = this.#table.shards(kind).filter(({ next }) => next !== undefined);
    if (moving.length > 0) this.#kindsWithMoves.add(kind);
    else this.#kindsWithMoves.delete(kind);
    return moving.filter((shard) => this.#postponedShards.has(shard)).length;
  }
}
