// Tests that a limit starts its queued runs in order when a query, an offer or a request fails.

import { ActorError, type Intercepted, protocol, silentLogger } from '@actor/core';
import { expect, test, vi } from 'vitest';
import { workflow } from '../src/index.ts';
import { ids, Job, World } from './world.ts';

const stepMs = 1_000;

/** Starts a node on which `first` has the only slot, and the urgent runs are queued before `ordinary`. */
async function startQueue(urgent = ['urgent']) {
  const world = new World();
  const warn = vi.fn();
  world.logger = { ...silentLogger, warn, child: () => world.logger };
  const order: string[] = [];
  const faults = { rejects: (_: Intercepted): boolean => false, replyDelayMs: (_: Intercepted) => 0 };
  world.interceptors = [
    {
      handle(message, next) {
        if (faults.rejects(message)) throw new ActorError('ACTOR_SHARD_MOVING', 'The shard is moving.');
        const [delayMs, reply] = [faults.replyDelayMs(message), next()];
        return delayMs === 0 ? reply : world.sleep(delayMs).then(() => reply);
      },
    },
  ];
  const code = workflow(Job, (run) =>
    run.step('work', () => (order.push(run.id), world.sleep(stepMs)), {
      limit: { name: 'one', atOnce: 1 },
      priority: urgent.includes(run.id) ? 5 : 0,
    }),
  );
  const runs = await world.node('a', code);
  for (const id of ['first', 'ordinary', ...urgent]) await world.settle(runs.get(id).start(''));
  await world.pass(stepMs / 2);
  expect(order.splice(0)).toEqual(['first']);
  const started = (count: number, withinMs?: number) =>
    world.until(() => order.length >= count, withinMs).then(() => order);
  return { world, code, runs, faults, started, warn };
}

test('a limit that fails to read its queue does not take it for empty', async () => {
  const { world, runs, started } = await startQueue();
  await started(2);
  world.failsCall = (name) => name === 'find';
  await world.settle(runs.get('new').start(''));
  await world.pass(2 * stepMs);
  await world.settle(runs.get('newer').start(''));
  await world.pass(stepMs);
  world.failsCall = () => false;
  expect(await started(4)).toEqual(['urgent', 'ordinary', 'new', 'newer']);
});

test.each([
  ['the offer of a slot', 'workflow-turn'],
  ['its request for the offered slot', 'take'],
])('a queued run keeps its place if %s fails', async (_, failing) => {
  const { faults, started } = await startQueue();
  let failures = 0;
  faults.rejects = ({ name }) => name === failing && (failures += 1) === 1;
  expect(await started(2)).toEqual(['urgent', 'ordinary']);
});

test('a queued run keeps its place if its request for the offered slot times out', async () => {
  const urgent = ids(8, 'urgent-');
  const { faults, started } = await startQueue(urgent);
  // The limit has just reread its queue by then, so only the run itself can keep its place.
  await started(7);
  let requests = 0;
  faults.replyDelayMs = ({ name }) => (name === 'take' && (requests += 1) === 1 ? 7_000 : 0);
  expect(await started(9)).toEqual([...urgent, 'ordinary']);
});

test('a run whose requests for the offered slot keep timing out backs off, is logged, and keeps its place', async () => {
  const { world, faults, started, warn } = await startQueue();
  let requests = 0;
  faults.replyDelayMs = ({ name }) => (name === 'take' && (requests += 1) > 0 ? 5_001 : 0);
  await world.pass(120_000);
  expect(requests).toBeLessThan(18);
  const warning = [
    expect.objectContaining({ limit: 'one', run: 'urgent' }),
    expect.stringMatching(/asks again/),
  ];
  expect(warn.mock.calls).toEqual([warning, warning]);
  faults.replyDelayMs = () => 0;
  expect(await started(2)).toEqual(['urgent', 'ordinary']);
});

test('a step that has lost its offered slot waits for a long step without a warning', async () => {
  const world = new World();
  const warn = vi.fn();
  world.logger = { ...silentLogger, warn, child: () => world.logger };
  let requests = 0;
  world.interceptors = [{ handle: ({ name }, next) => ((requests += Number(name === 'take')), next()) }];
  const limit = { name: 'one', atOnce: 1 };
  const code = workflow(Job, (run, ms) =>
    run.step('work', () => world.sleep(Number(ms)), run.id === 'report' ? {} : { limit }),
  );
  const runs = await world.node('a', code, { stepsMax: 1 });
  const others = world.host('a', workflow(protocol('other', Job.messages), code.body as never));
  // `parked` is offered the slot while `report` has the node's permit, so the slot goes to `long`.
  for (const [handle, id, ms] of [
    [others, 'first', 2_000],
    [runs, 'parked', 1],
    [others, 'long', 120_000],
    [runs, 'report', 5_000],
  ] as const)
    await world.settle(handle.get(id).start(String(ms))).then(() => world.pass(400));
  await world.pass(10_000);
  requests = 0;
  await world.settle(runs.get('parked').result({ timeoutMs: 200_000 }));
  expect(requests).toBeGreaterThan(20);
  expect(warn).not.toHaveBeenCalled();
});

test('runs stay queued while the cluster is paused, and start in order after the resume', async () => {
  const urgent = ids(3, 'urgent-');
  const { world, code, started } = await startQueue(urgent);
  await world.stop('a');
  world.startPaused = true;
  const runs = await world.node('a', code);
  await world.pass(20_000);
  const { items } = await world.settle(runs.find({ where: { limit: 'one' } }));
  expect(items.map(({ id }) => id)).toEqual([...urgent, 'ordinary']);
  await world.settle(world.cluster('a').resume());
  expect(await started(4)).toEqual([...urgent, 'ordinary']);
});

test('a queued run keeps its place if it loses its lease while it accepts a slot', async () => {
  const { world, started } = await startQueue();
  let failures = 0;
  world.losesWrite = (key) => key === 'job/urgent' && (failures += 1) === 1;
  expect(await started(2)).toEqual(['urgent', 'ordinary']);
});

test('unreachable runs hold up the queue for 30 seconds in all, and start once they are reachable', async () => {
  const urgent = ids(5, 'urgent-');
  const { faults, started } = await startQueue(urgent);
  faults.rejects = ({ recipient }) => recipient.includes('urgent');
  expect(await started(1, 32_000)).toEqual(['ordinary']);
  faults.rejects = () => false;
  expect(await started(6)).toEqual(['ordinary', ...urgent]);
});

test('a step of another workflow does not overtake the queue of a limit that has just restarted', async () => {
  const { world, code, started } = await startQueue();
  await world.stop('a');
  const others = await world.start('a', () => {
    world.host('a', code);
    return world.host('a', workflow(protocol('other', Job.messages), code.body as never));
  });
  await world.settle(others.get('new').start(''));
  expect(await started(3)).toEqual(['urgent', 'ordinary', 'new']);
});

test('limits that start while no run is queued share one query', async () => {
  const world = new World();
  const code = workflow(Job, (run) => run.step('work', () => {}, { limit: { name: run.id, atOnce: 1 } }));
  const runs = await world.node('a', code);
  await world.pass(1_000);
  let queries = 0;
  world.failsCall = (name) => name === 'find' && (queries += 1) < 0;
  for (const id of ids(20)) await world.settle(runs.get(id).run(''));
  expect(queries).toBe(1);
});
