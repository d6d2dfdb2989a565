// Implements `cluster.resume()`: resumes this node, and waits until the other members have followed.

import type { NodeId } from '@actor/core';
import { outsideAsyncContext } from '../primitives/async-context.ts';
import {
  type ClusterChangeContext,
  type ClusterChangeOptions,
  clusterChangeOptions,
  pollUntilNoNodesRemain,
} from './cluster-change.ts';
import type { Pause } from './pause.ts';
import type { PauseExchange } from './pause-exchange.ts';

/** The result of {@link ClusterManager.resume}. */
export interface ClusterResume {
  /** False if this node was not paused, in which case the call has changed nothing. */
  readonly wasPaused: boolean;
  /** The sorted ids of the members that had not resumed at the timeout. They resume once they are reachable. */
  readonly pending: readonly NodeId[];
}

/** See {@link ClusterManager.resume}. */
export async function resumeCluster(
  options: ClusterChangeOptions,
  node: ClusterChangeContext & { readonly pause: Pause },
): Promise<ClusterResume> {
  const { timeoutMs, signal } = clusterChangeOptions.read(options);
  const { pause } = node;
  const { runtime, nodeId } = node.settings.config;
  const untilMs = runtime.monotonicMs() + timeoutMs;
  node.requireIncarnation();
  signal?.throwIfAborted();
  const wasPaused = pause.isPaused;
  const exchange = (): PauseExchange => node.requireIncarnation().components.pauseExchange;
  // The work that starts now must not count as part of the caller's handler or trace.
  if (wasPaused)
    await outsideAsyncContext(runtime, async () => {
      await pause.resume();
      exchange().askPeersAgain();
    });
  await pause.stored;
  const lagging = (): readonly NodeId[] =>
    [...exchange().laggingPeers, ...(wasPaused && pause.mayBePaused ? [nodeId] : [])].toSorted();
  return { wasPaused, pending: await pollUntilNoNodesRemain(lagging, runtime, untilMs, signal) };
}
