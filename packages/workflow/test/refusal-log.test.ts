import { ActorError, silentLogger } from '@actor/core';
import { expect, test } from 'vitest';
import { workflow } from '../src/index.ts';
import { Job, World } from './world.ts';

test.each([
  [new ActorError('ACTOR_REFUSED', 'sold out'), []],
  [new Error('the service is down'), ['a step failed']],
])('a step that throws "%s" logs the warnings %j', async (error, expected) => {
  const [world, warnings] = [new World(), [] as string[]];
  const warn = (_: unknown, message = ''): void => void (message.includes('step') && warnings.push(message));
  world.logger = { ...silentLogger, warn, child: () => world.logger };
  const code = workflow(Job, (run) =>
    run
      .step('take', () => Promise.reject(error), { retry: { max: 0, exhausted: 'throw' } })
      .catch(() => 'caught'),
  );
  expect(await world.settle((await world.node('a', code)).get('1').run(''))).toBe('caught');
  expect(warnings).toEqual(expected);
});
