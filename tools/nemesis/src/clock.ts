// Real time, for the test process and the nodes.
import { setTimeout as sleep } from 'node:timers/promises';

/** Returns the milliseconds on the machine's monotonic clock, which all its processes share. */
export const nowMs = (): number => Number(process.hrtime.bigint() / 1_000n) / 1_000;

/** Polls until `isDone` returns true. Returns false if that doesn't happen in time. */
export async function pollUntil(
  isDone: () => boolean | Promise<boolean>,
  timeoutMs: number,
  intervalMs = 250,
): Promise<boolean> {
  const endMs = nowMs() + timeoutMs;
  while (!(await isDone())) {
    if (nowMs() > endMs) return false;
    await sleep(intervalMs);
  }
  return true;
}
