// The timer with which a fake waits in simulated time.

import type { ClusterManager } from '@actor/cluster';
import { applicationClockOf } from '@actor/core/internal';
import { optionRules as rules, OptionTable, pause } from '@actor/core/plugin';

export const sleepArguments: OptionTable<{ ms: number; signal?: AbortSignal | undefined }, 'signal'> =
  new OptionTable({ ms: { rule: rules.duration(0), required: true }, signal: { rule: rules.signal } });

/**
 * Waits for `ms` on the clock of a node, which {@link testCluster} simulates. It rejects with the reason of `signal` if
 * that aborts, and never settles if the node's process ends first.
 * @param cluster - The first argument of `host`.
 * @example
 * const host = (cluster, store) => createApp(cluster, store, { sendMail: () => sleepOn(cluster, 500) });
 */
export async function sleepOn(cluster: ClusterManager, ms: number, signal?: AbortSignal): Promise<void> {
  sleepArguments.check({ ms, signal });
  await pause(applicationClockOf(cluster.system.runtime), ms, signal);
  signal?.throwIfAborted();
}
