// Tests that the callers of a run with a full inbox retry in turn.

import { ActorError } from '@actor/core';
import { Simulation } from '@actor/core/testkit';
import { expect, test } from 'vitest';
import { retryAsk } from '../src/handle/retry-ask.ts';
import { ids } from './world.ts';

/** Returns an ask to a run that has room for ten messages, and consumes one every `consumeMs`. */
function createRun(consumeMs: number) {
  const simulation = new Simulation();
  const runtime = simulation.runtime('a');
  const run = { attempts: 0, emptyAtMs: 0 };
  const refusal = { protocol: 'job', name: 'ACTOR_MAILBOX_FULL', actor: 'entity://job/1' };
  const full = new ActorError('ACTOR_REFUSED', 'Full.', { refusal, details: { message: 'Full.' } });
  async function ask(): Promise<void> {
    run.attempts += 1;
    if (run.emptyAtMs - simulation.nowMs >= 10 * consumeMs) throw full;
    run.emptyAtMs = Math.max(run.emptyAtMs, simulation.nowMs) + consumeMs;
  }
  return { simulation, run, send: (timeoutMs: number) => retryAsk(runtime, { timeoutMs }, ask) };
}

test.each([200, 2_000])('%d callers make about three attempts each, and keep the run busy', async (count) => {
  const { simulation, run, send } = createRun(20);
  await simulation.settle(Promise.all(ids(count).map(() => send(Infinity))));
  expect(run.attempts / count).toBeLessThan(4);
  expect(simulation.nowMs).toBeLessThan(count * 20 * 1.1);
});

test('a caller that waits for its turn ends at its deadline, with the reason', async () => {
  const { simulation, send } = createRun(1e9);
  const errors = await simulation.settle(
    Promise.all(ids(100).map(() => send(1_000).catch((error: unknown) => error))),
  );
  expect(errors.at(-1)).toMatchObject({ code: 'ACTOR_ASK_TIMEOUT', cause: { code: 'ACTOR_MAILBOX_FULL' } });
  expect(simulation.nowMs).toBeLessThanOrEqual(1_000);
});
