// Measures the fraction of a time span in which the event loop was working.

import type { Runtime } from '@actor/core';

export interface ClockReading {
  readonly atMs: number;
  readonly busyMs: number;
}

/** Reads the monotonic clock and the busy clock. A runtime without a busy clock counts as idle. */
export const readClocks = (runtime: Runtime): ClockReading => ({
  atMs: runtime.monotonicMs(),
  busyMs: runtime.busyMs?.() ?? 0,
});

/** Returns the utilization between two readings. Under fake timers the division may give NaN, which counts as 0. */
export const loadBetween = (from: ClockReading, to: ClockReading): number =>
  Math.min(1, Math.max(0, (to.busyMs - from.busyMs) / (to.atMs - from.atMs) || 0));
