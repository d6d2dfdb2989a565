// The health warnings about a zone whose loss would cost a consensus group its quorum.

import type { ConsensusNode, GroupInspection, NodeId } from '@actor/core';

/** Returns a warning for each zone that has most voters of a group, unless the nodes name fewer than two zones. */
export function zoneWarnings(
  nodes: readonly Pick<ConsensusNode, 'nodeId'>[],
  groups: readonly Pick<GroupInspection, 'voters'>[],
  zoneOf: (nodeId: NodeId) => string | undefined,
): readonly string[] {
  const zoneByNode = new Map(nodes.map(({ nodeId }) => [nodeId, zoneOf(nodeId)]));
  const zones = [...new Set(zoneByNode.values())].filter((zone) => zone !== undefined);
  if (zones.length < 2) return [];
  return zones.flatMap((zone) => {
    for (const { voters } of groups) {
      const count = voters.filter((nodeId) => zoneByNode.get(nodeId) === zone).length;
      if (2 * count > voters.length)
        return `The zone "${zone}" has ${count} of the ${voters.length} voters, so the cluster would lose its quorum with that zone. Spread the nodes that may vote evenly over at least three zones.`;
    }
    return [];
  });
}
