// The request that a node sends to the leader to join or leave a group, and the leader's reply.
import { ActorError, type NodeId } from '@actor/core';
import type { PeerId } from '../core/peer.ts';
import { parseMemberAddress } from '../members/member-address.ts';

/** A node's request to join or leave a group. */
export interface MembershipRequest {
  readonly clusterId: string;
  readonly group: number;
  readonly id: PeerId;
  readonly place: string;
  /** The last index of the node's log. */
  readonly lastIndex: number;
  /** The member id that this disk had when it belonged to another node. */
  readonly formerId?: PeerId | undefined;
  /**
   * Whether the node wants to stop, and is asking whether it must first wait for another node to take over
   * its vote.
   */
  readonly isStopping?: boolean;
  /** Whether the node asks not to lead or vote, as far as others can take over. */
  readonly isImpaired?: boolean;
}

/**
 * The leader's reply to a join request:
 * - `applicant`: the node is not a member yet.
 * - `member`: the node is a member, but it is still catching up or the membership is about to change.
 * - `settled`: the node is a member, and the leader has no running node left to promote to voter.
 */
export type JoinStatus = 'applicant' | 'member' | 'settled';

const joinStatuses: readonly JoinStatus[] = ['applicant', 'member', 'settled'];

export const encodeJoinStatus = (status: JoinStatus): Uint8Array =>
  Uint8Array.of(joinStatuses.indexOf(status));

/** Decodes the leader's reply to a join request. Returns undefined if it is malformed. */
export const decodeJoinStatus = (bytes: Uint8Array): JoinStatus | undefined => joinStatuses[bytes[0] ?? -1];

export const encodeMembershipRequest = (request: MembershipRequest): Uint8Array =>
  new TextEncoder().encode(JSON.stringify(request));

/**
 * Decodes a join or leave request. A node may only send a request for itself.
 * @throws {@link ActorError} ACTOR_BAD_FRAME if the request is malformed or names another node.
 */
export function decodeMembershipRequest(bytes: Uint8Array, from: NodeId): MembershipRequest {
  try {
    const request = JSON.parse(new TextDecoder().decode(bytes)) as MembershipRequest;
    const { clusterId, group, id, place, lastIndex, formerId = 0, isStopping = false } = request;
    const hasValidNumbers = [group, id, lastIndex, formerId].every(
      (number) => Number.isSafeInteger(number) && number >= 0,
    );
    const hasValidTypes = typeof clusterId === 'string' && typeof isStopping === 'boolean';
    if (hasValidNumbers && hasValidTypes && id > 0 && parseMemberAddress(place).nodeId === from)
      return request;
  } catch {
    // Ignore the parse error, and throw ACTOR_BAD_FRAME below.
  }
  throw new ActorError('ACTOR_BAD_FRAME', 'Received a malformed request to join or leave a Raft group.');
}
