// Tests that an undo, which checks for the effect of its step, does not overtake a step body that is still
// running.

import { expect, test } from 'vitest';
import { workflow } from '../src/index.ts';
import { Job, never, World } from './world.ts';

async function eventsOf(call: (world: World) => Promise<void>): Promise<readonly string[]> {
  const [world, events] = [new World(), [] as string[]];
  const code = workflow(Job, (run) =>
    run
      .step('charge', () => call(world).then(() => events.push('charge')), {
        timeoutMs: 1_000,
        retry: { max: 0, exhausted: 'throw' },
        undo: () => events.push('refund'),
      })
      .catch(() => Promise.reject(run.cancel('no payment'))),
  );
  const result = (await world.node('a', code)).get('1').run('', { timeoutMs: Infinity });
  await expect(world.settle(result, 700_000)).rejects.toMatchObject({ code: 'WORKFLOW_CANCELLED' });
  return events;
}

test('an undo waits for the body of a step that has timed out', async () => {
  expect(await eventsOf((world) => world.sleep(20_000))).toEqual(['charge', 'refund']);
});

test('an undo eventually runs even if the body of its timed-out step hangs', async () => {
  expect(await eventsOf(never)).toEqual(['refund']);
});
