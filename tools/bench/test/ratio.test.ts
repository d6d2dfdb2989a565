import { expect, test } from 'vitest';
import type { Figure } from '../src/figure.ts';
import { formatRatio, pairedRatio } from '../src/ratio.ts';

const figureOf = (rounds: Figure['rounds'], value = 1): Figure => ({ value, min: 0, max: 0, rounds });

test('a drift in the speed of the machine cancels out, even after a failed round', () => {
  const speeds = [10, 40, 20, 80, 30, 60, 50];
  const ours = speeds.map((speed, round) => (round === 1 ? undefined : speed * 0.9));
  expect(formatRatio(pairedRatio(figureOf(ours), figureOf(speeds)))).toBe('0.90 [0.90–0.90]');
});

test('the confidence interval of 41 rounds spans the ranks 14 to 28', () => {
  const ranks = Array.from({ length: 41 }, (_, at) => 41 - at);
  expect(pairedRatio(figureOf(ranks), figureOf(ranks.map(() => 1)))).toEqual({
    value: 21,
    interval: [14, 28],
  });
});

test('too few rounds give the ratio of the medians, without an interval', () => {
  expect(pairedRatio(figureOf([1, 3, 9], 3), figureOf([2, 1, 4], 2))).toEqual({ value: 1.5 });
});

/** Returns the exact probability that the interval of so many independent rounds contains the true median. */
function coverageOf(rounds: number): number {
  const ranks = Array.from({ length: rounds }, (_, at) => at + 1);
  const [low = 0, high = 0] = pairedRatio(figureOf(ranks), figureOf(ranks.map(() => 1))).interval ?? [];
  let coverage = 0;
  // `chance` is the probability that exactly `below` rounds are below the median.
  for (let below = 0, chance = 0.5 ** rounds; below < high; below++) {
    if (below >= low) coverage += chance;
    chance *= (rounds - below) / (below + 1);
  }
  return coverage;
}

test('the interval of seven rounds is their whole range, which misses the median once in 64 runs', () => {
  expect(coverageOf(7)).toBeCloseTo(63 / 64, 10);
});

test('the interval of 6 to 200 rounds has a confidence of at least 95 %', () => {
  const counts = Array.from({ length: 195 }, (_, at) => at + 6);
  expect(counts.filter((rounds) => coverageOf(rounds) < 0.95)).toEqual([]);
});
