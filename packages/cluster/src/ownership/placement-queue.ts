// Tracks the entity types whose shard placement the leader has to recompute. A type that needs no move is
// skipped until its shards or hosts change, so the cost of a reconciliation doesn't grow with the number of
// types. Each type is balanced by itself first. The hosts' totals are evened out only when no shard is moving,
// because earlier moves for the totals would have to be undone.

import type { Host } from './host.ts';
import type { ChangedKinds } from './entity-type-spec.ts';
import { countActiveMoves, type LoadAdvisor, planPlacement } from './placement.ts';
import type { ShardTable } from './shard-table.ts';
import { ShardTotals } from './shard-totals.ts';
import type { Move } from './table-command.ts';

/**
 * The number of shard moves after which the leader adds no more entity types to one `assign` command.
 * Applying a larger command would block every node's event loop for too long.
 */
const movesPerCommand = 4_096;

export class PlacementQueue {
  readonly #table: Pick<ShardTable, 'kinds' | 'shards'>;
  readonly #loadAdvisor: LoadAdvisor | undefined;
  /** The names of the pending entity types, in the order in which they will be placed. */
  readonly #pendingKinds = new Set<string>();
  readonly #totals = new ShardTotals();
  readonly #movingKinds = new Set<string>();
  /**
   * The ids of the hosts used in the last placement. It is undefined when every entity type must be placed
   * again.
   */
  #lastHostIds: string | undefined;

  constructor(table: Pick<ShardTable, 'kinds' | 'shards'>, loadAdvisor?: LoadAdvisor) {
    this.#table = table;
    this.#loadAdvisor = loadAdvisor;
  }

  add(kinds: ChangedKinds): void {
    if (kinds === undefined) this.#lastHostIds = undefined;
    else for (const name of kinds) this.#pendingKinds.add(name);
  }

  /**
   * Returns the shard moves for the next `assign` command. An entity type that produced moves is queued
   * again, so that its placement is rechecked if the command is lost.
   */
  takeMoves(hosts: readonly Host[]): readonly Move[] {
    const { kinds } = this.#table;
    const hostIds = hosts.map(({ id }) => id).join();
    if (hostIds !== this.#lastHostIds) for (const name of kinds.keys()) this.#pendingKinds.add(name);
    this.#lastHostIds = hostIds;
    if (this.#pendingKinds.size === 0) return [];
    for (const name of this.#pendingKinds) this.#recount(name);
    const moves = this.#planPendingKinds(hosts, false);
    const totals = hosts.map(({ id }) => this.#totals.of(id));
    if (moves.length > 0 || this.#movingKinds.size > 0 || Math.max(...totals) - Math.min(...totals) < 2)
      return moves;
    // A singleton (a type with one shard) is left out, because applications rely on it staying on its node.
    for (const { name, shards } of kinds.values()) if (shards > 1) this.#pendingKinds.add(name);
    return this.#planPendingKinds(hosts, true);
  }

  #recount(name: string): void {
    const shards = this.#table.shards(name);
    this.#totals.recount(name, shards);
    if (countActiveMoves(name, shards, this.#loadAdvisor) > 0) this.#movingKinds.add(name);
    else this.#movingKinds.delete(name);
  }

  #planPendingKinds(hosts: readonly Host[], evensTotals: boolean): readonly Move[] {
    const shared = { hosts, loadAdvisor: this.#loadAdvisor, totals: this.#totals, evensTotals };
    const moving = new Map<string, readonly Move[]>();
    let count = 0;
    for (const name of this.#pendingKinds) {
      if (count >= movesPerCommand) break;
      this.#pendingKinds.delete(name);
      const kind = this.#table.kinds.get(name);
      if (kind === undefined) continue;
      const moves = planPlacement({ ...shared, kind, shards: this.#table.shards(name) });
      if (moves.length > 0) moving.set(name, moves);
      count += moves.length;
    }
    for (const name of moving.keys()) this.#pendingKinds.add(name);
    return [...moving.values()].flat();
  }
}
