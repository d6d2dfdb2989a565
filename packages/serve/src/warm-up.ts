// Delays the readiness of a node that joins a busy cluster. Such a node takes over its entities at once, but is slow
// until it has loaded them and V8 has optimized its code. If it were ready by then, a rolling deploy would stop the
// next node, and soon only slow nodes would be left.

import type { ClusterManager, Inspection } from '@actor/cluster';
import { pause } from '@actor/core/plugin';

export const warmUpReason = 'The node is warming up. Wait before you stop another node.';

/** The event loop utilization from which a node counts as busy. */
const busyLoadMin = 0.25;
const healthPollMs = 50;
const peerPollMs = 2_000;

const isBusyAndReady = ({ health, load = 0, entities }: Inspection): boolean =>
  health.ready && load >= busyLoadMin && entities.some(({ count }) => count > 0);

/**
 * Resolves `maxMs` after the node has become healthy, or as soon as no older node with active entities is both ready and
 * busy. Only older nodes count, so that nodes that start together don't all wait for each other.
 */
export async function warmUp(cluster: ClusterManager, maxMs: number): Promise<void> {
  if (maxMs === 0) return;
  const { runtime } = cluster.system;
  const hasEnded = (): boolean => ['leaving', 'stopped', 'failed'].includes(cluster.status());
  while (!cluster.health().ready && !hasEnded()) await pause(runtime, healthPollMs);
  const endMs = runtime.monotonicMs() + maxMs;
  while (runtime.monotonicMs() < endMs && !hasEnded()) {
    const { nodes } = await cluster.inspectAll();
    // Read after the replies, so that a slow reply can't make its sender look older.
    const { uptimeMs } = cluster.inspect();
    if (!nodes.some((node) => node.uptimeMs > uptimeMs && isBusyAndReady(node))) return;
    await pause(runtime, Math.min(peerPollMs, Math.max(0, endMs - runtime.monotonicMs())));
  }
}
