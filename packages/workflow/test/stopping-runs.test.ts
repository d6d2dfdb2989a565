// Tests the reminder with which a run that has to stop is woken on its next node.
import { expect, test } from 'vitest';
import { workflow } from '../src/index.ts';
import { ids, Job, World } from './world.ts';

function longSteps(world: World, stepMs: number) {
  const started: string[] = [];
  const code = (node: string) =>
    workflow(Job, (run) =>
      run.step('convert', () => {
        started.push(node);
        return world.sleepAt(node, stepMs);
      }),
    );
  return { started, code };
}

test('a run on a stopping node writes nothing while it waits for its step', async () => {
  const world = new World();
  const { started, code } = longSteps(world, 15_000);
  const options = { stopTimeoutMs: 20_000, deployGapMs: 0 };
  const runs = await world.node('a', code('a'), options);
  await world.node('b', code('b'), options);
  await world.settle(Promise.all(ids(6).map((id) => runs.get(id).start(id))));
  await world.pass(100);
  expect(started).toContain('a');
  const stopped = world.cluster('a').stop();
  await world.pass(100);
  world.writes.length = 0;
  // The runs of the other node renew their reminders only after five seconds.
  await world.pass(4_000);
  expect(world.writes).toEqual([]);
  await world.settle(stopped);
  expect(started).toHaveLength(6);
});

test('a step that has postponed its move restarts on the next node as soon as a shutdown has interrupted it', async () => {
  const world = new World({ hasRaft: true });
  const { started, code } = longSteps(world, 90_000);
  const options = { stopTimeoutMs: 50, deployGapMs: 0 };
  const runs = await world.node('a', code('a'), options);
  await world.settle(Promise.all(ids(6).map((id) => runs.get(id).start(id))));
  await world.node('b', code('b'), options);
  await world.pass(10_000);
  expect(started.splice(0)).toEqual(ids(6).map(() => 'a'));
  await world.settle(world.cluster('a').stop({ leave: true, deadlineMs: 600 }));
  await world.pass(1_000);
  expect(started).toEqual(ids(6).map(() => 'b'));
});
