import { describe, expect, it } from 'vitest';
import { emptyHistory, type History } from '../src/history/history.ts';
import { computeWakeTimeMs } from '../src/replay/waits.ts';

const endedMs = 1_700_000_000_000;
const dayMs = 86_400_000;
const endedChild = (wakeMs: number | undefined): History => ({
  ...emptyHistory(),
  summary: { state: 'done' },
  sinceMs: endedMs,
  isUntold: true,
  wakeMs,
});

describe('a child that has not yet notified its parent of its outcome', () => {
  it('the child retries within seconds if the clock jumps ahead during an attempt', () => {
    const nowMs = endedMs + dayMs;
    expect(computeWakeTimeMs(endedChild(endedMs + 5_000), nowMs, false)).toBe(nowMs + 5_000);
  });

  it('the child backs off to one hour while its attempts keep failing', () => {
    const nowMs = endedMs + dayMs;
    expect(computeWakeTimeMs({ ...endedChild(undefined), wakes: 10 }, nowMs, false)).toBe(nowMs + 3_600_000);
  });

  it.each([dayMs, -dayMs])("the child's retry backoff is not affected by a clock jump of %i ms", (jumpMs) => {
    const nowMs = endedMs + jumpMs;
    expect(computeWakeTimeMs({ ...endedChild(undefined), wakes: 2 }, nowMs, false)).toBe(nowMs + 20_000);
  });
});
