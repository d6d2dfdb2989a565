// Lets the leader detect shard moves that their owners have postponed because handlers are still running. The
// shard table doesn't record that, so a move counts as postponed when two consecutive periodic checks find it
// unfinished.

import type { Shard, ShardTable } from './shard-table.ts';

export class PendingMoves {
  readonly #table: Pick<ShardTable, 'shards'>;
  /** The entity types that had unfinished shard moves when their placement was last computed. */
  readonly #typesWithMoves = new Set<string>();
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
    const types = new Set<string>();
    for (const type of this.#typesWithMoves)
      for (const shard of this.#table.shards(type)) {
        if (shard.next === undefined || this.#postponedShards.has(shard)) continue;
        if (this.#shardsSeenMoving.has(shard)) {
          this.#postponedShards.add(shard);
          types.add(type);
        } else this.#shardsSeenMoving.add(shard);
      }
    return types;
  }

  /**
   * Returns how many of the entity type's shard moves are postponed, and starts or stops monitoring the type.
   * Call it whenever the type's placement is computed.
   */
  countPostponedMoves(type: string): number {
    const moving = this.#table.shards(type).filter(({ next }) => next !== undefined);
    if (moving.length > 0) this.#typesWithMoves.add(type);
    else this.#typesWithMoves.delete(type);
    return moving.filter((shard) => this.#postponedShards.has(shard)).length;
  }
}
