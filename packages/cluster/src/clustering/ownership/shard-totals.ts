// Counts the shards of each host over all entity types, so that placement can balance the types together. For each
// type, the lowest count among its hosts is subtracted: 5, 5 and 6 shards count as 0, 0 and 1. A type that only some
// hosts run, as during a deploy, therefore moves no shards of other types. A moving shard counts for its next owner.

import type { Host } from './host.ts';
import type { Shard } from './shard-table.ts';

/** Returns the number of shards of each of the hosts, by host id. A moving shard counts for its next owner. */
export function countShardsByHost(shards: readonly Shard[], hosts: readonly Host[]): Map<number, number> {
  const counts = new Map(hosts.map(({ id }) => [id, 0]));
  for (const { owner, next } of shards) {
    const holder = next ?? owner;
    if (holder !== undefined && counts.has(holder)) add(counts, holder, 1);
  }
  return counts;
}

export class ShardTotals {
  readonly #countsByType = new Map<string, Map<number, number>>();
  readonly #totals = new Map<number, number>();

  of(host: number): number {
    return this.#totals.get(host) ?? 0;
  }

  /** Returns true if no host has two shards more than another. */
  isEven(hosts: readonly Host[]): boolean {
    const totals = hosts.map(({ id }) => this.of(id));
    return Math.max(...totals) - Math.min(...totals) < 2;
  }

  /**
   * Replaces the counts of one entity type, including its planned moves, with those of the shard table.
   * @param hosts - The hosts that may own the type's shards.
   */
  recount(type: string, shards: readonly Shard[], hosts: readonly Host[]): void {
    for (const [host, count] of this.#countsByType.get(type) ?? []) add(this.#totals, host, -count);
    const all = countShardsByHost(shards, hosts);
    const share = Math.min(...all.values());
    const counts = new Map(Array.from(all, ([host, count]) => [host, count - share]));
    for (const [host, count] of counts) add(this.#totals, host, count);
    this.#countsByType.set(type, counts);
  }

  recordMove(type: string, from: number | undefined, to: number): void {
    for (const counts of [this.#countsByType.get(type) ?? new Map<number, number>(), this.#totals]) {
      if (from !== undefined) add(counts, from, -1);
      add(counts, to, 1);
    }
  }
}

function add(counts: Map<number, number>, host: number, change: number): void {
  const count = (counts.get(host) ?? 0) + change;
  if (count === 0) counts.delete(host);
  else counts.set(host, count);
}
