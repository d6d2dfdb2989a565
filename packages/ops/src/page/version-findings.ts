// Reports the cluster's version, and an upgrade that is pending. That is only a note, because it keeps a rollback possible.
// A fix that waits for the upgrade is a health warning of the nodes.

import type { Finding } from './finding.ts';
import { formatList } from './format.ts';
import type { Snapshot } from './snapshot.ts';

/** Returns the committed version, or undefined if no node reports one, as in a cluster without a consensus. */
export function clusterVersionOf({ nodes = [] }: Snapshot): number | undefined {
  const versions = nodes.flatMap(({ clusterVersion }) => clusterVersion ?? []);
  return versions.length === 0 ? undefined : Math.max(...versions);
}

export function versionFindings(snapshot: Snapshot): readonly Finding[] {
  const { nodes = [] } = snapshot;
  const version = clusterVersionOf(snapshot);
  const newest = Math.max(...nodes.map(({ releaseVersion = 0 }) => releaseVersion));
  if (version === undefined || version >= newest) return [];
  const earlier = nodes.flatMap(({ nodeId, releaseVersion }) => (releaseVersion === newest ? [] : nodeId));
  const condition = earlier.length === 0 ? '' : `the deploy has reached ${formatList(earlier)} and `;
  return [
    {
      key: 'upgrade',
      level: 'note',
      panel: 'members',
      text: `The upgrade from version ${version} to ${newest} is pending`,
      advice: `Once ${condition}you won’t roll back, run the CLI command "upgrade".`,
    },
  ];
}
