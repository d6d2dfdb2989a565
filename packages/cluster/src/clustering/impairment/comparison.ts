// Compares a node with its witnesses. A node is behind only if more of them are quick than late, so a shared fault
// impairs no node. Of the nodes that are behind, the one that is behind on most checks gives up, or else the newer end
// of a link. This code has no I/O.

import type { NodeId } from '@actor/core';
import type { Progress } from '../../primitives/progress.ts';
import type { Check } from './check.ts';
import type { Condition, ReceivedTestimony, Testimony } from './witnesses.ts';

/** Another node that may own entities. */
export interface PeerHost {
  readonly nodeId: NodeId;
  /** True if it registered in the shard table before this node did. */
  readonly isOlder: boolean;
  readonly types: readonly string[];
  /** The messages that this node has sent to it, and those that it has acknowledged. */
  readonly progress: Progress;
}

const witnessesMax = 4;

/** Returns the leader and a few hosts, preferably those that have the stores in question. */
export function chooseWitnesses(
  peers: readonly PeerHost[],
  leader: NodeId | undefined,
  late: readonly Check[],
): Set<NodeId> {
  // Hosts that registered just before this node come first, so that each host is the witness of few others.
  const rank = ({ types, isOlder }: PeerHost): number =>
    2 * Number(late.some(({ type }) => type !== undefined && types.includes(type))) + Number(isOlder);
  const hosts = peers.toSorted((a, b) => rank(a) - rank(b)).slice(-witnessesMax);
  // If there are only two hosts, a leader without entities can be the witness of their link.
  return new Set([...hosts.map(({ nodeId }) => nodeId), ...(leader === undefined ? [] : [leader])]);
}

/** A witness is quick at half of the limit, so that nodes which are all close to the limit don't accuse each other. */
export const isQuick = (ms: number, roundMs: number): boolean => ms <= roundMs / 2;

/** Returns the duration that a witness reports for a check, or undefined if it must count as late. */
export function testifiedDurationMs(probeMs: number, logMs: number, roundMs: number): number | undefined {
  // If all logs are slow, reads are quick on the nodes whose write happens to end first, although they do no better.
  return probeMs === Infinity || !isQuick(logMs, roundMs) ? undefined : Math.ceil(Math.max(probeMs, logMs));
}

export function areMoreQuickThanLate(testimonies: readonly Testimony[], roundMs: number): boolean {
  const quickCount = testimonies.filter(({ slowestMs = Infinity }) => isQuick(slowestMs, roundMs)).length;
  return quickCount > testimonies.filter(({ slowestMs }) => slowestMs === undefined).length;
}

export const doMostFail = (testimonies: readonly Testimony[]): boolean =>
  2 * testimonies.filter(({ isFailing }) => isFailing === true).length > testimonies.length;

/**
 * Returns true if a peer should give up before this node. It may be what makes this node late, for example as its leader.
 * @param onLink - The testimonies on the link to the peer, which relay its count if this node can't reach it.
 * @param own - `isNewerEnd` is true if this node is behind on that link, and has registered after the peer.
 */
export function givesUpFirst(
  peer: Condition,
  onLink: readonly Testimony[],
  own: { readonly behindCount: number; readonly isNewerEnd: boolean },
): boolean {
  const count = Math.max(peer.behindCount, ...onLink.map(({ peerBehindCount = 0 }) => peerBehindCount));
  return count > own.behindCount || (count === own.behindCount && count > 0 && own.isNewerEnd);
}

export function describeTestimonies(testimonies: readonly ReceivedTestimony[]): string {
  const times = testimonies.map(({ nodeId, slowestMs }) =>
    slowestMs === undefined ? `${nodeId} was late` : `${nodeId} took ${slowestMs} ms`,
  );
  return times.length === 0 ? 'and no other node has a result' : `while ${times.join(', ')}`;
}
