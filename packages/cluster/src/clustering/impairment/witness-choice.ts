// Chooses the nodes that a node compares itself with. The choice changes slowly, because a witness needs a few rounds
// to probe, but it does change, so that a node isn't left with witnesses that share its fault.

import type { NodeId } from '@actor/core';
import type { Progress } from '../../primitives/progress.ts';
import { type Check, recentRounds } from './check.ts';

/** Another node that may own entities. */
export interface PeerHost {
  readonly nodeId: NodeId;
  /** True if it registered in the shard table before this node did. */
  readonly isOlder: boolean;
  readonly types: readonly string[];
  /** The messages that this node has sent to it, and those that it has acknowledged. */
  readonly progress: Progress;
}

export interface WitnessChoice {
  /** The other hosts, in the order of their registration. */
  readonly peers: readonly PeerHost[];
  /** The leader, if it is another node that can be a witness. */
  readonly leader: NodeId | undefined;
  readonly lateChecks: readonly Check[];
  readonly round: number;
}

const witnessesPerRound = 2;

/** Returns a few nodes, preferably with a good link and the stores in question. */
export function chooseWitnesses({ peers, leader, lateChecks, round }: WitnessChoice): readonly NodeId[] {
  // Hosts that registered just before this node come first, so that each host is the witness of few others.
  const all = [
    ...peers.filter(({ isOlder }) => !isOlder),
    ...peers.filter(({ isOlder }) => isOlder),
  ].toReversed();
  const shift = Math.floor(round / (2 * recentRounds)) % all.length;
  const candidates: Pick<PeerHost, 'nodeId' | 'types'>[] = [...all.slice(shift), ...all.slice(0, shift)];
  // If there are only two hosts, the witness of their link must be a node without entities.
  if (leader !== undefined && !peers.some(({ nodeId }) => nodeId === leader))
    candidates.push({ nodeId: leader, types: [] });
  return candidates
    .map(({ nodeId, types }) => ({
      nodeId,
      hasLateLink: Number(lateChecks.some(({ peer }) => peer === nodeId)),
      hasLateType: Number(lateChecks.some(({ type }) => type !== undefined && types.includes(type))),
    }))
    .sort((a, b) => a.hasLateLink - b.hasLateLink || b.hasLateType - a.hasLateType)
    .slice(0, witnessesPerRound)
    .map(({ nodeId }) => nodeId);
}
