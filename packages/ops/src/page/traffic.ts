// Computes message rates from the counters in two snapshots. A node gets no rate if it is missing from the
// earlier snapshot or has restarted since. Otherwise its whole message count would look like a sudden burst.

import type { ProtocolInspection } from '@actor/core';
import type { NodeSnapshot, Snapshot } from './snapshot.ts';

export interface Traffic {
  readonly nodes: readonly NodeTraffic[];
  readonly protocols: readonly ProtocolTraffic[];
  readonly deadLetters: readonly DeadLetterTraffic[];
}

/** The message rates of one node, per second. A rate is undefined until two snapshots are available. */
interface NodeTraffic {
  readonly nodeId: string;
  readonly sent: number | undefined;
  readonly handled: number | undefined;
  readonly lost: number | undefined;
}

export interface ProtocolTraffic extends Pick<ProtocolInspection, 'protocol' | 'actors' | 'waiting'> {
  /** The 99th percentile latency on the slowest node. */
  readonly p99Ms: number | undefined;
  readonly handledPerSecond: number | undefined;
  readonly failedPerSecond: number | undefined;
}

export interface DeadLetterTraffic {
  readonly reason: string;
  readonly count: number;
  readonly perSecond: number | undefined;
}

export function computeTraffic(now: Snapshot, before?: Snapshot): Traffic {
  const elapsedMs = (now.atMs ?? 0) - (before?.atMs ?? now.atMs ?? 0);
  const earlier = new Map(before?.nodes?.map((node) => [node.nodeId, node]));
  const pairs = (now.nodes ?? []).map((node): NodeSnapshotPair => {
    const old = earlier.get(node.nodeId);
    const isSameProcess = (old?.uptimeMs ?? 0) <= (node.uptimeMs ?? 0);
    return { node, old: isSameProcess && elapsedMs > 0 ? old : undefined };
  });
  const rate: RateFunction = (value, old) =>
    value === undefined || old === undefined ? undefined : Math.max(0, ((value - old) * 1_000) / elapsedMs);
  return {
    nodes: pairs.map(({ node, old }) => ({
      nodeId: node.nodeId,
      sent: rate(node.actors?.sent, old?.actors?.sent),
      handled: rate(node.actors?.processed, old?.actors?.processed),
      lost: rate(node.actors?.deadLettered, old?.actors?.deadLettered),
    })),
    protocols: computeProtocolTraffic(pairs, rate),
    deadLetters: computeDeadLetterTraffic(pairs, rate),
  };
}

interface NodeSnapshotPair {
  readonly node: NodeSnapshot;
  readonly old: NodeSnapshot | undefined;
}

type RateFunction = (value: number | undefined, old: number | undefined) => number | undefined;

/** Sums the defined values. Returns undefined if there are none. */
export function sumDefined(values: readonly (number | undefined)[]): number | undefined {
  const defined = values.filter((value) => value !== undefined);
  return defined.length === 0 ? undefined : defined.reduce((totals, item) => totals + item, 0);
}

export const sumOrZero = (values: readonly number[]): number => sumDefined(values) ?? 0;

function computeProtocolTraffic(
  pairs: readonly NodeSnapshotPair[],
  rate: RateFunction,
): readonly ProtocolTraffic[] {
  const totals = new Map<string, ProtocolTraffic>();
  for (const { node, old } of pairs) {
    // If the earlier snapshot doesn't list a protocol, the protocol had handled no messages yet, so its
    // earlier counts default to 0.
    const before = new Map(old?.protocols?.map((item) => [item.protocol, item]));
    const defaultCount = old?.protocols === undefined ? undefined : 0;
    for (const { protocol, actors, waiting, handled, failed, p99Ms } of node.protocols ?? []) {
      const accumulated = totals.get(protocol);
      const previous = before.get(protocol);
      totals.set(protocol, {
        protocol,
        actors: actors + (accumulated?.actors ?? 0),
        waiting: waiting + (accumulated?.waiting ?? 0),
        p99Ms: p99Ms === undefined ? accumulated?.p99Ms : Math.max(p99Ms, accumulated?.p99Ms ?? 0),
        handledPerSecond: sumDefined([
          accumulated?.handledPerSecond,
          rate(handled, previous?.handled ?? defaultCount),
        ]),
        failedPerSecond: sumDefined([
          accumulated?.failedPerSecond,
          rate(failed, previous?.failed ?? defaultCount),
        ]),
      });
    }
  }
  return [...totals.values()];
}

function computeDeadLetterTraffic(
  pairs: readonly NodeSnapshotPair[],
  rate: RateFunction,
): readonly DeadLetterTraffic[] {
  const totals = new Map<string, DeadLetterTraffic>();
  for (const { node, old } of pairs) {
    const before = new Map(old?.deadLetters?.map((item) => [item.reason, item.count]));
    const defaultCount = old?.deadLetters === undefined ? undefined : 0;
    for (const { reason, count } of node.deadLetters ?? []) {
      const accumulated = totals.get(reason);
      totals.set(reason, {
        reason,
        count: count + (accumulated?.count ?? 0),
        perSecond: sumDefined([accumulated?.perSecond, rate(count, before.get(reason) ?? defaultCount)]),
      });
    }
  }
  return [...totals.values()];
}
