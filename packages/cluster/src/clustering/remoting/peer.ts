// A node that this node can exchange messages with: one incarnation of a member, at one address.

import type { NodeAddress, NodeId } from '@actor/core';

export interface Peer {
  readonly nodeId: NodeId;
  readonly incarnation: number;
  readonly address: NodeAddress;
}

/** The reason why a peer's incarnation has ended. */
export type PeerEnd = 'left' | 'dead' | 'replaced' | 'stopped';

/**
 * The reason why a session ended. After `stalled`, `unreadable` or `restarted`, a new session follows between
 * the same incarnations.
 */
export type SessionEnd = PeerEnd | 'stalled' | 'unreadable' | 'restarted';
