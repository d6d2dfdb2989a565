// Tests that a stopping node in a cluster without a consensus plugin retains its runs until their steps have
// ended.
import { expect, test } from 'vitest';
import { workflow } from '../src/index.ts';
import { ids, Job, World } from './world.ts';

/**
 * Starts the nodes `a` and `b`. Each run has a step whose duration in milliseconds is the run's input,
 * followed by a short step.
 */
async function twoNodes(stopTimeoutMs = 20_000) {
  const [world, started] = [new World(), [] as { node: string; step: string }[]];
  const code = (node: string) =>
    workflow(Job, async (run, ms) => {
      await run.step('long', () => {
        started.push({ node, step: `${run.id} long` });
        return world.sleepAt(node, Number(ms));
      });
      await run.step('short', () => void started.push({ node, step: `${run.id} short` }));
    });
  const options = { stopTimeoutMs, deployGapMs: 0 };
  await world.node('a', code('a'), options);
  const runs = await world.node('b', code('b'), options);
  const start = async (ms: number, prefix = ''): Promise<void> => {
    await world.settle(Promise.all(ids(12, prefix).map((id) => runs.get(id).start(`${ms}`))));
    await world.pass(100);
  };
  const stop = async (options = {}): Promise<number> => {
    const startMs = world.nowMs;
    await world.settle(world.cluster('a').stop(options));
    return world.nowMs - startMs;
  };
  const done = () => world.settle(runs.count({ where: { state: 'done' } }));
  return { world, runs, started, start, stop, done };
}

test.each([{}, { leave: true }])(
  'running steps finish during stop(%j), and the following steps run on another node',
  async (options) => {
    const { world, started, start, stop, done } = await twoNodes();
    await start(15_000);
    expect(started.splice(0).map(({ node }) => node)).toContain('a');
    expect(await stop(options)).toBeLessThan(15_500);
    await world.pass(500);
    expect(started.map(({ node, step }) => `${node} ${step}`).toSorted()).toEqual(
      ids(12)
        .map((id) => `b ${id} short`)
        .toSorted(),
    );
    expect(await done()).toBe(12);
  },
);

test('a stopping node replies to calls while it waits for running steps, but starts no new step', async () => {
  const { world, runs, started, start, done } = await twoNodes();
  await start(15_000);
  started.length = 0;
  const stopped = world.cluster('a').stop();
  await world.pass(100);
  const startMs = world.nowMs;
  await world.settle(Promise.all(ids(12).map((id) => runs.get(id).status())));
  await start(10, 'late');
  for (const key of ids(6)) await world.settle(runs.startAll(['10', '10'], { key }));
  expect(world.nowMs - startMs).toBeLessThan(1_000);

  const results = Promise.all(ids(12, 'late').map((id) => runs.get(id).result()));
  await world.pass(1_000);
  const calls = world.writes.length + world.loads.length;
  await world.pass(5_000);
  expect(world.writes.length + world.loads.length - calls).toBeLessThan(50);

  await world.settle(stopped);
  await world.settle(results, 1_000);
  await world.pass(1_000);
  expect(started.filter(({ node }) => node === 'a')).toEqual([]);
  expect(started).toHaveLength(12 + 24 + 24);
  // The six batches count too.
  expect(await done()).toBe(36 + 6);
});

test.each([
  [4_000, {}, 4_000],
  [20_000, { deadlineMs: 6_000 }, 3_000],
])(
  'with stopTimeoutMs %i and the stop() options %j, a long step is interrupted after %i ms and restarts on another node',
  async (timeoutMs, options, ms) => {
    const { world, started, start, done } = await twoNodes(timeoutMs);
    await start(30_000);
    const cutOff = started.splice(0).filter(({ node }) => node === 'a');
    const stopped = world.cluster('a').stop(options);
    await world.pass(ms - 100);
    expect(started).toEqual([]);
    await world.settle(stopped, 1_000);
    await world.pass(500);
    expect(started.map(({ step }) => step).toSorted()).toEqual(cutOff.map(({ step }) => step).toSorted());
    await world.pass(31_000);
    expect(await done()).toBe(12);
  },
);

test('a node without running steps stops immediately', async () => {
  const { start, stop } = await twoNodes();
  await start(10);
  expect(await stop()).toBeLessThan(300);
});
