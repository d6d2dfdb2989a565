// Decides whether the cluster has recovered from one fault, so that the demo may cause the next.
//
// A successful ask doesn't show that. After a partition, a node can still get replies until it learns that the others
// have declared it dead. It then rejoins as a new incarnation, and its open asks fail with ACTOR_LINK_LOST.

import type { ClusterManager } from '@actor/cluster';

export interface NodeState {
  readonly isReady: boolean;
  /** The names and incarnations of the members that the node doesn't suspect, including itself. */
  readonly aliveMembers: readonly string[];
}

export function stateOf(cluster: ClusterManager): NodeState {
  const alive = cluster.members().filter(({ status }) => status === 'alive');
  return {
    isReady: cluster.health().ready,
    aliveMembers: alive.map(({ nodeId, incarnation }) => `${nodeId} ${incarnation}`),
  };
}

/** Returns true if every node is ready, and sees the same incarnation of each node as alive. */
export function isSettled(states: readonly NodeState[]): boolean {
  const members = new Set(states.flatMap(({ aliveMembers }) => aliveMembers));
  return (
    members.size === states.length &&
    states.every(({ isReady, aliveMembers }) => isReady && aliveMembers.length === members.size)
  );
}
