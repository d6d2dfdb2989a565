// The founding time in a charter, from which the cluster counts its lock tokens and epochs. It is in microseconds, because a busy log grows
// faster than a clock of milliseconds. Earlier releases wrote milliseconds to the same field, and add whatever it holds to their tokens,
// so all releases in a cluster compute the same tokens.

import type { Runtime } from '@actor/core';

/** Smaller times are in milliseconds: this is the year 1973 in microseconds, and 5138 in milliseconds. */
const foundedMinUs = 1e14;
/** The year 2112. It leaves as many safe integers for the entries of the log. */
const foundedMaxUs = 2 ** 52;
/** Covers a small difference between the clock of the founder and the clock of the machine that recovers. */
const marginUs = 1_000_000;
/** Four months at 100,000 entries per second. There is room for thousands of such steps among the safe integers. */
const entriesMax = 2 ** 40;

/** Returns the founding time for a new charter. */
export function foundingTime(runtime: Pick<Runtime, 'wallMs'>): number {
  return Math.min(Math.floor(runtime.wallMs() * 1_000), foundedMaxUs);
}

/** Returns the founding time for a recovered cluster. It is above everything that the lost nodes have counted from `before`. */
export function recoveryTime(runtime: Pick<Runtime, 'wallMs'>, before: number): number {
  const now = foundingTime(runtime);
  // A clock that was set back this far says nothing about the length of the lost log.
  return now > before ? Math.max(now, before + marginUs) : before + entriesMax;
}

/** Returns the founding time of a charter in both units. It has no microseconds if an earlier release wrote it. */
export function readFoundingTime(time: number | undefined): {
  readonly ms?: number | undefined;
  readonly us?: number | undefined;
} {
  return time === undefined || time < foundedMinUs
    ? { ms: time }
    : { ms: Math.floor(time / 1_000), us: time };
}
