// Decides whether to accept a handshake, based only on the peer, this node and any existing link between
// them. If two nodes dial each other simultaneously, both reach the same decision: the connection dialed by
// the lower node id wins.

import { findPeerMismatch } from '@actor/core/plugin';
import { commonVersion, type Hello, type RefusalReason, type LocalNode } from './hello.ts';

/** The link that this node currently has with the peer that sent a hello. */
export interface ExistingLink {
  readonly peer: { readonly incarnation: number };
  readonly state: 'opening' | 'up' | 'ending' | 'down';
  readonly isDialedHere: boolean;
  /** Whether the link is up but the peer has stopped responding on it. */
  readonly isSuspect: boolean;
}

/**
 * Checks that the peer is a compatible member of this cluster, regardless of existing links. Returns the
 * refusal reason, or `none`.
 */
export function checkPeer(self: LocalNode, peer: Hello): RefusalReason {
  if (commonVersion(peer) === undefined) return 'version';
  return findPeerMismatch(self, peer) ?? 'none';
}

/**
 * Decides whether to accept an incoming link. Returns the refusal reason, or `none`.
 * @param isDialing - whether this node is currently dialing the address that the peer advertises
 */
export function admitIncoming(
  self: LocalNode,
  hello: Hello,
  existing: ExistingLink | undefined,
  isDialing: boolean,
): RefusalReason {
  const peer = hello.identity;
  if (existing !== undefined && existing.peer.incarnation > peer.incarnation) return 'old-incarnation';
  // `isFresh` means that the peer has no working link to this node, and asks to replace any link that this
  // node still holds. The peer sets it after a dial was refused as a duplicate. This node's link is then
  // half-open, so accept the new one.
  if (hello.isFresh) return 'none';
  const isLower = self.identity.nodeId < peer.nodeId;
  const isSameIncarnation = existing?.peer.incarnation === peer.incarnation;
  if (isSameIncarnation && existing.state === 'up' && !existing.isSuspect) return 'duplicate';
  if (isSameIncarnation && existing.state === 'opening') {
    // A link to this peer is already being opened, and only one is needed. If the peer dialed that link, it
    // is dialing two addresses of this node at once, so refuse this second dial. If this node dialed it, the
    // two nodes are dialing each other simultaneously, and the dial from the lower node id wins.
    return !existing.isDialedHere || isLower ? 'duplicate' : 'none';
  }
  return isDialing && isLower ? 'duplicate' : 'none';
}

/**
 * Decides whether to use an outgoing link that the peer has accepted. `use-other` means that a link dialed by
 * the peer exists or is being opened.
 */
export function confirmOutgoing(
  self: LocalNode,
  welcome: Hello,
  existing: ExistingLink | undefined,
): 'use-mine' | 'use-other' | 'old-incarnation' {
  const peer = welcome.identity;
  if (existing === undefined || existing.peer.incarnation < peer.incarnation) return 'use-mine';
  if (existing.peer.incarnation > peer.incarnation) return 'old-incarnation';
  if (existing.state === 'up') return existing.isSuspect ? 'use-mine' : 'use-other';
  const isLower = self.identity.nodeId < peer.nodeId;
  return existing.state === 'opening' && (existing.isDialedHere || !isLower) ? 'use-other' : 'use-mine';
}

/** Returns whether two values conflict. An empty string matches anything. */
export function differWhenBothSet(theirs: string, ours: string): boolean {
  return theirs !== '' && ours !== '' && theirs !== ours;
}
