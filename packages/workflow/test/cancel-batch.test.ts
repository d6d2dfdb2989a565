import { expect, test } from 'vitest';
import { workflow } from '../src/index.ts';
import { day, ids, Job, World } from './world.ts';

function payouts(world: World) {
  const log: string[] = [];
  const job = workflow(Job, async (run, input) => {
    const pay = () => world.sleep(1_000).then(() => log.push(`pay ${input}`));
    await run.step('pay', pay, { undo: (paid) => paid !== undefined && log.push(`refund ${input}`) });
    if (input === '1') await run.sleep('leaves the batch', day);
  });
  return { job, log };
}

test.each([true, false])(
  'cancelling a batch with undo %s cancels each run that has not ended',
  async (undo) => {
    const world = new World();
    const { job, log } = payouts(world);
    const runs = await world.node('a', job, { stepsMax: 1 });
    const all = await world.settle(runs.startAll(ids(6), { key: 'k' }));
    await world.pass(2_500);
    const status = await world.settle(runs.get('k/batch-0').cancel('wrong file', { undo }));
    expect(status).toMatchObject({ state: 'cancelled', cancelled: 'wrong file' });
    await world.pass(10_000);
    const states = await world.settle(Promise.all(all.map((id) => runs.get(id).status())));
    expect(states.map(({ state }) => state)).toEqual(['done', ...ids(5).map(() => 'cancelled')]);
    expect(log.sort()).toEqual(['pay 0', 'pay 1', 'pay 2', ...(undo ? ['refund 1', 'refund 2'] : [])]);
  },
);

test('cancelling a delayed batch starts none of its runs, although the batch crashes meanwhile', async () => {
  const world = new World();
  const { job, log } = payouts(world);
  const runs = await world.node('a', job);
  await world.settle(runs.startAll(ids(3), { key: 'k', afterMs: day }));
  await world.pass(1_000);
  let writes = 0;
  world.losesWrite = (key) => key === 'job/k/batch-0' && (writes += 1) === 1;
  expect(await world.settle(runs.get('k/batch-0').cancel())).toMatchObject({ state: 'cancelled' });
  expect(await world.settle(runs.count({ where: { state: 'cancelled' } }))).toBe(4);
  await world.jump(1.1 * day);
  expect(log).toEqual([]);
});
