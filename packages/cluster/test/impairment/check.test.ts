import { expect, test } from 'vitest';
import { type Check, WatchedCheck } from '../../src/clustering/impairment/check.ts';
import { noProgress } from '../../src/primitives/progress.ts';

/** Returns the rounds that count against a node whose first probes of a link are lost, while its witnesses do well. */
async function lateRounds(lostProbes: number, hasGivenUp: boolean): Promise<number[]> {
  let [nowMs, probes] = [0, 0];
  const watched = new WatchedCheck({ monotonicMs: () => nowMs });
  const check: Check = {
    name: 'link b',
    code: 'ACTOR_NO_ROUTE',
    description: 'its messages are lost',
    progress: noProgress,
    probe: () => ((probes += 1) <= lostProbes ? new Promise(() => {}) : Promise.resolve()),
  };
  const late: number[] = [];
  for (let round = 1; round <= 4; round += 1) {
    watched.startRound(check, round - 1, hasGivenUp);
    await Promise.resolve();
    nowMs += 500;
    if (watched.endRound() === 0) continue;
    watched.markBehind(round);
    late.push(round);
  }
  return late;
}

test('one lost probe counts for one round', async () => {
  expect(await lateRounds(1, false)).toEqual([1]);
});

test('a second lost probe confirms the fault, and counts for as long as it hangs', async () => {
  expect(await lateRounds(2, false)).toEqual([1, 2, 3, 4]);
});

test('a lost probe needs no confirmation to keep an impaired node away', async () => {
  expect(await lateRounds(1, true)).toEqual([1, 2, 3, 4]);
});
