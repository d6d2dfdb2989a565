// Tests steps that are still running while their node shuts down.
import { actor, ask, protocol } from '@actor/core';
import { expect, test } from 'vitest';
import { workflow } from '../src/index.ts';
import { Job, World } from './world.ts';

const Stock = protocol('stock', { reserve: ask<void, string>() });
const stock = actor(Stock, { on: { reserve: () => 'reserved' } });

/**
 * Restarts the only node during a step that has no retries. The step waits for one second and then calls
 * `finish`.
 */
async function restartDuring(finish: (world: World) => Promise<string>, how: 'start' | 'startAll' = 'start') {
  const world = new World();
  const keys: string[] = [];
  const job = workflow(Job, (run) =>
    run
      .step(
        'reserve',
        async ({ key }) => {
          keys.push(key);
          await world.sleep(1_000);
          return finish(world);
        },
        { retry: { max: 0, exhausted: 'throw' } },
      )
      .catch(() => 'sold out'),
  );
  const start = async () => {
    const runs = await world.node('a', job);
    world.cluster('a').entities(stock);
    return runs;
  };
  const runs = await start();
  const [id = ''] = await world.settle(
    how === 'startAll'
      ? runs.startAll(['1', '2'])
      : runs
          .get('1')
          .start('1')
          .then(() => ['1']),
  );
  await world.pass(100);
  await world.stop('a');
  return { result: await world.settle((await start()).get(id).result()), keys };
}

test.each([
  ['start', 1],
  ['startAll', 2],
] as const)(
  'after %s, a step that fails because the shutdown stopped an entity runs again with the same key',
  async (how, runs) => {
    const reserve = (world: World) => world.cluster('a').entities(Stock).get('ink').ask.reserve();
    const { result, keys } = await restartDuring(reserve, how);
    expect(result).toBe('reserved');
    expect(new Set(keys).size).toBe(runs);
  },
);

test('a step that fails for an unrelated reason during a shutdown is not repeated', async () => {
  const { result, keys } = await restartDuring(() => Promise.reject(new Error('none left')));
  expect(result).toBe('sold out');
  expect(keys).toHaveLength(1);
});
