import { type IntervalHistogram, monitorEventLoopDelay, performance } from 'node:perf_hooks';
import { afterEach, expect, test, vi } from 'vitest';

import { systemRuntime } from '../src/index.ts';

afterEach(() => vi.restoreAllMocks());

/** Starts a runtime's delay monitor on a fake clock. */
function startMonitor() {
  const clock = { nowMs: 0, idleMs: 0 };
  vi.spyOn(performance, 'now').mockImplementation(() => clock.nowMs);
  vi.spyOn(performance.nodeTiming, 'idleTime', 'get').mockImplementation(() => clock.idleMs);
  const histogram = Object.getPrototypeOf(monitorEventLoopDelay()) as IntervalHistogram;
  const enable = vi.spyOn(histogram, 'enable').mockReturnValue(true);
  const disable = vi.spyOn(histogram, 'disable');
  const runtime = systemRuntime();
  runtime.loopDelay();
  return {
    runningHistograms: () => enable.mock.calls.length - disable.mock.calls.length,
    delayAfter: (busyMs: number, idleMs: number): number => {
      clock.nowMs += busyMs + idleMs;
      clock.idleMs += idleMs;
      return runtime.loopDelay();
    },
  };
}

test('the event loop is sampled frequently only while the process has work', () => {
  const { delayAfter, runningHistograms } = startMonitor();
  delayAfter(1, 99);
  expect(runningHistograms()).toBe(0);
  for (let check = 0; check < 100; check += 1) delayAfter(50, 50);
  expect(runningHistograms()).toBe(1);
  for (let check = 0; check < 150; check += 1) delayAfter(1, 99);
  expect(runningHistograms()).toBe(0);
  expect(delayAfter(1, 99)).toBe(1);
});

test('a stall between two checks of a quiet process is reported in full', () => {
  expect(startMonitor().delayAfter(70, 30)).toBe(70);
});

test('the suspension of a quiet process is reported as a stall', () => {
  expect(startMonitor().delayAfter(0, 3_000)).toBeGreaterThanOrEqual(2_900);
});
