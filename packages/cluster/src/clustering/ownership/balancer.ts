// Load-based shard balancing on the leader. Once per interval, the balancer plans which shards to move off
// busy hosts, and `planPlacement` carries out the plan.
//
// `planPlacement` also moves shards to give every host the same number, which could undo the plan. So the
// balancer allows such a move only if its target has less load, and hasn't recently been busy with that
// entity type. Balancing by load is disabled while any host can't report its load.

import type { Counter, Logger, Runtime } from '@actor/core';
import type { PeerIdentity } from '@actor/core/plugin';
import type { LoadReport } from '../load/load-report.ts';
import { consecutiveMeasurementsMin, lightLoadThreshold, type LoadRules } from '../load/load-rules.ts';
import type { EntityTypeSpec } from './entity-type-spec.ts';
import { type Host, noStateVersion } from './host.ts';
import { HostLoads, shardKey } from '../load/host-loads.ts';
import { eligibleHosts, type MoveReason, type LoadAdvisor } from './placement.ts';
import { PendingMoves } from './pending-moves.ts';
import {
  type MovableShard,
  type MeasuredHost,
  type RebalanceMove,
  planRebalance,
  imbalanceRatio,
} from '../load/rebalance-plan.ts';
import type { ShardTable } from './shard-table.ts';
import type { Move } from './table-command.ts';
import { preferredForShard, targetHosts } from './target-hosts.ts';
import { memoize } from '../../primitives/memoize.ts';

export interface BalancerOptions {
  readonly table: Pick<ShardTable, 'hosts' | 'types' | 'shards'>;
  readonly rules: LoadRules;
  readonly runtime: Pick<Runtime, 'monotonicMs'>;
  readonly logger: Logger;
  readonly moves: Counter;
}

/**
 * The bounds of the time for which a shard stays in place after it was moved to balance the load, in
 * measurement intervals. The time doubles whenever the shard is moved again soon afterwards.
 */
const [cooldownMinIntervals, cooldownMaxIntervals] = [12, 720];
/** The load above which a host's calls queue up during ordinary bursts. */
const saturatedLoad = 0.8;
/** The time without a new or lost host after which a deploy counts as paused. */
const hostsSettleMs = 120_000;

export class Balancer implements LoadAdvisor {
  /** The number of moves that this node has committed as the leader, by reason. */
  readonly moveCounts: Record<MoveReason, number> = { load: 0, count: 0, forced: 0 };
  readonly #options: BalancerOptions;
  readonly #loads: HostLoads;
  readonly #pendingMoves: PendingMoves;
  #plannedMovesByShard = new Map<string, Move>();
  readonly #cooldowns = new Map<string, { readonly untilMs: number; readonly forMs: number }>();
  /**
   * The entity types for which the balancer has blocked a move that would even out shard counts. Their
   * placement is retried later.
   */
  readonly #deferredEntityTypes = new Set<string>();
  readonly #moveReasons = new WeakMap<Move, MoveReason>();
  #lastPlannedAtMs = -Infinity;
  /** The end of the first start or warm-up for which a move waits. */
  #retryAtMs = Infinity;
  #isEnabled = false;
  #hosts = { ids: '', sinceMs: 0, areSettled: false };

  constructor(options: BalancerOptions) {
    this.#options = options;
    this.#loads = new HostLoads(options.rules.intervalMs);
    this.#pendingMoves = new PendingMoves(options.table);
  }

  get areHostsSettled(): boolean {
    return this.#hosts.areSettled;
  }

  /** Records a host's load report. Returns the entity types whose shard placement must be recomputed. */
  recordReport(
    { nodeId, incarnation }: Pick<PeerIdentity, 'nodeId' | 'incarnation'>,
    report: LoadReport,
  ): ReadonlySet<string> {
    const { table, runtime } = this.#options;
    const id = report.host;
    const host = table.hosts.get(id);
    // Ignore a report whose host id belongs to another node or incarnation. An unknown host id is accepted,
    // because the host's registration may be newer than this copy of the table.
    if (host !== undefined && (host.nodeId !== nodeId || host.incarnation !== incarnation)) return new Set();
    const isFirst = this.#loads.loadOf(id) === undefined;
    this.#loads.recordReport(id, report, runtime.monotonicMs());
    return isFirst ? this.#takeDeferredEntityTypes() : new Set();
  }

  /**
   * Plans new moves if a measurement interval has passed. Call it before each round of shard placement.
   * @param hosts - The hosts that hold a valid lease.
   * @returns The entity types whose shard placement must be recomputed.
   */
  planIfDue(hosts: readonly Host[]): ReadonlySet<string> {
    const { table, rules, runtime } = this.#options;
    const nowMs = runtime.monotonicMs();
    this.#isEnabled =
      rules.minLoad < Infinity && hosts.every((host) => host.tellsLoad === true || host.kinds.length === 0);
    this.#trackHosts(hosts, nowMs);
    if (nowMs - this.#lastPlannedAtMs < rules.intervalMs)
      return nowMs < this.#retryAtMs ? new Set() : this.#takeDeferredEntityTypes();
    this.#lastPlannedAtMs = nowMs;
    this.#loads.refreshEstimates(table.hosts, nowMs);
    for (const [key, { untilMs, forMs }] of this.#cooldowns)
      if (nowMs > untilMs + 4 * forMs) this.#cooldowns.delete(key);
    const factor = (from: number, to: number): number => this.#loads.speeds.slowdownFactor(from, to);
    const plannedMoves = this.#isEnabled
      ? planRebalance(this.#measuredHosts(hosts), { minLoad: rules.minLoad, factor })
      : [];
    this.#plannedMovesByShard = new Map(
      plannedMoves.map(({ shard: { type, number }, to }) => [
        shardKey(type, number),
        [type, number, table.shards(type)[number]?.epoch ?? 0, to],
      ]),
    );
    this.#logMoves(plannedMoves);
    return new Set([
      ...this.#takeDeferredEntityTypes(),
      ...this.#pendingMoves.detectPostponedMoves(),
      ...plannedMoves.map(({ shard }) => shard.type),
    ]);
  }

  plannedMoves(type: string): readonly Move[] {
    return this.#isEnabled ? [...this.#plannedMovesByShard.values()].filter(([name]) => name === type) : [];
  }

  postponed(type: string): number {
    return this.#pendingMoves.countPostponedMoves(type);
  }

  allowsCountBalancingMove(type: string, number: number, from: number, to: number): boolean {
    if (!this.#isEnabled) return true;
    const loads = this.#loads;
    const [source, target] = [loads.loadOf(from), loads.loadOf(to)];
    if (source !== undefined && target?.busyKinds.has(type) === false && !this.#isInCooldown(type, number)) {
      const cost = loads.shardLoadOnHost(type, number, from);
      const lightLoad = lightLoadThreshold(this.#options.rules);
      // In a busy cluster, the calls of a shard would wait for a host's start, and the other hosts are still catching up
      // on the restart. Moving an idle shard relieves no host, and takes time that a new one needs for the busy shards.
      const earliestMs = cost === 0 ? loads.warmAtMs(to) : loads.startedAtMs(to);
      const isTooEarly = loads.totalShardLoad > lightLoad && this.#options.runtime.monotonicMs() < earliestMs;
      if (isTooEarly) this.#retryAtMs = Math.min(this.#retryAtMs, earliestMs);
      const fits =
        cost === 0 || loads.hostLoadWithShard(type, number, to) <= Math.max(lightLoad, source.load - cost);
      if (fits && !isTooEarly) return true;
    }
    this.#deferredEntityTypes.add(type);
    return false;
  }

  /**
   * Returns all hosts that could take the shard without becoming overloaded, or the least loaded ones if none
   * could. Returning only the single least loaded host would put all light shards on that host.
   */
  hostsWithCapacity(type: string, number: number, hosts: readonly Host[]): readonly Host[] {
    if (!this.#knowsLoadOf(type, number)) return hosts;
    const [{ rules }, loads] = [this.#options, this.#loads];
    const loadWith = ({ id }: Host): number => loads.hostLoadWithShard(type, number, id);
    const loadMax = Math.max(rules.minLoad, Math.min(...hosts.map(loadWith)) * imbalanceRatio);
    return hosts.filter((host) => loadWith(host) <= loadMax);
  }

  wouldSaturate(type: string, number: number, host: number): boolean {
    return (
      this.#knowsLoadOf(type, number) && this.#loads.hostLoadWithShard(type, number, host) > saturatedLoad
    );
  }

  recordMove(move: Move, from: number | undefined, reason: MoveReason): void {
    const [type, number, epoch, to] = move;
    this.#loads.recordMove(type, number, from, to, this.#options.runtime.monotonicMs());
    // Assigning a shard to its first owner doesn't count as a move.
    if (epoch > 0) this.#moveReasons.set(move, reason);
  }

  /** Counts moves that have been committed, and starts the cooldown of those that were made for load. */
  recordCommitted(moves: readonly Move[]): void {
    const { rules, runtime } = this.#options;
    for (const move of moves) {
      const [type, number] = move;
      const reason = this.#moveReasons.get(move);
      if (reason === undefined) continue;
      this.moveCounts[reason] += 1;
      this.#options.moves.add(1, { entities: type, reason });
      if (reason !== 'load') continue;
      const key = shardKey(type, number);
      const doubledMs = 2 * (this.#cooldowns.get(key)?.forMs ?? 0);
      const forMs = Math.min(
        cooldownMaxIntervals * rules.intervalMs,
        Math.max(cooldownMinIntervals * rules.intervalMs, doubledMs),
      );
      this.#cooldowns.set(key, { untilMs: runtime.monotonicMs() + forMs, forMs });
    }
  }

  #knowsLoadOf(type: string, number: number): boolean {
    if (!this.#isEnabled) return false;
    const { table, runtime } = this.#options;
    const shards = table.shards(type);
    // An unowned shard may have no measured load: if its owner was the previous leader, the reports were lost
    // in the crash. Estimate its load instead.
    if (shards[number]?.owner === undefined)
      this.#loads.estimateShardLoad(type, number, shards.length, runtime.monotonicMs());
    return this.#loads.hasShardLoad(type, number);
  }

  #trackHosts(hosts: readonly Host[], nowMs: number): void {
    for (const { id, stateVersions = {} } of hosts) {
      const unreadable = Object.values(stateVersions).filter((version) => version === noStateVersion);
      this.#loads.recordUnreadableTypes(id, unreadable.length, nowMs);
    }
    const ids = hosts.map(({ id }) => id).join();
    if (ids !== this.#hosts.ids) this.#hosts = { ids, sinceMs: nowMs, areSettled: false };
    if (this.#hosts.areSettled || nowMs - this.#hosts.sinceMs < hostsSettleMs) return;
    this.#hosts.areSettled = true;
    for (const type of this.#options.table.types.keys()) this.#deferredEntityTypes.add(type);
  }

  #takeDeferredEntityTypes(): ReadonlySet<string> {
    const deferred = new Set(this.#deferredEntityTypes);
    this.#deferredEntityTypes.clear();
    this.#retryAtMs = Infinity;
    return deferred;
  }

  #isInCooldown(type: string, number: number): boolean {
    return (
      this.#options.runtime.monotonicMs() <
      (this.#cooldowns.get(shardKey(type, number))?.untilMs ?? -Infinity)
    );
  }

  /**
   * Returns the hosts that have reported enough measurements since their shards last changed, with their
   * movable shards.
   */
  #measuredHosts(hosts: readonly Host[]): readonly MeasuredHost[] {
    const { table, rules } = this.#options;
    const measured = new Map<number, MeasuredHost & { readonly shards: MovableShard[] }>();
    for (const { id } of hosts) {
      const recent = this.#loads.loadOf(id)?.recent ?? [];
      if (recent.length >= consecutiveMeasurementsMin)
        measured.set(id, { id, low: Math.min(...recent), high: Math.max(...recent), shards: [] });
    }
    if ([...measured.values()].every(({ low }) => low < rules.minLoad)) return [];
    const isAnySaturated = [...measured.values()].some(({ low }) => low > saturatedLoad);
    const targetsOf = memoize((spec: EntityTypeSpec) => {
      const { capable, preferred } = targetHosts(spec.name, eligibleHosts(spec, hosts), this.areHostsSettled);
      return memoize((owner: number) => {
        const allowed = isAnySaturated
          ? capable
          : preferredForShard(spec.name, preferred, table.hosts.get(owner));
        return new Set(allowed.map(({ id }) => id));
      });
    });
    for (const { type: name, number, host, load } of this.#loads.shards) {
      const [spec, shard] = [table.types.get(name), table.shards(name)[number]];
      // Never move a singleton (an entity type with one shard) for load: applications rely on it staying on
      // its node.
      if (spec === undefined || spec.shards === 1 || shard?.owner !== host) continue;
      if (shard.next !== undefined || this.#isInCooldown(name, number)) continue;
      measured.get(host)?.shards.push({ type: name, number, load, targets: targetsOf(spec)(host) });
    }
    for (const { shards } of measured.values()) shards.sort((one, other) => other.load - one.load);
    return [...measured.values()];
  }

  /** Logs the planned moves, with one line for each pair of hosts. */
  #logMoves(plannedMoves: readonly RebalanceMove[]): void {
    const { table, logger } = this.#options;
    const routes = new Map(plannedMoves.map(({ from, to }) => [`${from} ${to}`, { from, to }]));
    for (const { from, to } of routes.values()) {
      const shards = plannedMoves
        .filter((one) => one.from === from && one.to === to)
        .map(({ shard }) => shard);
      logger.info(
        {
          from: table.hosts.get(from)?.nodeId,
          fromLoad: this.#loads.loadOf(from)?.load,
          to: table.hosts.get(to)?.nodeId,
          toLoad: this.#loads.loadOf(to)?.load,
          shards: shards.map(({ type, number }) => `${type}/${number}`),
        },
        'moving shards to balance the load',
      );
    }
  }
}
