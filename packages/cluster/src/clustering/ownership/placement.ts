// Computes the shard assignments of one entity type from the shard table and the healthy hosts. A shard moves
// only if the load requires it, or if the hosts' shard counts differ by more than one, for this type or over
// all types. Only a few shards move at a time.

import type { Metadata } from '@actor/core';
import { homeOf } from '@actor/core/internal';
import type { Shard } from './shard-table.ts';
import { ShardTotals, countShardsByHost } from './shard-totals.ts';
import type { EntityTypeSpec } from './entity-type-spec.ts';
import { hostsEntityType, type Host, noStateVersion, stateVersionOf } from './host.ts';
import type { Move } from './table-command.ts';
import { type OwnerTargets, targetHosts, targetsByOwner } from './target-hosts.ts';

/** The maximum number of concurrent moves for one entity type. */
export const concurrentMovesMax = 8;

/**
 * The reason for a move. `forced` means that the shard has no owner, or that its owner is no longer eligible.
 */
export type MoveReason = 'load' | 'count' | 'forced';

/** The hooks through which load balancing influences placement. */
export interface LoadAdvisor {
  /** True if no host has come or gone for so long that no deploy is in progress. */
  readonly areHostsSettled?: boolean;
  /**
   * Returns the moves that would balance the load. Each applies only if the shard is still in the move's
   * epoch.
   */
  plannedMoves(type: string): readonly Move[];
  /** Returns true if the shard may move just to balance the shard counts. */
  allowsCountBalancingMove(type: string, shard: number, from: number, to: number): boolean;
  /**
   * Returns the hosts that have capacity for a shard that must be assigned. The result has at least one host
   * and keeps the given order.
   */
  hostsWithCapacity(type: string, shard: number, hosts: readonly Host[]): readonly Host[];
  /** Returns true if the host would have almost no idle time left with the shard. */
  wouldSaturate?(type: string, shard: number, host: number): boolean;
  /**
   * Returns how many of the entity type's shard moves their owners have postponed. These don't count against
   * `concurrentMovesMax`.
   */
  postponed?(type: string): number;
  /** Records a planned move. It is called before the next move is considered. */
  recordMove(move: Move, from: number | undefined, reason: MoveReason): void;
}

export interface PlacementInput {
  readonly spec: EntityTypeSpec;
  readonly shards: readonly Shard[];
  /** The hosts that hold a valid lease. */
  readonly hosts: readonly Host[];
  /**
   * The load balancer that influences the placement.
   * @defaultValue shards are balanced only by their number per host
   */
  readonly loadAdvisor?: LoadAdvisor | undefined;
  /** The hosts' shard counts over all entity types. The planned moves are added to them. */
  readonly totals?: ShardTotals;
  /** Whether a shard may also move to even out `totals`, as long as its own type stays balanced. */
  readonly evensTotals?: boolean;
}

/**
 * Returns the next moves: an owner for every unowned shard, and a limited number of moves that improve the
 * balance.
 */
export function planPlacement(input: PlacementInput): readonly Move[] {
  const { spec, shards, hosts, loadAdvisor, totals = new ShardTotals(), evensTotals = false } = input;
  const eligible = eligibleHosts(spec, hosts);
  if (eligible.length === 0) return [];
  const byVersion = targetHosts(spec.name, eligible, loadAdvisor?.areHostsSettled);
  const counts = countShardsByHost(shards, eligible);
  const countOf = (id: number): number => counts.get(id) ?? 0;
  const candidates = homeFirst(spec.name, byVersion.preferred);
  const targetsFor = targetsByOwner(spec.name, { ...byVersion, preferred: candidates }, hosts);
  const compare = (one: number, other: number): number =>
    countOf(one) - countOf(other) || totals.of(one) - totals.of(other);
  const withFewestShards = (among: readonly Host[]): number =>
    among.reduce((best, host) => (compare(host.id, best.id) < 0 ? host : best)).id;
  // To even out the totals, only a host above the average gives up a shard. Any other would get one back
  // later.
  const averageTotal = eligible.reduce((sum, { id }) => sum + totals.of(id), 0) / eligible.length;
  const improvesBalance = (from: number, to: number): boolean => {
    const surplus = countOf(from) - countOf(to);
    if (surplus !== 1 || !evensTotals) return surplus >= 2;
    return totals.of(from) > averageTotal && totals.of(from) - totals.of(to) >= 2;
  };
  const moves = new Map<number, Move>();
  const move = (number: number, { epoch, owner }: Shard, to: number, reason: MoveReason): void => {
    const one: Move = [spec.name, number, epoch, to];
    moves.set(number, one);
    loadAdvisor?.recordMove(one, owner, reason);
    totals.recordMove(spec.name, owner, to);
    counts.set(to, countOf(to) + 1);
    if (owner !== undefined && counts.has(owner)) counts.set(owner, countOf(owner) - 1);
  };
  const force = (number: number, shard: Shard): void => {
    const targets = forcedMoveTargets(input, number, targetsFor(shard.owner));
    move(number, shard, withFewestShards(targets), 'forced');
  };
  for (const [number, shard] of shards.entries()) if (shard.owner === undefined) force(number, shard);
  const limit = moves.size + concurrentMovesMax - countActiveMoves(spec.name, shards, loadAdvisor);
  // The shards of a draining or otherwise ineligible host move first. Balancing moves would slow the drain
  // down, and would fill the hosts that have yet to take these shards.
  const ineligible = new Set(hosts.map(({ id }) => id).filter((id) => !counts.has(id)));
  for (const [number, shard] of shards.entries()) {
    const { owner, next } = shard;
    if (moves.size >= limit) break;
    if (owner !== undefined && next === undefined && ineligible.has(owner)) force(number, shard);
  }
  for (const [, number, epoch, to] of loadAdvisor?.plannedMoves(spec.name) ?? []) {
    const shard = shards[number];
    const isAsPlanned = shard?.epoch === epoch && shard.next === undefined && !moves.has(number);
    if (isAsPlanned && moves.size < limit && byVersion.capable.some(({ id }) => id === to))
      move(number, shard, to, 'load');
  }
  // First move shards from the hosts that have more than their share. Any other host would need to get a
  // shard back later.
  for (const keptCount of [shards.length / eligible.length, 0])
    for (const [number, shard] of shards.entries()) {
      const { owner, next } = shard;
      if (moves.size >= limit) break;
      if (owner === undefined || next !== undefined || moves.has(number) || countOf(owner) <= keptCount)
        continue;
      const targets = targetsFor(owner).preferred.filter(
        ({ id }) =>
          improvesBalance(owner, id) &&
          loadAdvisor?.allowsCountBalancingMove(spec.name, number, owner, id) !== false,
      );
      if (targets.length > 0) move(number, shard, withFewestShards(targets), 'count');
    }
  return [...moves.values()];
}

/** Starts each entity type at a different host, so that singletons (types with one shard) don't all land on one. */
function homeFirst(type: string, hosts: readonly Host[]): readonly Host[] {
  const index = homeOf(
    type,
    hosts.map(({ nodeId }) => nodeId),
  );
  return [...hosts.slice(index, index + 1), ...hosts.toSpliced(index, 1)];
}

/** Returns the hosts that may take a shard that has to move: the preferred ones, unless it would saturate all of them. */
function forcedMoveTargets(
  { spec, loadAdvisor }: PlacementInput,
  number: number,
  { preferred, ifSaturated }: OwnerTargets,
): readonly Host[] {
  if (loadAdvisor === undefined) return preferred;
  const areSaturated = preferred.every(({ id }) => loadAdvisor.wouldSaturate?.(spec.name, number, id));
  return loadAdvisor.hostsWithCapacity(spec.name, number, areSaturated ? ifSaturated : preferred);
}

/** Returns the number of the entity type's moves that are in progress and not postponed. */
export function countActiveMoves(type: string, shards: readonly Shard[], loadAdvisor?: LoadAdvisor): number {
  const moving = shards.filter(({ next }) => next !== undefined).length;
  return Math.max(0, moving - (loadAdvisor?.postponed?.(type) ?? 0));
}

/** Returns the hosts that may own shards of the entity type. */
export function eligibleHosts(spec: EntityTypeSpec, hosts: readonly Host[]): readonly Host[] {
  const willing = hosts.filter(
    (host) => hostsEntityType(host, spec.name) && hasMetadata(host.metadata, spec.where),
  );
  const able = willing.filter((host) => stateVersionOf(host, spec.name) !== noStateVersion);
  // If a database fails for every host, an owner can at least give its error to the callers. Replicas are
  // different: each host registers before its first read, and one of them may need minutes longer than the
  // others.
  return able.length === 0 && spec.group === undefined ? willing : able;
}

export function hasMetadata(metadata: Metadata, wanted: Metadata): boolean {
  return Object.entries(wanted).every(([name, value]) => metadata[name] === value);
}
