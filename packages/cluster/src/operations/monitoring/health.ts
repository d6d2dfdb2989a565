// Computes the liveness and readiness of a node, for health probes.

import type { ClusterStatus } from './cluster-event.ts';

/** The result of {@link ClusterManager.health}. */
export interface Health {
  /** False if the node has failed or stopped. The process then has to be restarted. */
  readonly live: boolean;
  /** True if the node has joined the cluster and can accept work. */
  readonly ready: boolean;
  /** Human-readable reasons why the node is not ready. Empty if the node is ready. */
  readonly reasons: readonly string[];
  /** Human-readable descriptions of problems that don't affect readiness. Absent if there are none. */
  readonly warnings?: readonly string[] | undefined;
}

const notReadyReasonByStatus: Readonly<Record<ClusterStatus, string | undefined>> = {
  initializing: 'the node has not been started',
  joining: 'the node is joining its cluster',
  running: undefined,
  leaving: 'the node is leaving its cluster',
  stopped: 'the node has been stopped',
  failed: 'the node has failed',
};

export const drainingReason =
  'the node is draining before shutdown: it still serves requests, but should receive no new traffic';

/**
 * Combines the status of a node and its current problems into a health report.
 * @param problems - the reasons why a running node is not ready
 * @param warnings - problems that don't affect readiness
 */
export function computeHealth(
  status: ClusterStatus,
  failure?: Error,
  problems: readonly string[] = [],
  warnings: readonly string[] = [],
): Health {
  const reason = notReadyReasonByStatus[status];
  const statusReason =
    status === 'failed' && failure !== undefined ? `${reason}: ${failure.message}` : reason;
  const notReadyReasons = statusReason === undefined ? problems : [statusReason];
  const live = status !== 'failed' && status !== 'stopped';
  return {
    live,
    ready: notReadyReasons.length === 0,
    reasons: notReadyReasons,
    ...(warnings.length > 0 && { warnings }),
  };
}
