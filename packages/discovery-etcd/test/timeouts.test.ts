import { getEventListeners } from 'node:events';
import { expect, test } from 'vitest';
import { Simulation } from '@actor/core/testkit';
import { retryDelayMs, withRequestTimeout } from '../src/timeouts.ts';

const never = new Promise<never>(() => {});

test('the backoff doubles from its minimum to its maximum, and jitter reduces it by up to half', () => {
  expect([1, 2, 3, 6, 7, 1_000].map((failures) => retryDelayMs(failures, 0))).toEqual([
    100, 200, 400, 3_200, 5_000, 5_000,
  ]);
  expect(retryDelayMs(3, 1)).toBe(200);
});

test('a request that never settles rejects on timeout or abort, and leaves no abort listener', async () => {
  const simulation = new Simulation();
  const runtime = simulation.runtime('a');
  const controller = new AbortController();
  const { signal } = controller;
  const late = withRequestTimeout(never, { runtime, ms: 100, signal }).catch((error: unknown) => error);
  expect(await simulation.settle(late)).toMatchObject({ code: 'ACTOR_DISCOVERY_UNAVAILABLE' });
  expect(await simulation.settle(withRequestTimeout(Promise.resolve(7), { runtime, ms: 100, signal }))).toBe(
    7,
  );
  expect(getEventListeners(signal, 'abort')).toHaveLength(0);
  const aborted = withRequestTimeout(never, { runtime, ms: 100, signal }).catch((error: unknown) => error);
  controller.abort('enough');
  expect(await simulation.settle(aborted)).toBe('enough');
});
