// The load that a node has measured in one interval, and the message in which it reports the load to the leader.

import type { WorkDone } from './shard-work.ts';
import * as schema from '../../codec/schema.ts';
import { type NodeProtocol, nodeProtocol } from '../remoting/node-protocol.ts';

/** The load of one shard. `msEach` is the mean duration of a handler, or 0 if too few handlers have run to estimate it. */
export type ShardLoad = readonly [type: string, shard: number, load: number, msEach: number];

export interface Measurement {
  /** The sequence number of the measurement within the node's incarnation. 0 before the first measurement. */
  readonly number: number;
  /** The time since the measurement started, in milliseconds. */
  readonly sinceMs: number;
  /** The event loop utilization of the whole node, including work that entities did not cause. */
  readonly load: number;
  /**
   * The entity types that handled messages on this node during its recent period of high load. The leader
   * doesn't move more shards of these types here just to even out shard counts.
   */
  readonly busyKinds: readonly string[];
  /** The load of each shard, the highest first. */
  readonly shards: readonly ShardLoad[];
}

export interface LoadReport extends Measurement {
  /** The id of the node's entry in the shard table. */
  readonly host: number;
}

const reportedShardsMax = 1_000;
const messagesNeededForMean = 5;

/**
 * Divides the event loop's busy time among the shards, and returns the load of each shard.
 *
 * Only part of the busy time is measured directly. The rest is attributed to the shards too, up to the most
 * that each could have caused. This may overestimate a shard's load, which is the safer error: the balancer
 * then moves too few shards instead of too many.
 */
export function computeShardLoads(
  all: readonly WorkDone[],
  busyMs: number,
  elapsedMs: number,
): readonly ShardLoad[] {
  const timedMs = all.reduce((sum, work) => sum + work.timedMs, 0);
  const untimedMaxMs = all.reduce((sum, work) => sum + work.untimedMaxMs, 0);
  const timedShare = timedMs > busyMs ? busyMs / timedMs : 1;
  const untimedShare = Math.min(1, Math.max(0, busyMs - timedMs) / untimedMaxMs);
  return all
    .map((work): ShardLoad => {
      const ms = work.timedMs * timedShare + work.untimedMaxMs * untimedShare;
      const msEach = work.messages < messagesNeededForMean ? 0 : work.timedMs / work.messages;
      return [work.type, work.shard, roundLoad(ms / elapsedMs), roundLoad(msEach)];
    })
    .filter(([, , load]) => load > 0)
    .sort((a, b) => b[2] - a[2])
    .slice(0, reportedShardsMax);
}

export const roundLoad = (value: number): number => Math.round(value * 1e6) / 1e6;

/** Returns the arithmetic mean, or 0 for an empty list. */
export const mean = (values: readonly number[]): number =>
  values.reduce((sum, value) => sum + value, 0) / Math.max(1, values.length);

/** Yields the report, and then ever shorter ones without the shards of the lowest load. */
export function* shortenedReports(report: LoadReport): Iterable<LoadReport> {
  for (let count = report.shards.length; count > 0; count >>= 1)
    yield { ...report, shards: report.shards.slice(0, count) };
  yield { ...report, shards: [] };
}

const utilization = schema.numberIn(0, 1);
const duration = schema.numberIn(0, Infinity);

export const loadReportProtocol: NodeProtocol<LoadReport> = nodeProtocol(
  'load-reports',
  'control',
  schema.object<LoadReport>({
    host: schema.count,
    number: schema.count,
    sinceMs: duration,
    load: utilization,
    busyKinds: schema.list(schema.string),
    shards: schema.list(
      schema.tuple<ShardLoad>(schema.string, schema.count, utilization, duration),
      reportedShardsMax,
    ),
  }),
);
