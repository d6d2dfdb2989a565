// An optional second lease, with which a consensus plugin speeds up the failover from a crashed node.

import type { Unsubscribe } from '../runtime/startable.ts';

/**
 * A short lease that a process keeps without the leader's help. It lets a plugin use a long `leaseMs` to
 * survive an outage of the consensus, and still replace a crashed node quickly. A process acts as an owner only
 * while it holds both leases, so the leader may evict a process as soon as it has revoked this one.
 */
export interface HeartbeatLease {
  /** A random id that identifies this process to the others. */
  readonly processId: string;
  /** The time until this process's lease expires, in milliseconds. It is Infinity while no other process can revoke it. */
  readonly remainingMs: number;
  /**
   * The time until the grace period after the lease ends, in milliseconds. During that period, the process
   * pauses its entities instead of stopping them, and the others should not revoke the lease.
   */
  readonly graceRemainingMs: number;
  subscribe(listener: HeartbeatLeaseListener): Unsubscribe;
  /** Returns the time until this process may revoke another one's lease, in milliseconds, or Infinity. */
  revocableInMs(processId: string): number;
  /**
   * Revokes the lease of another process, and never rejects. Resolves to true only if that lease has expired,
   * and if that process will call `onRevoked` before it holds a lease again. After a call,
   * `revocableInMs` is above 0 for a while.
   */
  revoke(processId: string): Promise<boolean>;
}

/** Receives the changes of this process's {@link HeartbeatLease}. */
export interface HeartbeatLeaseListener {
  /** Called after the end of the lease or of its grace period has changed. */
  onChange(): void;
  /** Called when the lease may have been revoked. The listener must discard the lease that it has from the leader. */
  onRevoked(): void;
}
