// The leader's view of the load of each host and shard: the hosts' reports, adjusted for the moves made
// since. A measurement that overlaps a move is discarded.

import type { LoadReport, ShardLoad } from './load-report.ts';
import { consecutiveMeasurementsMin, recentlyBusyIntervalCount } from './load-rules.ts';
import { HostSpeeds } from './host-speeds.ts';

export interface HostLoad {
  /** The last reported load, adjusted for the shards that the host has gained and lost since. */
  load: number;
  busyKinds: ReadonlySet<string>;
  /** The host's latest load measurements, since it last gained or lost a busy shard. */
  recent: readonly number[];
}

interface HostRecord extends HostLoad {
  number: number;
  shards: readonly ShardLoad[];
  reportedAtMs: number;
  changedMs: number;
  startedAtMs: number;
  warmAtMs: number;
  unreadableTypeCount: number;
}

export interface ShardRecord {
  readonly type: string;
  readonly number: number;
  /** The host on which the load was measured. */
  readonly host: number;
  readonly load: number;
  readonly atMs: number;
}

interface LoadTotals {
  readonly all: number;
  readonly byEntityType: ReadonlyMap<string, number>;
}

/** A shard that appears in no report for this many intervals counts as idle. */
const intervalsUntilShardIdle = 6;
/** The time in which a new host loads its code and catches up with the log. */
const startMs = 10_000;
const warmUpIntervalCount = 6;
/** The host id that is recorded for a shard whose load was estimated instead of measured on a host. */
const noHost = -1;

export const shardKey = (type: string, number: number): string => `${number}/${type}`;

export class HostLoads {
  readonly speeds: HostSpeeds = new HostSpeeds();
  readonly #hosts = new Map<number, HostRecord>();
  readonly #shards = new Map<string, ShardRecord>();
  /** The cached sums of the shards' loads. They are reset by every change and computed on demand. */
  #totals: LoadTotals | undefined;
  readonly #intervalMs: number;

  /** @param intervalMs - the duration of a measurement */
  constructor(intervalMs: number) {
    this.#intervalMs = intervalMs;
  }

  /** Returns the host's load, or undefined if the host hasn't reported yet. */
  loadOf(host: number): Readonly<HostLoad> | undefined {
    return this.#hosts.get(host);
  }

  /** Returns the time at which the start of a host is over. */
  startedAtMs(host: number): number {
    return this.#hosts.get(host)?.startedAtMs ?? Infinity;
  }

  /** Returns the time at which a host has compiled its code and loaded its entities. */
  warmAtMs(host: number): number {
    return Math.max(this.startedAtMs(host), this.#hosts.get(host)?.warmAtMs ?? Infinity);
  }

  get totalShardLoad(): number {
    return this.#sumLoads().all;
  }

  /** The shards that have been busy recently. */
  get shards(): Iterable<ShardRecord> {
    return this.#shards.values();
  }

  hasShardLoad(type: string, number: number): boolean {
    return this.#shards.has(shardKey(type, number));
  }

  /** Estimates the load of an unmeasured shard as the average over the `count` shards of its entity type. */
  estimateShardLoad(type: string, number: number, count: number, nowMs: number): void {
    if (this.hasShardLoad(type, number)) return;
    const load = (this.#sumLoads().byEntityType.get(type) ?? 0) / count;
    if (load > 0) this.#shards.set(shardKey(type, number), { type, number, host: noHost, load, atMs: nowMs });
  }

  /** Returns the load that the shard would add to the host. */
  shardLoadOnHost(type: string, number: number, host: number): number {
    const shard = this.#shards.get(shardKey(type, number));
    return shard === undefined ? 0 : shard.load * this.speeds.slowdownFactor(shard.host, host);
  }

  /** Returns an estimate of the host's load if it also owned the shard. */
  hostLoadWithShard(type: string, number: number, id: number): number {
    return (this.#hosts.get(id)?.load ?? 0) + this.shardLoadOnHost(type, number, id);
  }

  recordReport(id: number, { number, sinceMs, load, busyKinds, shards }: LoadReport, nowMs: number): void {
    const host = this.#hosts.get(id) ?? {
      load,
      busyKinds: new Set(),
      recent: [],
      number: 0,
      shards: [],
      reportedAtMs: nowMs,
      changedMs: -Infinity,
      unreadableTypeCount: 0,
      // A host that has been measuring for longer than a start is new only to this leader.
      startedAtMs: number * this.#intervalMs < startMs ? nowMs + startMs : nowMs,
      warmAtMs: nowMs + (warmUpIntervalCount - number) * this.#intervalMs,
    };
    this.#hosts.set(id, host);
    host.busyKinds = new Set(busyKinds);
    if (number <= host.number || nowMs - sinceMs < host.changedMs) return;
    const recent = [...(number === host.number + 1 ? host.recent : []), load].slice(
      -consecutiveMeasurementsMin,
    );
    // A new host is busy with its start, such as copying a store. If that load counted, the host would get no shards,
    // and each rolling deploy would leave more of them on the first replaced host.
    const isNew = number <= recentlyBusyIntervalCount && busyKinds.length === 0;
    const lastingLoad = isNew ? shards.reduce((sum, [, , shardLoad]) => sum + shardLoad, 0) : load;
    Object.assign(host, { number, load: lastingLoad, shards, recent, reportedAtMs: nowMs });
    this.#totals = undefined;
    for (const [type, shard, reported] of shards) {
      const key = shardKey(type, shard);
      const known = this.#shards.get(key);
      const mean = known?.host === id ? (known.load + reported) / 2 : reported;
      this.#shards.set(key, { type, number: shard, host: id, load: mean, atMs: nowMs });
    }
  }

  /**
   * Records the number of entity types whose store a host can't read yet. If a store outlasts the host's start, as a
   * copy does, the host has had no shards to warm up on, so its start begins again when that store can be read.
   */
  recordUnreadableTypes(id: number, count: number, nowMs: number): void {
    const host = this.#hosts.get(id);
    if (host === undefined) return;
    if (count < host.unreadableTypeCount && nowMs >= host.startedAtMs) {
      host.startedAtMs = nowMs + startMs;
      host.warmAtMs = nowMs + warmUpIntervalCount * this.#intervalMs;
      host.recent = [];
    }
    host.unreadableTypeCount = count;
  }

  recordMove(type: string, number: number, from: number | undefined, to: number, nowMs: number): void {
    const change = (id: number, load: number): void => {
      const host = this.#hosts.get(id);
      if (host !== undefined) Object.assign(host, { load: Math.max(0, load), recent: [], changedMs: nowMs });
    };
    if (!this.hasShardLoad(type, number)) return;
    change(to, this.hostLoadWithShard(type, number, to));
    if (from !== undefined)
      change(from, (this.loadOf(from)?.load ?? 0) - this.shardLoadOnHost(type, number, from));
  }

  /** Drops stale measurements and updates the hosts' relative speeds. Call it once per interval. */
  refreshEstimates(hosts: ReadonlyMap<number, unknown>, nowMs: number): void {
    for (const [id, host] of this.#hosts) {
      if (!hosts.has(id)) this.#hosts.delete(id);
      else if (nowMs - host.reportedAtMs > consecutiveMeasurementsMin * this.#intervalMs) host.recent = [];
    }
    for (const [key, { atMs }] of this.#shards)
      if (nowMs - atMs > intervalsUntilShardIdle * this.#intervalMs) this.#shards.delete(key);
    this.#totals = undefined;
    this.speeds.update(new Map(Array.from(this.#hosts, ([id, { shards }]) => [id, shards])));
  }

  #sumLoads(): LoadTotals {
    if (this.#totals !== undefined) return this.#totals;
    const byEntityType = new Map<string, number>();
    for (const { type, load } of this.shards) byEntityType.set(type, (byEntityType.get(type) ?? 0) + load);
    const all = [...byEntityType.values()].reduce((sum, load) => sum + load, 0);
    return (this.#totals = { all, byEntityType });
  }
}
