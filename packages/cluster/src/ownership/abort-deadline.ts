// Makes a node that is cut off abort its locks and running work soon after its heartbeat lease has expired.
//
// Signals must abort, and `onStop` must run, before the next owner starts. The end of the grace period is too
// late for that if only the leader has seen the connection close. A stalled node has missed that moment anyway,
// so it waits for the whole period.

import type { Runtime, Timer } from '@actor/core';

/** How long a node may try to renew the lease after it has noticed the expiry. */
const renewalTimeMs = 250;
/** The time after the expiry by which a running node has given up. Witnesses wait for at least 600 ms. */
const lateAfterMs = 500;

/** Calls `giveUp` shortly after `expiresInMs`, unless the process is stalled at that time. */
export function startAbortDeadline(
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
