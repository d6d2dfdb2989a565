// Waits for a condition that can only be polled.
import { setTimeout as pause } from 'node:timers/promises';

const timeoutMs = 120_000;
const intervalMaxMs = 100;

/**
 * Resolves once `isMet` returns true. The interval is a twentieth of the time waited so far, so polling adds
 * little to both the measured time and the measured CPU time.
 */
export async function pollUntil(what: string, isMet: () => boolean | Promise<boolean>): Promise<void> {
  const startMs = performance.now();
  while (!(await isMet())) {
    const waitedMs = performance.now() - startMs;
    if (waitedMs > timeoutMs) throw new Error(`Timed out waiting for ${what}.`);
    await pause(Math.min(intervalMaxMs, waitedMs / 20));
  }
}

/** Resolves once a counter has grown by at most `slack` within `quietMs`. */
export const untilQuiet = (count: () => number, quietMs: number, slack: number): Promise<void> =>
  pollUntil('the background work to end', async () => {
    const before = count();
    await pause(quietMs);
    return count() <= before + slack;
  });
