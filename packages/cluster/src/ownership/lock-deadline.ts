// Makes a node that is cut off give up its locks soon after its heartbeat lease has expired.
//
// A lock's signal must abort before the next holder acquires the lock. The end of the grace period is too late
// for that if only the leader has seen the connection close. A stalled node has missed that moment anyway, so
// it keeps its locks for the whole period.

import type { Runtime, Timer } from '@actor/core';

/** How long a node may try to renew the lease after it has noticed the expiry. */
const renewalTimeMs = 250;
/** The time after the expiry by which a running node has given up. Witnesses wait for at least 600 ms. */
const lateAfterMs = 500;

/** Calls `giveUp` shortly after `expiresInMs`, unless the process is stalled at that time. */
export function startLockDeadline(
  runtime: Runtime,
  expiresInMs: number,
  giveUp: () => void,
): Pick<Timer, 'cancel'> {
  const lateAtMs = runtime.monotonicMs() + expiresInMs + lateAfterMs;
  let timer = runtime.after(expiresInMs, () => {
    timer = runtime.after(renewalTimeMs, () => {
      if (runtime.monotonicMs() < lateAtMs) giveUp();
    });
  });
  return { cancel: () => timer.cancel() };
}
