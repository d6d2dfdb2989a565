import { pause } from '@actor/core/plugin';
import { Simulation } from '@actor/core/testkit';
import { expect, test } from 'vitest';

import { runCleanupLoop } from '../src/store/cleanup-loop.ts';

function start(step: (count: number) => boolean) {
  const simulation = new Simulation({ seed: 1 });
  const runtime = simulation.runtime('a');
  const controller = new AbortController();
  const seen = { steps: 0, errors: 0 };
  void runCleanupLoop({
    runtime,
    signal: controller.signal,
    step: () => pause(runtime, 50).then(() => step((seen.steps += 1))),
    onError: () => (seen.errors += 1),
  });
  return { simulation, controller, seen };
}

test('a cleanup with a backlog works half of the time without a limit on its steps, until it is stopped', async () => {
  const { simulation, controller, seen } = start(() => true);
  await simulation.advance(90_000);
  seen.steps = 0;
  await simulation.advance(60_000);
  expect(seen.steps).toBe(600);
  controller.abort();
  await simulation.advance(60_000);
  expect(seen.steps).toBeLessThanOrEqual(601);
});

test('a cleanup that finds nothing or fails runs about once a minute', async () => {
  const { simulation, seen } = start((count) => {
    if (count % 2 === 0) throw new Error('the database is unavailable');
    return false;
  });
  await simulation.advance(6_000_000);
  expect(Math.abs(seen.steps - 100)).toBeLessThan(10);
  expect(seen.errors).toBe(Math.floor(seen.steps / 2));
});
