// The pause between two steps of an index build. A build starts on the first upgraded node of a deploy, which is busy
// because it also takes over the shards of the next node. So the build must yield to the application's calls.

import type { Runtime } from '@actor/core';
import { pause } from '@actor/core/plugin';
import { loadBetween, readClocks } from '../../clustering/load/utilization.ts';

/** The event loop utilization from which a node has no time for a build. */
const busyLoad = 0.8;
/** The longest pause as a multiple of the step, so that a build also ends on a node that is always busy. */
const pausesPerStepMax = 20;
/** The longest pause, which is shorter than a claim on the build. */
const pauseMaxMs = 5_000;

/** Pauses for as long as the step took, and repeats that while other work keeps the event loop busy. */
export async function pauseAfterStep(runtime: Runtime, stepMs: number, signal: AbortSignal): Promise<void> {
  const endMs = runtime.monotonicMs() + Math.min(pausesPerStepMax * stepMs, pauseMaxMs);
  while (runtime.monotonicMs() < endMs && !signal.aborted) {
    const start = readClocks(runtime);
    await pause(runtime, Math.min(stepMs, endMs - start.atMs), signal);
    if (loadBetween(start, readClocks(runtime)) <= busyLoad) return;
  }
}
