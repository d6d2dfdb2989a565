// The health warnings about versions: nodes that are refused, and fixes that wait for `cluster.upgrade()`. A pending
// upgrade is no problem by itself, because it is what keeps a rollback possible.

import type { NodeId } from '@actor/core';
import { outdatedNodesError } from '../../clustering/remoting/previous-release.ts';
import type { GatedFix } from '../../clustering/remoting/versions.ts';

/** @param clusterVersion - undefined if no version has been committed */
export function versionWarnings(
  clusterVersion: number | undefined,
  outdatedNodes: readonly NodeId[],
  fixes: readonly GatedFix[],
): readonly string[] {
  const waiting = fixes.filter(({ version }) => clusterVersion !== undefined && clusterVersion < version);
  return [
    ...(outdatedNodes.length > 0 ? [outdatedNodesError(outdatedNodes, clusterVersion).message] : []),
    ...waiting.map(
      ({ problem }) => `${problem} The fix takes effect once you run the CLI command "upgrade".`,
    ),
  ];
}
