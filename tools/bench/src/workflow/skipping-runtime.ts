// A runtime on the real clock that can skip ahead, so that a benchmark need not wait a day for runs to expire.
import { type Runtime, systemRuntime, type Timer } from '@actor/core';

interface PendingTimer {
  readonly dueMs: number;
  readonly fire: () => void;
  timer: Timer;
}

/** Returns the runtime, and a function that advances its clocks and timers. */
export function skippingRuntime(): { readonly runtime: Runtime; readonly skip: (ms: number) => void } {
  const system = systemRuntime();
  const timers = new Set<PendingTimer>();
  let skippedMs = 0;
  const monotonicMs = (): number => system.monotonicMs() + skippedMs;
  const after = (ms: number, body: () => void): Timer => {
    const fire = (): void => {
      timers.delete(pending);
      body();
    };
    const pending: PendingTimer = { dueMs: monotonicMs() + ms, fire, timer: system.after(ms, fire) };
    timers.add(pending);
    return {
      cancel() {
        timers.delete(pending);
        pending.timer.cancel();
      },
    };
  };
  const skip = (ms: number): void => {
    skippedMs += Math.floor(ms);
    for (const pending of timers) {
      pending.timer.cancel();
      pending.timer = system.after(Math.max(0, pending.dueMs - monotonicMs()), pending.fire);
    }
  };
  return { runtime: { ...system, monotonicMs, wallMs: () => system.wallMs() + skippedMs, after }, skip };
}
