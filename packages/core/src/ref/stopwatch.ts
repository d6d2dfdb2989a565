// Measures the age of a call, which decides whether its key may have expired.

import type { Runtime } from '../runtime/runtime.ts';

/**
 * Returns a function that tells the time since this call. It reads both clocks, because the monotonic one may stand
 * still while the process is suspended, and the wall clock may be set back.
 * @experimental
 */
export function startStopwatch(runtime: Pick<Runtime, 'monotonicMs' | 'wallMs'>): () => number {
  const [monotonicMs, wallMs] = [runtime.monotonicMs(), runtime.wallMs()];
  return () => Math.max(runtime.monotonicMs() - monotonicMs, runtime.wallMs() - wallMs);
}
