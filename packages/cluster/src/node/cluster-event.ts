// What a program can follow of its cluster.

import {
  type ActorError,
  type ConsensusEvent,
  formatAddress,
  type Logger,
  type MembershipEvent,
} from '@actor/core';
import { aboutPeer } from '@actor/core/plugin';

/**
 * `initializing` until it listens, `joining` while it looks for members, also when it comes back after it was declared
 * dead; `running`; `leaving` from `leave` or `stop` on; then `stopped`. `failed` is for good: make a new manager.
 */
export type ClusterStatus = 'initializing' | 'joining' | 'running' | 'leaving' | 'stopped' | 'failed';

/** `observer` is a member without a vote. Without consensus every node is a `follower`. */
export type NodeRole = 'follower' | 'candidate' | 'leader' | 'observer';

/** What happens to other members, to this node's own life (`declared-dead`), to the leadership, and to its status. */
export type ClusterEvent =
  | MembershipEvent
  /** With a consensus: who leads from now on; undefined when nobody does. */
  | Extract<ConsensusEvent, { readonly kind: 'leader-changed' }>
  /** With a consensus: nobody has led for `leaderTimeoutMs`. What needs a leader fails at once until there is one. */
  | Extract<ConsensusEvent, { readonly kind: 'quorum-lost' }>
  | {
      readonly kind: 'status-changed';
      readonly status: ClusterStatus;
      readonly previous: ClusterStatus;
      /** Why, when the status is `failed`. */
      readonly error?: ActorError;
    };

export function logEvent(logger: Logger, event: ClusterEvent): void {
  if (!('member' in event)) {
    const level = event.kind === 'leader-changed' ? 'info' : 'warn';
    logger[level]({ ...event }, inWords(event));
  } else {
    const level = event.kind === 'member-suspect' || event.kind === 'member-dead' ? 'warn' : 'info';
    const { kind, member } = event;
    logger[level]({ kind, ...aboutPeer(member), address: formatAddress(member.address) }, inWords(event));
  }
}

/** For the log: the kind, which a reader can search for, and what a warning means. */
function inWords(event: ClusterEvent): string {
  const { kind } = event;
  if (kind === 'member-suspect') return `${kind}: the node does not answer`;
  if (kind === 'member-dead')
    return `${kind}: the node ${event.reason === 'replaced' ? 'has started anew' : 'is lost'}`;
  return kind === 'quorum-lost' ? `${kind}: there is no leader, and health() says why` : kind;
}
