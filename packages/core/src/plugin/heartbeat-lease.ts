// Types that plugins written for an earlier release may still implement. The cluster doesn't use them.

import type { Unsubscribe } from '../runtime/startable.ts';

/** @deprecated The cluster ignores a heartbeat lease. Implement `LeaseTable` instead. */
export interface HeartbeatLease {
  readonly processId: string;
  readonly remainingMs: number;
  readonly graceRemainingMs: number;
  subscribe(listener: HeartbeatLeaseListener): Unsubscribe;
  revocableInMs(processId: string): number;
  revoke(processId: string): Promise<boolean>;
}

/** @deprecated The cluster ignores a heartbeat lease. */
export interface HeartbeatLeaseListener {
  onChange(): void;
  onRevoked(): void;
}
