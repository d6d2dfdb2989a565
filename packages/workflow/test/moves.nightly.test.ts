import { expect, test } from 'vitest';
import { workflow } from '../src/index.ts';
import { ids, Job, World } from './world.ts';

test('a step that takes longer than stopTimeoutMs runs only once when a node joins during the step', async () => {
  const [world, started] = [new World({ hasRaft: true }), [] as string[]];
  const code = workflow(Job, (run, id) =>
    run.step('charge', async () => {
      started.push(id);
      await world.sleep(8_000);
    }),
  );
  const options = { stopTimeoutMs: 500 };
  const runs = await world.node('a', code, options);
  await world.settle(Promise.all(ids(12).map((id) => runs.get(id).start(id))));
  await world.node('b', code, options);
  await world.pass(7_000);
  expect(started.toSorted()).toEqual(ids(12).toSorted());
  expect(await world.settle(runs.count({ where: { state: 'done' } }))).toBe(12);
  expect(
    world
      .cluster('b')
      .inspect()
      .shards?.find(({ kind }) => kind === 'job')?.owned,
  ).toBe(3);
});

test('runs with consecutive steps move to a new node without repeating a step', async () => {
  const [world, started] = [new World({ hasRaft: true }), [] as string[]];
  const code = workflow(Job, async (run, id) => {
    for (const name of ids(4))
      await run.step(name, async () => {
        started.push(`${id} ${name}`);
        await world.sleep(3_000);
      });
  });
  const runs = await world.node('a', code);
  await world.settle(Promise.all(ids(12).map((id) => runs.get(id).start(id))));
  await world.node('b', code);
  await world.pass(2_000);
  expect(
    world
      .cluster('b')
      .inspect()
      .shards?.find(({ kind }) => kind === 'job')?.owned,
  ).toBe(3);
  await world.settle(Promise.all(ids(12).map((id) => runs.get(id).result())));
  expect([started.length, new Set(started).size]).toEqual([48, 48]);
});

test("a run's other branches continue while a long step postpones its move", async () => {
  const [world, renewals] = [new World({ hasRaft: true }), new Map<string, number>()];
  const code = workflow(Job, async (run, id) => {
    const renew = async (): Promise<void> => {
      for (const name of ids(5)) {
        await run.sleep(name, 10_000);
        await run.step(name, () => void renewals.set(id, (renewals.get(id) ?? 0) + 1));
      }
    };
    await Promise.all([run.step('convert', () => world.sleep(90_000)), renew()]);
  });
  const runs = await world.node('a', code);
  await world.settle(Promise.all(ids(4).map((id) => runs.get(id).start(id))));
  await world.node('b', code);
  await world.pass(80_000);
  expect([...renewals.values()]).toEqual([5, 5, 5, 5]);
  await world.pass(15_000);
  expect(await world.settle(runs.count({ where: { state: 'done' } }))).toBe(4);
});

test('a run continues after the long step that has postponed its move, without rewriting its reminder forever', async () => {
  const world = new World({ hasRaft: true });
  const code = workflow(Job, async (run) => {
    await run.step('convert', () => world.sleep(30_000));
    await run.step('upload', () => world.sleep(500));
    await run.step('publish', () => {});
  });
  const runs = await world.node('a', code);
  await world.settle(Promise.all(ids(4).map((id) => runs.get(id).start(id))));
  await world.node('b', code);
  await world.pass(30_000);
  expect(world.writes.length).toBeLessThan(100);
  expect(await world.settle(runs.count({ where: { state: 'done' } }))).toBe(4);
});

test.each(['start', 'startAll'])(
  'a node that wakes after its lease expired does not start its queued steps (runs created with %s)',
  async (call) => {
    const [world, started] = [new World({ hasRaft: true }), [] as string[]];
    const code = (node: string) =>
      workflow(Job, (run, id) =>
        run.step('charge', async () => {
          started.push(node);
          await world.sleepAt(node, 100);
          return id;
        }),
      );
    for (const node of 'ab') await world.node(node, code(node), { stepsMax: 1 });
    const runs = await world.node('c', code('c'), { stepsMax: 1 });
    if (call === 'start') await world.settle(Promise.all(ids(30).map((id) => runs.get(id).start(id))));
    else for (const key of ids(6)) await world.settle(runs.startAll(ids(10), { key }));
    await world.until(() => started.at(-1) === 'c');
    world.pause('c', 60_000);
    started.length = 0;
    await world.pass(60_001);
    expect(started).not.toContain('c');
  },
);

test('a node that is shutting down starts no new steps, even in runs that still have a long step in progress', async () => {
  const [world, started] = [new World({ hasRaft: true }), [] as string[]];
  const code = (node: string) =>
    workflow(Job, async (run) => {
      const renew = async (): Promise<void> => {
        for (const name of ids(20))
          await run.step(name, () => {
            started.push(node);
            return world.sleep(2_000);
          });
      };
      await Promise.all([run.step('convert', () => world.sleep(90_000)), renew()]);
    });
  const runs = await world.node('a', code('a'));
  await world.settle(Promise.all(ids(4).map((id) => runs.get(id).start(id))));
  await world.node('b', code('b'));
  await world.pass(16_000);
  started.length = 0;
  await world.stop('a');
  expect(started).not.toContain('a');
});
