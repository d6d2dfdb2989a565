import { describe, expect, test } from 'vitest';
import { PhiAccrual } from '../../src/clustering/membership/phi-accrual.ts';

function steady(beats: number, everyMs = 500, windowMax = 100) {
  const detector = new PhiAccrual({ expectedMs: 500, windowMax }, 0);
  let nowMs = 0;
  for (let beat = 0; beat < beats; beat += 1) detector.recordArrival((nowMs += everyMs));
  return { detector, lastMs: nowMs };
}

/** Returns the length of silence, to the nearest 10 ms, at which φ reaches 8. */
function suspiciousAfterMs({ detector, lastMs }: ReturnType<typeof steady>): number {
  let silenceMs = 0;
  while (detector.phi(lastMs + silenceMs) < 8) silenceMs += 10;
  return silenceMs;
}

describe('φ', () => {
  test('φ is near zero before a heartbeat is due, and grows with the silence', () => {
    const { detector, lastMs } = steady(20);
    expect(detector.phi(lastMs)).toBeLessThan(0.01);
    const values = [400, 700, 1_000, 1_300, 5_000].map((ms) => detector.phi(lastMs + ms));
    expect(values).toEqual([...values].sort((a, b) => a - b));
    expect(detector.phi(lastMs + 60_000)).toBe(Infinity);
  });

  test('the suspicion level φ is 0.3 when a heartbeat is due, and 2.87 when it is three standard deviations late', () => {
    const { detector, lastMs } = steady(20);
    expect(detector.phi(lastMs + 500)).toBeCloseTo(-Math.log10(0.5), 3);
    expect(detector.phi(lastMs + 500 + 3 * 125)).toBeCloseTo(2.87, 1);
  });

  test('φ reaches 8 after about two and a half intervals of silence from a steady peer', () => {
    expect(suspiciousAfterMs(steady(200))).toBeGreaterThan(1_100);
    expect(suspiciousAfterMs(steady(200))).toBeLessThan(1_300);
  });

  test('the failure detector tolerates a longer silence from an irregular peer', () => {
    const irregular = steady(0);
    for (let beat = 1; beat <= 50; beat += 1) {
      irregular.lastMs += beat % 2 === 0 ? 300 : 1_500;
      irregular.detector.recordArrival(irregular.lastMs);
    }
    expect(suspiciousAfterMs(irregular)).toBeGreaterThan(3_000);
  });

  test('one long outage does not make the failure detector slower', () => {
    const peer = steady(20);
    peer.lastMs += 600_000;
    peer.detector.recordArrival(peer.lastMs);
    expect(suspiciousAfterMs(peer)).toBeLessThan(1_300);
  });

  test('the failure detector adapts to a peer whose heartbeats have slowed down', () => {
    const peer = steady(5);
    for (let beat = 0; beat < 20; beat += 1) peer.detector.recordArrival((peer.lastMs += 2_500));
    expect(suspiciousAfterMs(peer)).toBeGreaterThan(3_000);
  });

  test('extra messages between heartbeats do not make the failure detector more sensitive', () => {
    const peer = steady(20);
    for (let index = 0; index < 100; index += 1) peer.detector.recordArrival((peer.lastMs += 10));
    expect(suspiciousAfterMs(peer)).toBeGreaterThan(1_100);
  });

  test('the failure detector forgets intervals that have left its sample window', () => {
    const peer = steady(10, 1_500, 10);
    expect(suspiciousAfterMs(peer)).toBeGreaterThan(2_000);
    for (let beat = 0; beat < 10; beat += 1) peer.detector.recordArrival((peer.lastMs += 500));
    expect(suspiciousAfterMs(peer)).toBeLessThan(1_300);
  });

  test('the failure detector discounts time during which its own node was paused', () => {
    const { detector, lastMs } = steady(20);
    detector.discountPause(60_000);
    expect(detector.phi(lastMs + 60_000)).toBeLessThan(0.01);
    detector.recordArrival(lastMs + 60_500);
    expect(detector.phi(lastMs + 61_000)).toBeLessThan(1);
  });
});
