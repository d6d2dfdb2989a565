// Tests steps that take longer than `stopTimeoutMs` while nodes are being replaced.
import { expect, test } from 'vitest';
import { workflow, type WorkflowsOptions } from '../src/index.ts';
import { ids, Job, World } from './world.ts';

async function longSteps(deployGapMs: number) {
  const world = new World({ hasRaft: true });
  const starts = new Map<string, number>();
  const encode = (id: string): Promise<void> => {
    starts.set(id, (starts.get(id) ?? 0) + 1);
    return world.sleep(3_600_000);
  };
  const job = workflow(Job, (run, id) => run.step('encode', () => encode(id), { timeoutMs: Infinity }));
  const options: Partial<WorkflowsOptions> = { stopTimeoutMs: 500, deployGapMs };
  const start = (name: string) => world.node(name, job, options);
  await start('a');
  await start('b');
  const runs = await start('c');
  await world.settle(Promise.all(ids(9).map((id) => runs.get(id).start(id))));
  await world.pass(500);
  return { world, start, starts: () => [...starts.values()] };
}

test.each(['stops each node before its replacement starts', 'starts each replacement first'])(
  'a rolling deploy that %s does not interrupt the same step twice',
  async (order) => {
    const { world, start, starts } = await longSteps(10_000);
    for (const name of ['a', 'b', 'c']) {
      if (order.startsWith('starts')) await start(`${name}2`);
      await world.stop(name);
      if (order.startsWith('stops')) await start(`${name}2`);
      await world.pass(2_000);
    }
    await world.until(() => Math.min(...starts()) > 1);
    expect(starts()).toEqual(ids(9).map(() => 2));
  },
);

test('the interrupted steps of a node that has left restart after deployGapMs', async () => {
  const { world, starts } = await longSteps(3_000);
  await world.stop('a');
  await world.pass(1_500);
  expect(Math.max(...starts())).toBe(1);
  await world.pass(3_000);
  expect(Math.max(...starts())).toBe(2);
});
