// Tracks the entity types whose shard placement the leader has to recompute. A type that needs no move is
// skipped until its shards or hosts change, so the cost of a reconciliation doesn't grow with the number of
// types. Each type is balanced by itself first. The hosts' totals are evened out only when no shard is moving,
// because earlier moves for the totals would have to be undone.

import type { Host } from './host.ts';
import type { ChangedKinds } from './entity-type-spec.ts';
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
    const changed = [...this.#pendingKinds];
    for (const name of changed) this.#recount(name, hosts);
    const moves = this.#planPendingKinds(hosts);
    return moves.length > 0 || this.#movingKinds.size > 0 ? moves : this.#planTotals(hosts, changed);
  }

  #recount(name: string, hosts: readonly Host[]): void {
    const [kind, shards] = [this.#table.kinds.get(name), this.#table.shards(name)];
    this.#totals.recount(name, shards, kind === undefined ? [] : eligibleHosts(kind, hosts));
    if (countActiveMoves(name, shards, this.#loadAdvisor) > 0) this.#movingKinds.add(name);
    else this.#movingKinds.delete(name);
  }

  #planPendingKinds(hosts: readonly Host[]): readonly Move[] {
    const moves: Move[] = [];
    for (const name of [...this.#pendingKinds]) {
      if (moves.length >= movesPerCommand) break;
      this.#pendingKinds.delete(name);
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
    for (const names of [changed, this.#table.kinds.keys()])
      for (const name of names) {
        if (moves.length >= movesPerCommand || this.#totals.isEven(hostsWithTypes)) return moves;
        // A singleton (a type with one shard) is left out, because applications rely on it staying on its node.
        if (this.#table.kinds.get(name)?.shards !== 1 && !this.#pendingKinds.has(name))
          moves.push(...this.#plan(name, hosts, true));
      }
    return moves;
  }

  #plan(name: string, hosts: readonly Host[], evensTotals: boolean): readonly Move[] {
    const [kind, shards] = [this.#table.kinds.get(name), this.#table.shards(name)];
    if (kind === undefined) return [];
    const moves = planPlacement({
      kind,
      shards,
      hosts,
      loadAdvisor: this.#loadAdvisor,
      totals: this.#totals,
      evensTotals,
    });
    if (moves.length > 0) this.#pendingKinds.add(name);
    return moves;
  }
}
