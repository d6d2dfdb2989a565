// Measures elapsed time for leases. The holder of a lease must never consider it valid for longer than the
// grantor does.

import type { Runtime } from './runtime.ts';

type Clocks = Pick<Runtime, 'monotonicMs' | 'wallMs' | 'skippedMs'>;

/** A reading of both the monotonic clock and the wall clock. */
export interface Moment {
  readonly monotonicMs: number;
  readonly wallMs: number;
}

/** Reads both clocks of a runtime. The wall clock excludes the time that a simulation has skipped. */
export function momentOf(runtime: Clocks): Moment {
  return { monotonicMs: runtime.monotonicMs(), wallMs: runtime.wallMs() - (runtime.skippedMs?.() ?? 0) };
}

/**
 * The largest backward change of the wall clock that is tolerated. Time synchronization applies corrections
 * below this size gradually, so a larger change means that the clock was set back.
 */
const clockSetBackToleranceMs = 50;

/**
 * The fraction by which one machine's clock may run faster than another's. The grantor of a lease waits this
 * much longer.
 */
export const clockDriftMax = 0.2;

/**
 * Returns the time elapsed since a moment. It uses whichever of the monotonic clock and the wall clock has
 * advanced more, because the monotonic clock stops while a machine is suspended. Returns `Infinity` if the
 * wall clock was set back, because the length of a suspension is then unknown.
 */
export function msSince(runtime: Clocks, since: Moment): number {
  const now = momentOf(runtime);
  const awakeMs = now.monotonicMs - since.monotonicMs;
  const passedMs = now.wallMs - since.wallMs;
  return passedMs < awakeMs - clockSetBackToleranceMs ? Infinity : Math.max(awakeMs, passedMs);
}
