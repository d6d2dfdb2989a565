import { ActorError } from '@actor/core';
import { expect, test } from 'vitest';
import { workflow } from '../src/index.ts';
import { Job, World } from './world.ts';

test.each([
  ['load', new ActorError('ACTOR_NO_QUORUM', 'no quorum')],
  ['save append', new ActorError('ACTOR_NO_QUORUM', 'no quorum')],
  ['save append', new Error('ECONNREFUSED')],
])('a start is retryable while "%s" fails with %s, and succeeds afterwards', async (calls, error) => {
  const world = new World();
  const runs = await world.node(
    'a',
    workflow(Job, async (_, input) => input),
  );
  world.failsCall = (name) => {
    if (calls.split(' ').includes(name)) throw error;
    return false;
  };
  const start = runs.get('1').start('hello', { timeoutMs: 10_000 });
  await expect(world.settle(start)).rejects.toMatchObject({ retryable: true });
  world.failsCall = () => false;
  expect(await world.settle(runs.get('1').run('hello'))).toBe('hello');
});
