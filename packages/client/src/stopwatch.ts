// Measures the age of a call, over HTTP or a WebSocket.

import type { ClientRuntime } from './platform.ts';

/**
 * Reads both clocks for a call with a key, because the monotonic one may stand still while the process is suspended and
 * the key expires. A read must not use the wall clock: with `cacheComponents`, that fails the build of a Next.js page.
 */
export function startStopwatch(runtime: ClientRuntime, hasKey: boolean): () => number {
  const wallMs = (): number => (hasKey ? runtime.wallMs?.() : undefined) ?? 0;
  const [monotonicStartMs, wallStartMs] = [runtime.monotonicMs(), wallMs()];
  return () => Math.max(runtime.monotonicMs() - monotonicStartMs, wallMs() - wallStartMs);
}
