// The status, role and events of a node, and the log lines for those events.

import {
  type ActorError,
  type ConsensusEvent,
  formatAddress,
  type Logger,
  type MembershipEvent,
} from '@actor/core';
import { aboutPeer } from '@actor/core/plugin';

/**
 * The lifecycle status of a node.
 * - `initializing`: the node is not listening yet.
 * - `joining`: the node is contacting other members, at startup or after it was declared dead.
 * - `running`: the node has joined a cluster, or runs alone.
 * - `leaving`: `leave()` or `stop()` has been called.
 * - `stopped`: the shutdown is complete.
 * - `failed`: the node had a fatal error. Create a new `ClusterManager` to continue.
 */
export type ClusterStatus = 'initializing' | 'joining' | 'running' | 'leaving' | 'stopped' | 'failed';

/** The role of a node in the consensus. An `observer` is a member without a vote. Without a consensus, every node is a `follower`. */
export type NodeRole = 'follower' | 'candidate' | 'leader' | 'observer';

/** A change of the membership, the leader or this node's status. `declared-dead` means that the peers have declared this node dead. */
export type ClusterEvent =
  | MembershipEvent
  /** The consensus has a new leader. The leader is undefined if there is none. */
  | Extract<ConsensusEvent, { readonly kind: 'leader-changed' }>
  /** The consensus has had no leader for `leaderTimeoutMs`. Operations that need a leader fail immediately until one is elected. */
  | Extract<ConsensusEvent, { readonly kind: 'quorum-lost' }>
  | {
      readonly kind: 'status-changed';
      readonly status: ClusterStatus;
      readonly previous: ClusterStatus;
      /** The cause of the failure, if the status is `failed`. */
      readonly error?: ActorError;
    };

export function logEvent(logger: Logger, event: ClusterEvent): void {
  if (!('member' in event)) {
    const level = event.kind === 'leader-changed' ? 'info' : 'warn';
    logger[level]({ ...event }, describeEvent(event));
  } else {
    const level = event.kind === 'member-suspect' || event.kind === 'member-dead' ? 'warn' : 'info';
    const { kind, member } = event;
    logger[level](
      { kind, ...aboutPeer(member), address: formatAddress(member.address) },
      describeEvent(event),
    );
  }
}

/**
 * Returns the log message for an event. It starts with the event's `kind`, so that logs can be searched for
 * it. Warnings also have an explanation.
 */
function describeEvent(event: ClusterEvent): string {
  const { kind } = event;
  if (kind === 'member-suspect') return `${kind}: the node is not responding`;
  if (kind === 'member-dead')
    return `${kind}: the node ${event.reason === 'replaced' ? 'has restarted' : 'is unreachable'}`;
  return kind === 'quorum-lost' ? `${kind}: there is no leader; see health() for the reason` : kind;
}
