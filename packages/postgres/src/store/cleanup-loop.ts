// Paces a cleanup that runs in bounded steps. The loop continues for as long as work is due, so only the database
// limits its rate. It uses one connection for at most half of the time.

import type { Runtime } from '@actor/core';
import { pause } from '@actor/core/plugin';

export interface CleanupLoopOptions {
  readonly runtime: Runtime;
  readonly signal: AbortSignal;
  /** Does a bounded amount of work, and resolves with true if more may be due. */
  readonly step: () => Promise<boolean>;
  readonly onError: (error: unknown) => void;
}

/** The average time until the next step, after one has failed or found nothing to do. */
const idleIntervalMs = 60_000;
const stepPauseMinMs = 10;

/** Runs steps until the signal aborts. */
export async function runCleanupLoop({ runtime, signal, step, onError }: CleanupLoopOptions): Promise<void> {
  for (let busyMs: number | undefined; ;) {
    const pauseMs =
      busyMs === undefined ? idleIntervalMs * (0.5 + runtime.random()) : Math.max(stepPauseMinMs, busyMs);
    await pause(runtime, pauseMs, signal);
    if (signal.aborted) return;
    const startMs = runtime.monotonicMs();
    const hasMore = await step().catch((error: unknown) => {
      if (!signal.aborted) onError(error);
      return false;
    });
    busyMs = hasMore ? runtime.monotonicMs() - startMs : undefined;
  }
}
