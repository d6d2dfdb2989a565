import { expect, test } from 'vitest';
import { Verdict } from '../../src/clustering/impairment/verdict.ts';

const roundMs = 500;
const plain = { patienceMs: 2_000, holdsLock: false };

/** Plays rounds in which the node is behind (`x`) or keeps up (`.`). */
function play(rounds: string, patience = plain, verdict = new Verdict()): Verdict {
  for (const round of rounds)
    if (round === 'x') verdict.recordBehind(roundMs, patience);
    else verdict.recordKeptUp(roundMs, patience);
  return verdict;
}

function recoveryMs(verdict: Verdict, patience = plain): number {
  let ms = 0;
  for (; verdict.isImpaired; ms += roundMs) play('.', patience, verdict);
  return ms;
}

test('a node is impaired once it has been behind for as long as its patience', () => {
  expect([play('xxx').isImpaired, play('xxxx').isImpaired]).toEqual([false, true]);
});

test('a fault that comes and goes adds up, but a rare one does not', () => {
  expect(play('x..'.repeat(10)).isImpaired).toBe(true);
  expect(play(`xx${'.'.repeat(20)}`.repeat(50)).isImpaired).toBe(false);
});

test('a fault in every fourth round adds up without draining, but short faults that are far apart do not', () => {
  const long = { patienceMs: 8_000, holdsLock: false };
  expect([15, 16].map((count) => play('x...'.repeat(count), long).isImpaired)).toEqual([false, true]);
  expect(play(`xx${'.'.repeat(8)}`.repeat(50), long).isImpaired).toBe(false);
});

test('a short fault costs the same short time, however often it recurs', () => {
  const verdict = new Verdict();
  const costs = Array.from({ length: 20 }, () => recoveryMs(play('xxxx', plain, verdict)));
  expect(new Set(costs)).toEqual(new Set([10_000]));
});

test.each([2_000, 10_000, 60_000])(
  'with a patience of %i ms, a node recovers 30 s after a long fault',
  (patienceMs) => {
    const patience = { patienceMs, holdsLock: false };
    expect(recoveryMs(play('x'.repeat(1_000), patience), patience)).toBeOneOf([30_000, 30_500]);
  },
);

test('a node with a lock bears a fault for longer than a call would wait', () => {
  const withLock = { ...plain, holdsLock: true };
  const verdict = new Verdict();
  verdict.recordLastingFault(withLock);
  expect(play('x'.repeat(7), withLock, verdict).isImpaired).toBe(false);
  expect(play('x', withLock, verdict).isImpaired).toBe(true);
});
