// The time at which a cluster was bootstrapped. Lock tokens and ownership epochs are computed as this time
// plus a log index. If a cluster is wiped and bootstrapped again, its tokens are therefore higher than all
// earlier ones.
//
// That holds only if the log grows more slowly than the clock. The time is in microseconds, because a busy
// log can grow by more than one entry per millisecond.
//
// A stored time may also be in milliseconds. It is used without conversion, so that all nodes of a cluster
// compute the same tokens.

import type { Runtime } from '@actor/core';

/**
 * The smallest stored bootstrap time that is interpreted as microseconds. Smaller values are milliseconds.
 * There is no ambiguity, because this value is the year 1973 in microseconds and the year 5138 in
 * milliseconds.
 */
const bootstrapMinUs = 1e14;
/**
 * The upper limit for a bootstrap time, which is the year 2112 in microseconds. Log indexes are added to that
 * time, and the limit keeps the sum a safe integer.
 */
const bootstrapMaxUs = 2 ** 52;
/**
 * The allowance for clock skew between the node that bootstrapped the cluster and the machine that recovers
 * it.
 */
const clockSkewMarginUs = 1_000_000;
/**
 * An upper bound on the number of entries in a lost log: four months at 100,000 entries per second. Lock
 * tokens are the bootstrap time plus a log index, and must keep increasing after a disaster recovery. If the
 * clock has been set back, the recovery adds this bound to the old bootstrap time instead of using the
 * current time. The result stays a safe integer for thousands of recoveries.
 */
const lostLogEntriesMax = 2 ** 40;

/** Returns the bootstrap time for a new cluster. */
export function newBootstrapTime(runtime: Pick<Runtime, 'wallMs'>): number {
  return Math.min(Math.floor(runtime.wallMs() * 1_000), bootstrapMaxUs);
}

/**
 * Returns the new bootstrap time for a cluster that is recovered after losing its quorum. Lock tokens are
 * derived from this time, so it must exceed every token that was derived from the old bootstrap time,
 * `before`.
 */
export function bootstrapTimeAfterRecovery(runtime: Pick<Runtime, 'wallMs'>, before: number): number {
  const now = newBootstrapTime(runtime);
  // If the clock is behind the old bootstrap time, the current time would give lock tokens that are too low.
  // In that case, add the largest plausible log length to the old time, which exceeds every token issued so
  // far.
  return now > before ? Math.max(now, before + clockSkewMarginUs) : before + lostLogEntriesMax;
}

/**
 * Returns a stored bootstrap time in milliseconds and in microseconds. `us` is absent if the time is
 * stored in milliseconds.
 */
export function readBootstrapTime(time: number | undefined): {
  readonly ms?: number | undefined;
  readonly us?: number | undefined;
} {
  return time === undefined || time < bootstrapMinUs
    ? { ms: time }
    : { ms: Math.floor(time / 1_000), us: time };
}
