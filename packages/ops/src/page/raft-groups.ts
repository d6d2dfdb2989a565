// Combines what the responding nodes report about each Raft group into one summary per group.

import { groupBy } from './group-by.ts';
import { isUninspectable, type Snapshot } from './snapshot.ts';

export interface RaftGroup {
  readonly name: string;
  readonly term: number;
  /** The leader, according to the nodes with the latest term. */
  readonly leader: string | undefined;
  readonly voters: readonly string[];
  /** The voters that are responding. */
  readonly answering: readonly string[];
  readonly committed: number;
  readonly nodes: readonly {
    readonly nodeId: string;
    readonly role: string;
    readonly leader: string | undefined;
    /** The number of committed entries that this node has not applied yet. */
    readonly behind: number;
  }[];
}

/** Returns the Raft groups in the order in which the nodes list them, with the cluster's own group first. */
export function raftGroups({ nodes = [], missing = [] }: Snapshot): readonly RaftGroup[] {
  const views = nodes.flatMap(({ nodeId, groups = [] }) => groups.map((group) => ({ nodeId, ...group })));
  const responding = new Set([...nodes, ...missing.filter(isUninspectable)].map(({ nodeId }) => nodeId));
  return [...groupBy(views, ({ name }) => name)].map(([name, groupViews]) => {
    const term = Math.max(...groupViews.map((view) => view.term));
    const committed = Math.max(...groupViews.map((view) => view.committed));
    const latest = groupViews.filter((view) => view.term === term);
    const voters = (latest.find(({ role }) => role === 'leader') ?? latest[0])?.voters ?? [];
    return {
      name,
      term,
      voters,
      committed,
      leader: latest.find(({ leader }) => leader !== undefined)?.leader,
      answering: voters.filter((voter) => responding.has(voter)),
      nodes: groupViews.map(({ nodeId, role, leader, applied }) => ({
        nodeId,
        role,
        leader,
        behind: Math.max(0, committed - applied),
      })),
    };
  });
}

export const quorumSize = (voters: readonly string[]): number => Math.floor(voters.length / 2) + 1;
