import { pause } from '@actor/core/plugin';
import { expect, test } from 'vitest';
import type { StepOptions } from '../src/index.ts';
import { jobOf, WalletWorld } from './wallet-world.ts';

/** Runs a step that reports a heartbeat after each of these pauses, and returns its outcome and its duration. */
async function outcomeOf(pausesMs: number[], options: StepOptions<unknown>) {
  const world = new WalletWorld();
  const clock = world.simulation.runtime('clock');
  const jobs = await world.boot(
    jobOf(async (run) => {
      const startMs = run.now();
      const outcome = await run
        .step(
          'copy',
          async ({ heartbeat }) => {
            for (const ms of pausesMs) await pause(clock, ms).then(heartbeat);
            return 'done';
          },
          { ...options, retry: { max: 0, exhausted: 'throw' } },
        )
        .catch(({ message }: Error) => message);
      return [outcome, Math.round((run.now() - startMs) / 1_000)];
    }),
  );
  return world.settle(jobs.get('1').run(''));
}

test.each<[number[], StepOptions<unknown>, string, number]>([
  [[900, 900, 900, 900], {}, 'done', 4],
  [[5_000], {}, '"copy" made no progress for 1000 ms.', 1],
  [[900, 900, 5_000], {}, '"copy" made no progress for 1000 ms.', 3],
  [[900, 900, 900, 900], { timeoutMs: 2_000 }, '"copy" timed out after 2000 ms.', 2],
])('a step with heartbeats after %j ms and %j ends with: %s', async (pausesMs, options, outcome, seconds) => {
  expect(await outcomeOf(pausesMs, { heartbeatTimeoutMs: 1_000, ...options })).toEqual([outcome, seconds]);
});
