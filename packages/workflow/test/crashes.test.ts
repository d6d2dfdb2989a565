import { protocol, tell } from '@actor/core';
import { expect, test } from 'vitest';
import { workflow } from '../src/index.ts';
import { ids, Job, never, World } from './world.ts';

test('a one-step run needs two storage writes, and each further step needs one more', async () => {
  const world = new World();
  const code = workflow(Job, async (run, steps) => {
    for (const name of ids(Number(steps)))
      await run.step(name, () => name, { limit: { name: 'free', atOnce: 5 } });
  });
  const runs = await world.node('a', code);
  for (const steps of ['1', '40']) await world.settle(runs.get(steps).run(steps));
  await world.pass(60_000);
  expect(['job/1', 'job/40'].map((key) => world.writes.filter((one) => one === key).length)).toEqual([2, 41]);
});

test('a step interrupted by a crash runs again automatically with the same idempotency key', async () => {
  const [world, keys] = [new World(), [] as string[]];
  const code = workflow(Job, async (run) => {
    await run.step('kept', ({ key }) => keys.push(key));
    await run.step('cut off', ({ key }) => (keys.push(key) === 2 ? never() : undefined));
  });
  await world.settle((await world.node('a', code)).get('1').start(''));
  await world.pass(100_000);
  const runs = await world.deploy(code);
  await world.pass(35_000);
  expect([keys.length, new Set(keys).size, keys[1]]).toEqual([3, 2, keys[2]]);
  expect(await world.settle(runs.count({ where: { state: 'done' } }))).toBe(1);
});

test('a step that always crashes its process becomes stuck after ten crashes, and other runs finish', async () => {
  const world = new World();
  let [kills, lives] = [0, 0];
  const code = workflow(Job, (run, does) =>
    run.step(does, async () => {
      await world.sleepAt('a', does === 'kills' ? 500 : 20_000);
      if (does === 'works') return;
      kills += 1;
      world.kill('a');
    }),
  );
  let runs = await world.node('a', code);
  for (const id of ids(4)) await world.settle(runs.get(id).start(id === '1' ? 'kills' : 'works'));
  for (const untilMs = world.nowMs + 600_000; world.nowMs < untilMs; await world.pass(1_000)) {
    if (lives === kills) continue;
    lives = kills;
    runs = await world.node('a', code);
  }
  const { items } = await world.settle(runs.find());
  expect([kills, items.map(({ state }) => state)]).toEqual([10, ['done', 'stuck', 'done', 'done']]);
  expect(await world.settle(runs.get('1').status())).toMatchObject({
    step: 'kills',
    error: { code: 'WORKFLOW_CRASHES' },
  });
});

test('a run that is stuck after a rollback resumes automatically when the newer code is deployed again', async () => {
  const world = new World();
  const code = (version: number) =>
    workflow(
      Job,
      async (run) => {
        if (version > 1 && run.version > 1) await run.step('new', () => {});
        await run.sleep('a while', 60_000);
      },
      { version },
    );
  await world.settle((await world.node('a', code(2))).get('1').start(''));
  await world.pass(100);
  const rolledBack = await world.deploy(code(1));
  await world.pass(90_000);
  expect(await world.settle(rolledBack.count({ where: { state: 'stuck' } }))).toBe(1);
  const runs = await world.deploy(code(2));
  await world.pass(90_000);
  expect(await world.settle(runs.count({ where: { state: 'done' } }))).toBe(1);
});

test('an await outside of steps delays a replay but does not count as changed code', async () => {
  const world = new World();
  const code = workflow(Job, async (run) => {
    for (const name of ids(3)) await world.sleep(3_000).then(() => run.step(name, () => {}));
    return (await run.until('note')).payload;
  });
  await world.settle((await world.node('a', code)).get('1').start(''));
  await world.pass(20_000);
  const one = (await world.deploy(code)).get('1');
  await world.settle(one.tell.note('here'));
  expect(await world.settle(one.result())).toBe('here');
});

test('a message that arrives just as its run starts to move is still processed', async () => {
  const world = new World();
  const validate = (value: unknown) => (void world.cluster('a').stop(), { value: String(value) });
  const Stopping = protocol('job', {
    ...Job.messages,
    note: tell({ '~standard': { version: 1, vendor: 'test', validate } }),
  });
  const code = workflow(Stopping, async (run) => run.step((await run.until('note')).payload, () => {}));
  const one = (await world.node('a', code)).get('1');
  await world.settle(one.start(''));
  await world.pass(60_000);
  await world.settle(one.tell.note('go'));
  await world.pass(5_000);
  const runs = await world.deploy(code);
  await world.pass(15_000);
  expect(await world.settle(runs.count({ where: { state: 'done' } }))).toBe(1);
});

test('a run that calls run.again() in an endless loop stores each round and can be cancelled', async () => {
  const world = new World();
  const one = (
    await world.node(
      'a',
      workflow(Job, (run) => run.again('')),
    )
  ).get('1');
  await world.settle(one.start(''));
  await world.pass(20);
  const { round } = await world.settle(one.history());
  expect(round).toBeLessThanOrEqual(world.writes.length + 1);
  await world.settle(one.cancel());
  await expect(world.settle(one.result())).rejects.toMatchObject({ code: 'WORKFLOW_CANCELLED' });
});
