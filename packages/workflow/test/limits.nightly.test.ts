import { ask, protocol } from '@actor/core';
import { expect, test } from 'vitest';
import { type Limit, type StepContext, workflow } from '../src/index.ts';
import { ids, Job, World } from './world.ts';

/** Returns jobs that share one limit. The input of a job is its priority. */
function jobs(world: World, limit: Limit, stepMs = 0) {
  const seen = { begins: [] as number[], order: [] as string[], most: 0, running: new Set<string>() };
  const at = (node: string, of = Job) =>
    workflow(of, (run, priority) => {
      const name = `${node} ${of.name} ${run.id}`;
      const body = async ({ signal }: StepContext) => {
        signal.onabort = () => seen.running.delete(name);
        seen.begins.push(world.nowMs);
        seen.order.push(run.id);
        seen.most = Math.max(seen.most, seen.running.add(name).size);
        if (stepMs > 0) await world.sleepAt(node, stepMs);
        seen.running.delete(name);
      };
      return run.step('work', body, { limit, priority: Number(priority) });
    });
  return { seen, at };
}

const inBusiestSecond = (times: readonly number[]): number =>
  Math.max(...times.map((from) => times.filter((one) => one >= from && one - from < 999.9999).length));

test('a limit of 100 per second starts 95 to 100 steps per second across the cluster, even with a slow store', async () => {
  const world = new World();
  world.storeMs = 30;
  const { seen, at } = jobs(world, { name: 'smtp', atOnce: 20, perSecond: 100 }, 50);
  const runs = await world.node('a', at('a'));
  for (const name of ['b', 'c']) await world.node(name, at(name));
  await world.settle(Promise.all(ids(300).map((id) => runs.get(id).start('0'))));
  await world.until(() => seen.begins.length === 300);
  const perSecond = 299_000 / (Math.max(...seen.begins) - Math.min(...seen.begins));
  expect(perSecond).toBeGreaterThanOrEqual(95);
  expect(inBusiestSecond(seen.begins)).toBeLessThanOrEqual(100);
  expect(seen.most).toBeLessThanOrEqual(20);
});

test('short jobs on several nodes respect their limit without extra writes for queueing', async () => {
  const world = new World();
  const { seen, at } = jobs(world, { name: 'few', atOnce: 4 }, 5);
  const runs = await world.node('a', at('a'));
  await world.node('b', at('b'));
  await world.settle(Promise.all(ids(60).map((id) => runs.get(id).run('0'))));
  expect([seen.begins.length, seen.most, world.writes.length]).toEqual([60, 4, 120]);
});

test('steps start in order even when the wait list of a concurrency limit overflows its memory', async () => {
  const world = new World();
  const { seen, at } = jobs(world, { name: 'one', atOnce: 1 }, 20);
  const runs = await world.node('a', at('a'), { stepsMax: 1_000 });
  await world.settle(runs.get('first').run('0'));
  await world.settle(Promise.all(ids(510).map((id) => runs.get(id).start('0'))));
  await world.until(() => seen.order.length > 5);
  expect(seen.order.slice(1, 6)).toEqual(ids(5));
});

test('a rate below one per second is enforced for jobs that arrive one by one', async () => {
  const world = new World();
  const { seen, at } = jobs(world, { name: 'slow', perSecond: 0.01 });
  const runs = await world.node('a', at('a'));
  for (const id of ids(3)) await world.settle(runs.get(id).start('0')).then(() => world.pass(60_000));
  await world.until(() => seen.begins.length === 3);
  expect(seen.begins.map((ms) => Math.round((ms - Math.min(...seen.begins)) / 1_000))).toEqual([0, 100, 200]);
});

test('queued jobs start by priority, and in order of arrival within a priority', async () => {
  const world = new World();
  const { seen, at } = jobs(world, { name: 'one', atOnce: 1 }, 1_000);
  const runs = await world.node('a', at('a'));
  const starts = { first: 0, low: -1, a: 0, b: 0, high: 5, c: 0 };
  for (const [id, priority] of Object.entries(starts)) await world.settle(runs.get(id).start(`${priority}`));
  await world.pass(1_500);
  expect(await world.settle(runs.get('c').status())).toMatchObject({
    state: 'queued',
    step: 'work',
    limit: 'one',
  });
  await world.settle(runs.get('late').start('1'));
  await world.settle(runs.get('b').cancel());
  await world.settle(runs.get('low').result());
  expect(seen.order).toEqual(['first', 'high', 'late', 'a', 'c', 'low']);
});

test('two workflows share a limit that has the same name', async () => {
  const world = new World();
  const { seen, at } = jobs(world, { name: 'both', atOnce: 2 }, 100);
  const mails = await world.node('a', at('a'));
  const letters = world.host(
    'a',
    at('a', protocol('letter', { ...Job.messages, run: ask<string, unknown>() })),
  );
  await world.settle(
    Promise.all(ids(10).flatMap((id) => [mails.get(id).run('0'), letters.get(id).run('0')])),
    1_500,
  );
  expect([seen.most, seen.begins.length]).toEqual([2, 20]);
});

test('the parallel steps of one run respect their limit', async () => {
  const world = new World();
  let [running, most] = [0, 0];
  const body = async () => {
    most = Math.max(most, (running += 1));
    await world.sleep(100);
    running -= 1;
  };
  const limit = { name: 'three', atOnce: 3 };
  const runs = await world.node(
    'a',
    workflow(Job, (run) => Promise.all(ids(12).map((id) => run.step(id, body, { limit })))),
  );
  await world.settle(runs.get('1').run(''), 1_000);
  expect(most).toBe(3);
});

test.each(
  ['a', 'b', 'c'].flatMap((name) => [
    ['killed', name],
    ['stopped', name],
  ]),
)('a limit still holds and its queue keeps moving when a node is %s: %s', async (how, lost) => {
  const world = new World({ hasRaft: how === 'stopped' });
  const { seen, at } = jobs(world, { name: 'few', atOnce: 4 }, 8_000);
  const nodes = new Map<string, Awaited<ReturnType<typeof world.node<typeof Job.messages>>>>();
  for (const name of ['a', 'b', 'c']) nodes.set(name, await world.node(name, at(name)));
  const runs = nodes.get(lost === 'a' ? 'b' : 'a')!;
  await world.settle(Promise.all(ids(16).map((id) => runs.get(id).start('0'))));
  await world.pass(9_000);
  if (how === 'killed') world.kill(lost);
  else await world.stop(lost);
  for (const name of seen.running) if (name.startsWith(lost)) seen.running.delete(name);
  await world.pass(60_000);
  expect([await world.settle(runs.count({ where: { state: 'done' } })), seen.most]).toEqual([16, 4]);
});

test('queued jobs use no memory, cause no store traffic and survive the loss of all nodes', async () => {
  const world = new World();
  const count = Number(process.env['JOBS'] ?? 450);
  const { seen, at } = jobs(world, { name: 'one', atOnce: 1 }, 3_600_000);
  const runs = await world.node('a', at('a'));
  await world.settle(Promise.all(ids(count).map((id) => runs.get(id).start('0'))));
  await world.pass(30_000);
  const loaded = () =>
    world
      .cluster('a')
      .inspect()
      .entities.find(({ kind }) => kind === 'job')?.count;
  expect([loaded(), await world.settle(runs.count({ where: { state: 'queued' } }))]).toEqual([1, count - 1]);
  world.writes.length = world.loads.length = 0;
  await world.pass(120_000);
  expect([world.loads, new Set(world.writes).size]).toEqual([[], 1]);
  const quick = jobs(world, { name: 'one', atOnce: 50 });
  await world.deploy(quick.at('a'));
  await world.until(() => quick.seen.order.length === count, 40_000);
  expect([seen.order.length, new Set(quick.seen.order).size]).toEqual([1, count]);
});

test('a node runs at most stepsMax steps concurrently, highest priority first', async () => {
  const [world, order] = [new World(), [] as string[]];
  const code = workflow(Job, (run, priority) =>
    run.step('work', () => (order.push(priority), world.sleep(1_000)), { priority: Number(priority) }),
  );
  const runs = await world.node('a', code, { stepsMax: 2 });
  for (const id of ids(5)) await world.settle(runs.get(id).start(id));
  await world.pass(500);
  expect(order).toEqual(['0', '1']);
  await world.pass(2_000);
  expect(order).toEqual(['0', '1', '4', '3', '2']);
});

test('a job that has to wait in the queue of a limit costs three writes', async () => {
  const world = new World();
  const runs = await world.node('a', jobs(world, { name: 'one', atOnce: 1 }, 1_000).at('a'));
  for (const id of ids(5)) await world.settle(runs.get(id).start('0')).then(() => world.pass(130));
  await world.settle(runs.get('4').result());
  expect(ids(5).map((id) => world.writes.filter((key) => key === `job/${id}`).length)).toEqual([
    2, 4, 4, 3, 3,
  ]);
});

test('the last node stops as soon as its running step has ended, even if jobs are still queued', async () => {
  const world = new World();
  const runs = await world.node('a', jobs(world, { name: 'one', atOnce: 1 }, 300).at('a'));
  for (const id of ids(3)) await world.settle(runs.get(id).start('0'));
  await world.settle(world.cluster('a').stop(), 500);
  expect(world.cluster('a').status()).toBe('stopped');
});
