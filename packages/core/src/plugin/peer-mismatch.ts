// The rule by which every transport decides whether two nodes may have a link.

import type { PeerIdentity } from '../runtime/node.ts';

/**
 * What a node states about itself in a handshake. An empty `clusterId` or `parts` matches any value.
 * @experimental
 */
export interface NodeTraits {
  readonly clusterName: string;
  readonly clusterId: string;
  readonly parts: string;
  readonly identity: Pick<PeerIdentity, 'nodeId' | 'incarnation'>;
}

/**
 * Returns the reason why two nodes must not have a link, or undefined if they may. A transport reports it in
 * `details.reason` of the failed dial.
 * @experimental
 */
export function findPeerMismatch(
  self: NodeTraits,
  peer: NodeTraits,
): 'foreign-cluster' | 'other-parts' | 'foreign-cluster-id' | 'self' | 'node-id-taken' | undefined {
  if (peer.clusterName !== self.clusterName) return 'foreign-cluster';
  if (differ(peer.parts, self.parts)) return 'other-parts';
  if (differ(peer.clusterId, self.clusterId)) return 'foreign-cluster-id';
  if (peer.identity.nodeId !== self.identity.nodeId) return undefined;
  return peer.identity.incarnation === self.identity.incarnation ? 'self' : 'node-id-taken';
}

const differ = (one: string, other: string): boolean => one !== '' && other !== '' && one !== other;
