// Tracks the entity types whose shard placement the leader has to recompute. A type that needs no move is
// skipped until its shards or hosts change, so the cost of a reconciliation doesn't grow with the number of
// types. Each type is balanced by itself first. The hosts' totals are evened out only when no shard is moving,
// because earlier moves for the totals would have to be undone.

import type { Host } from './host.ts';
import type { ChangedTypes } from './entity-type-spec.ts';
import { countActiveMoves, eligibleHosts, type LoadAdvisor, planPlacement } from './placement.ts';
import type { ShardTable } from './shard-table.ts';
import { ShardTotals } from './shard-totals.ts';
import type { Move } from './table-command.ts';

/**
 * The number of shard moves after which the leader adds no more entity types to one `assign` command.
 * Applying a larger command would block every node's event loop for too long.
 */
const movesPerCommand = 4_096;

export class PlacementQueue {
  readonly #table: Pick<ShardTable, 'types' | 'shards'>;
  readonly #loadAdvisor: LoadAdvisor | undefined;
  /** The names of the pending entity types, in the order in which they will be placed. */
  readonly #pendingTypes = new Set<string>();
  readonly #totals = new ShardTotals();
  readonly #movingTypes = new Set<string>();
  /**
   * The ids of the hosts used in the last placement. It is undefined when every entity type must be placed
   * again.
   */
  #lastHostIds: string | undefined;

  constructor(table: Pick<ShardTable, 'types' | 'shards'>, loadAdvisor?: LoadAdvisor) {
    this.#table = table;
    this.#loadAdvisor = loadAdvisor;
  }

  add(types: ChangedTypes): void {
    if (types === undefined) this.#lastHostIds = undefined;
    else for (const name of types) this.#pendingTypes.add(name);
  }

  /**
   * Returns the shard moves for the next `assign` command. An entity type that produced moves is queued
   * again, so that its placement is rechecked if the command is lost.
   */
  takeMoves(hosts: readonly Host[]): readonly Move[] {
    const { types } = this.#table;
    const hostIds = hosts.map(({ id }) => id).join();
    if (hostIds !== this.#lastHostIds) for (const name of types.keys()) this.#pendingTypes.add(name);
    this.#lastHostIds = hostIds;
    if (this.#pendingTypes.size === 0) return [];
    const changed = [...this.#pendingTypes];
    for (const name of changed) this.#recount(name, hosts);
    const moves = this.#planPendingTypes(hosts);
    return moves.length > 0 || this.#movingTypes.size > 0 ? moves : this.#planTotals(hosts, changed);
  }

  #recount(name: string, hosts: readonly Host[]): void {
    const [spec, shards] = [this.#table.types.get(name), this.#table.shards(name)];
    this.#totals.recount(name, shards, spec === undefined ? [] : eligibleHosts(spec, hosts));
    if (countActiveMoves(name, shards, this.#loadAdvisor) > 0) this.#movingTypes.add(name);
    else this.#movingTypes.delete(name);
  }

  #planPendingTypes(hosts: readonly Host[]): readonly Move[] {
    const moves: Move[] = [];
    for (const name of [...this.#pendingTypes]) {
      if (moves.length >= movesPerCommand) break;
      this.#pendingTypes.delete(name);
      for (const move of this.#plan(name, hosts, false)) moves.push(move);
    }
    return moves;
  }

  /**
   * Plans the moves that even out the hosts' shard counts over all types. It tries the types that have just changed
   * first, so that adding a type moves no shards of the others.
   */
  #planTotals(hosts: readonly Host[], changed: readonly string[]): readonly Move[] {
    const hostsWithTypes = hosts.filter(({ kinds }) => kinds.length > 0);
    const moves: Move[] = [];
    for (const names of [changed, this.#table.types.keys()])
      for (const name of names) {
        if (moves.length >= movesPerCommand || this.#totals.isEven(hostsWithTypes)) return moves;
        // A singleton (a type with one shard) is left out, because applications rely on it staying on its node.
        if (this.#table.types.get(name)?.shards !== 1 && !this.#pendingTypes.has(name))
          moves.push(...this.#plan(name, hosts, true));
      }
    return moves;
  }

  #plan(name: string, hosts: readonly Host[], evensTotals: boolean): readonly Move[] {
    const [spec, shards] = [this.#table.types.get(name), this.#table.shards(name)];
    if (spec === undefined) return [];
    const moves = planPlacement({
      spec,
      shards,
      hosts,
      loadAdvisor: this.#loadAdvisor,
      totals: this.#totals,
      evensTotals,
    });
    if (moves.length > 0) this.#pendingTypes.add(name);
    return moves;
  }
}
