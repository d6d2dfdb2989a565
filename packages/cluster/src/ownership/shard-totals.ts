// Counts the shards of each host over all entity types, so that placement can balance the types together.
// A shard that is moving counts for its next owner.

import type { Shard } from './shard-table.ts';

export class ShardTotals {
  readonly #countsByKind = new Map<string, Map<number, number>>();
  readonly #totals = new Map<number, number>();

  of(host: number): number {
    return this.#totals.get(host) ?? 0;
  }

  /** Replaces the counts of one entity type, including its planned moves, with those of the shard table. */
  recount(kind: string, shards: readonly Shard[]): void {
    for (const [host, count] of this.#countsByKind.get(kind) ?? []) add(this.#totals, host, -count);
    this.#countsByKind.delete(kind);
    for (const { owner, next } of shards) this.recordMove(kind, undefined, next ?? owner);
  }

  recordMove(kind: string, from: number | undefined, to: number | undefined): void {
    const counts = this.#countsByKind.get(kind) ?? new Map<number, number>();
    this.#countsByKind.set(kind, counts);
    for (const map of [counts, this.#totals]) {
      if (from !== undefined) add(map, from, -1);
      if (to !== undefined) add(map, to, 1);
    }
  }
}

function add(counts: Map<number, number>, host: number, change: number): void {
  const count = (counts.get(host) ?? 0) + change;
  if (count === 0) counts.delete(host);
  else counts.set(host, count);
}
