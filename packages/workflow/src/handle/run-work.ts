// Finds and erases the runs of a subject, and lists the stuck runs. The open runs without a parent
// go first, in all workflows, because a cancellation needs the run's children.

import type { ClusterManager, EntityTypeHooks, PendingWork, WorkScan } from '@actor/cluster';
import type { Protocol } from '@actor/core';
import { hasEnded } from '../history/history.ts';
import { WorkflowDirectory } from './directory.ts';
import { withoutTombstones } from './finder.ts';
import { RemoteRunHandle } from './run-handle.ts';

const runsPerPageMax = 100;

export function createRunScans(cluster: ClusterManager, protocol: Protocol): EntityTypeHooks['work'] {
  const type = protocol.name;
  const scan =
    (onlyParents: boolean): WorkScan =>
    async ({ subject, isFailed, after, erases, timeoutMs }) => {
      if (onlyParents && !erases) return { items: [] };
      const runs = WorkflowDirectory.of(cluster).getWorkflowRuns(type);
      const where = {
        ...(subject !== undefined && { startedBy: subject }),
        ...(isFailed && { state: 'stuck' as const }),
      };
      const query = { where, after, limit: runsPerPageMax };
      const { items, next } = await withoutTombstones(runs).find(query, { timeoutMs });
      const erase = async ({ id, state }: (typeof items)[number]): Promise<void> => {
        if (onlyParents && hasEnded({ state })) return;
        if (onlyParents && (await runs.get(id).ask['workflow-is-child'](undefined, { timeoutMs }))) return;
        await new RemoteRunHandle(id, runs.get(id), protocol, cluster.system.runtime).delete({
          cancel: true,
          timeoutMs,
        });
      };
      if (erases) await Promise.all(items.map(erase));
      const toWork = ({ id, state, error, since }: (typeof items)[number]): PendingWork => ({
        kind: 'run',
        type,
        id,
        state,
        ...(isFailed && { failure: { error: error ?? undefined, sinceMs: since.getTime() } }),
      });
      return { items: items.map(toWork), next };
    };
  return { parents: scan(true), runs: scan(false) };
}
