import { getEventListeners } from 'node:events';
import { pause } from '@actor/core/plugin';
import { Simulation } from '@actor/core/testkit';
import { expect, test } from 'vitest';

test('pause resolves after its delay, or as soon as a signal aborts', async () => {
  const simulation = new Simulation();
  const runtime = simulation.runtime('a');
  await simulation.settle(pause(runtime, 100, undefined));
  expect(simulation.nowMs).toBe(100);
  const controller = new AbortController();
  const pausing = pause(runtime, 1_000, controller.signal);
  controller.abort();
  await simulation.settle(pausing);
  await simulation.settle(pause(runtime, 1_000, controller.signal));
  expect(simulation.nowMs).toBe(100);
  expect(getEventListeners(controller.signal, 'abort')).toHaveLength(0);
});

test('pause resolves immediately if its signal is already aborted', async () => {
  const simulation = new Simulation();
  await pause(simulation.runtime('a'), 1_000, AbortSignal.abort());
  expect(simulation.nowMs).toBe(0);
});
