// Delays the readiness of a node that joins a busy cluster. Such a node soon takes over its entities, but is slow
// until it has loaded them and V8 has optimized its code. If it were ready by then, a rolling deploy would stop the
// next node, and soon only slow nodes would be left.

import type { ClusterManager, Inspection } from '@actor/cluster';
import { pause } from '@actor/core/plugin';

/** The event loop utilization from which a node counts as busy. */
const busyLoadMin = 0.25;
const ownPollMs = 50;
const peerPollMs = 2_000;

const isBusy = ({ load = 0, entities }: Inspection): boolean =>
  load >= busyLoadMin && entities.some(({ count }) => count > 0);

/**
 * Resolves `maxMs` after the node has become healthy, or as soon as no node is busy or no older node is ready. Only
 * older nodes count, so that nodes that start together don't all wait for each other.
 */
export async function warmUp(cluster: ClusterManager, maxMs: number): Promise<void> {
  if (maxMs === 0) return;
  const { runtime } = cluster.system;
  const hasEnded = (): boolean => ['leaving', 'stopped', 'failed'].includes(cluster.status());
  // A longer pause would keep a stopped process alive.
  const waitUntil = async (isDone: () => boolean): Promise<void> => {
    while (!isDone() && !hasEnded()) await pause(runtime, ownPollMs);
  };
  await waitUntil(() => cluster.health().ready);
  const endMs = runtime.monotonicMs() + maxMs;
  while (runtime.monotonicMs() < endMs && !hasEnded()) {
    const { nodes } = await cluster.inspectAll();
    // This is read after the replies, so that a slow reply can't make its sender look older.
    const { uptimeMs } = cluster.inspect();
    const isOlderNodeReady = nodes.some((node) => node.uptimeMs > uptimeMs && node.health.ready);
    if (!isOlderNodeReady || !nodes.some(isBusy)) return;
    const nextMs = Math.min(endMs, runtime.monotonicMs() + peerPollMs);
    await waitUntil(() => runtime.monotonicMs() >= nextMs);
  }
}
