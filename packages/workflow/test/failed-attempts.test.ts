// Tests that a failed attempt of a step is reported like a failed handler.

import { silentLogger } from '@actor/core';
import { expect, test } from 'vitest';
import { FinalError, type StepContext } from '../src/index.ts';
import { jobOf } from './wallet-world.ts';
import { World } from './world.ts';

const error = new Error('down');
const untilAborted = ({ signal }: StepContext): Promise<never> =>
  new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)));

test.each([
  ['throws twice', 2, () => Promise.reject(error)],
  ['throws a FinalError', 0, () => Promise.reject(new FinalError('declined'))],
  ['is aborted by a cancellation', 0, untilAborted],
])('a step that %s has %i failures, in a batch too', async (_, count, body) => {
  const [world, warnings] = [new World(), [] as unknown[]];
  world.logger = {
    ...silentLogger,
    warn: (_: unknown, message?: string) => void warnings.push(message),
    child: () => world.logger,
  };
  const runs = await world.node(
    'a',
    jobOf((run) => run.step('send', body, { retry: { max: 1 } })),
  );
  const [id = ''] = await world.settle(runs.startAll(['']));
  await world.pass(3_000);
  await world.settle(runs.get(id).cancel('test'));
  await world.pass(100);
  const { system } = world.cluster('a');
  const failure = { protocol: 'job', message: 'workflow-step', entity: `entity://job/${id}`, error };
  expect(system.failures()).toMatchObject(Array.from({ length: count }, () => failure));
  expect(system.inspect().protocols.find(({ protocol }) => protocol === 'job')?.failed).toBe(count);
  expect(warnings.filter((one) => one === 'a step failed')).toHaveLength(count);
});
