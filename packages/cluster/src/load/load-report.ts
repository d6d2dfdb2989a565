// What a node has measured in one interval, and how it tells the leader: as JSON, to which later versions may add.

import { Buffer } from 'node:buffer';
import type { WorkDone } from './shard-work.ts';

/** `msEach`: how long a handler takes there; 0 when too few have run to tell. */
export type ShardLoad = readonly [kind: string, shard: number, load: number, msEach: number];

export interface Measurement {
  /** Counts the measurements of one life of the node; 0 before the first. */
  readonly number: number;
  /** How long ago the measurement began. */
  readonly sinceMs: number;
  /** Of the whole node, with all that it does beside its entities. */
  readonly load: number;
  /** The kinds that have had work at the node while it was busy lately: it may have few of their shards for a reason. */
  readonly busyKinds: readonly string[];
  /** The heaviest first. */
  readonly shards: readonly ShardLoad[];
}

export interface LoadReport extends Measurement {
  /** The entry of the node in the shard table. */
  readonly host: number;
}

const shardsMax = 1_000;
const messagesMin = 5;

/**
 * Shares the time for which the event loop has worked out among the shards. What was not timed goes to them as far as they can have caused it:
 * a shard that is taken for too heavy makes for a smaller step, and one that is taken for too light for a step too far.
 */
export function shardLoads(all: readonly WorkDone[], busyMs: number, tookMs: number): readonly ShardLoad[] {
  const timedMs = all.reduce((sum, done) => sum + done.timedMs, 0);
  const untimedMaxMs = all.reduce((sum, done) => sum + done.untimedMaxMs, 0);
  const timedShare = timedMs > busyMs ? busyMs / timedMs : 1;
  const untimedShare = Math.min(1, Math.max(0, busyMs - timedMs) / untimedMaxMs);
  return all
    .map((done): ShardLoad => {
      const ms = done.timedMs * timedShare + done.untimedMaxMs * untimedShare;
      const msEach = done.messages < messagesMin ? 0 : done.timedMs / done.messages;
      return [done.kind, done.shard, rounded(ms / tookMs), rounded(msEach)];
    })
    .filter(([, , load]) => load > 0)
    .sort((one, other) => other[2] - one[2])
    .slice(0, shardsMax);
}

export const rounded = (figure: number): number => Math.round(figure * 1e6) / 1e6;

/** 0 of no figures. */
export const mean = (figures: readonly number[]): number =>
  figures.reduce((sum, figure) => sum + figure, 0) / Math.max(1, figures.length);

/** Without the lightest shards, where it would be too long. */
export function encodeReport(report: LoadReport, maxBytes: number): Uint8Array {
  const bytes = Buffer.from(JSON.stringify(report));
  const { shards } = report;
  if (bytes.length <= maxBytes || shards.length === 0) return bytes;
  return encodeReport({ ...report, shards: shards.slice(0, shards.length >> 1) }, maxBytes);
}

/** Undefined for what makes no sense. */
export function decodeReport(bytes: Uint8Array): LoadReport | undefined {
  try {
    const report = JSON.parse(Buffer.from(bytes).toString()) as LoadReport;
    const { host, number, sinceMs, load, busyKinds, shards } = report;
    const isNode = [host, number, sinceMs].every(isFigure) && isLoad(load) && Array.isArray(busyKinds);
    return isNode && shards.length <= shardsMax && shards.every(isShardLoad) ? report : undefined;
  } catch {
    return undefined;
  }
}

const isFigure = (value: number): boolean => Number.isFinite(value) && value >= 0;
const isLoad = (value: number): boolean => isFigure(value) && value <= 1;
const isShardLoad = ([kind, shard, load, msEach]: ShardLoad): boolean =>
  typeof kind === 'string' && Number.isSafeInteger(shard) && isLoad(load) && isFigure(msEach);
