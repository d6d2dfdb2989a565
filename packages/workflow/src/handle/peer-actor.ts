// Looks up, on a given node, one of the engine's per-node actors. Each node that runs workflows has these
// actors, and each is named after its protocol.

import type { ClusterManager } from '@actor/cluster';
import { type ActorRef, formatAddress, isActorError, type Protocol } from '@actor/core';

/** Returns the actor on the given node, or undefined if the node is not a member. */
export function findActorOnNode<P extends Protocol>(
  cluster: ClusterManager,
  node: string,
  protocol: P,
): ActorRef<P> | undefined {
  const [scheme] = cluster.address.split(':');
  const member = cluster.members().find(({ nodeId }) => nodeId === node);
  return member && cluster.ref(protocol, `${scheme}://${formatAddress(member.address)}/${protocol.name}`);
}

/** Rethrows the error of an ask, unless the target node runs no workflows. */
export function ignoreMissingActor(error: unknown): undefined {
  if (!isActorError(error, 'ACTOR_NO_ROUTE') && !isActorError(error, 'ACTOR_TERMINATED')) throw error;
}
