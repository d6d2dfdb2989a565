// Tests edge cases in which a run could wait forever, repeat an effect or skip one.

import { ask, protocol } from '@actor/core';
import { expect, test } from 'vitest';
import { WorkflowDirectory } from '../src/handle/directory.ts';
import { workflow, workflows } from '../src/index.ts';
import { day, ids, Job, World } from './world.ts';

const Part = protocol('part', { run: ask<string, unknown>() });
const once = { retry: { max: 0 } };

test('cancelling a stuck parent undoes a child that is already done and deleted', async () => {
  const [world, undone] = [new World(), [] as unknown[]];
  const code = workflow(Job, (run) =>
    Promise.all([
      run.child('hotel', Part, '', { undo: (room) => undone.push(room) }),
      run.step('flight', () => world.sleep(100).then(() => Promise.reject(new Error('full'))), once),
    ]),
  );
  const one = (await world.node('a', code)).get('1');
  const parts = world.host(
    'a',
    workflow(Part, (run) => run.sleep('book', 1_000).then(() => 'room 7')),
  );
  await world.settle(one.start(''));
  await world.pass(2_000);
  await world.jump(2 * day);
  expect(await world.settle(parts.count())).toBe(0);
  await world.settle(one.cancel());
  await expect(world.settle(one.result())).rejects.toMatchObject({ code: 'WORKFLOW_CANCELLED' });
  expect(undone).toEqual(['room 7']);
});

test('a child run starts even if its parent does not await it and immediately returns or calls run.again()', async () => {
  const [world, ran] = [new World(), [] as string[]];
  const code = workflow(Job, (run, round) => {
    void run.child('mail', Part, round);
    void run.step('forgotten', () => ran.push('step'));
    return round === 'first' ? run.again('last') : 'ended';
  });
  const one = (await world.node('a', code)).get('1');
  world.host(
    'a',
    workflow(Part, (run, round) => run.step('send', () => ran.push(round))),
  );
  expect(await world.settle(one.run('first'))).toBe('ended');
  await world.pass(100);
  expect(ran).toEqual(['step', 'first', 'step', 'last']);
});

test('a run whose inbox is full still receives the result of its child and the message that it is waiting for', async () => {
  const world = new World();
  const large = 'x'.repeat(74_000);
  const code = workflow(Job, async (run) => {
    await run.child('part', Part, '');
    (await run.until('price')).reply(7);
  });
  const one = (await world.node('a', code)).get('1');
  world.host(
    'a',
    workflow(Part, () => large),
  );
  for (const _ of ids(2)) await world.settle(one.tell.note(large));
  await expect(world.settle(one.tell.note(large, { timeoutMs: 100 }))).rejects.toThrow('too many messages');
  await world.settle(one.start(''));
  expect(await world.settle(one.ask.price(large))).toBe(7);
});

test.each([
  ['no step is', []],
  ['only the second step is', ['ship']],
  ['every step is', ['check', 'ship']],
])(
  "after retry(), a step in a loop never gets a later iteration's result (%s named after its item)",
  async (_, named: string[]) => {
    const nameOf = (step: string, item: string) => (named.includes(step) ? `${step} ${item}` : step);
    const [world, shipped, stock] = [new World(), [] as string[], new Set('bc')];
    const code = workflow(Job, async (run) => {
      const errors: unknown[] = [];
      for (const item of 'abc') {
        try {
          await run.step(
            nameOf('check', item),
            () => stock.has(item) || Promise.reject(new Error('sold out')),
            once,
          );
          await run.step(nameOf('ship', item), () => shipped.push(item));
        } catch (error) {
          errors.push(error);
        }
      }
      if (errors.length > 0) throw new AggregateError(errors);
      await run.step('report', () => {});
    });
    const one = (await world.node('a', code)).get('1');
    await expect(world.settle(one.run(''))).rejects.toThrow(`is stuck at "${nameOf('check', 'a')}"`);
    stock.add('a');
    for (let retries = 0; retries < 2; retries += 1) {
      await world.settle(one.retry());
      await world.pass(100);
      const { state, error } = await world.settle(one.status());
      expect([error?.code ?? state, shipped]).toEqual(['done', ['a', 'b', 'c']]);
    }
  },
);

test.each([
  ['a cause that throws', { cause: { get: () => JSON.parse('{') } }],
  ['a code of two megabytes', { code: { value: 'x'.repeat(2_000_000) } }],
])('an error with %s leaves the run stuck', async (_, properties) => {
  const world = new World();
  const code = workflow(Job, () => Promise.reject(Object.defineProperties(new Error('odd'), properties)));
  const one = (await world.node('a', code)).get('1');
  await expect(world.settle(one.run(''))).rejects.toThrow('job "1" is stuck: odd');
});

test('a schedule passes its original input to the schema for each run', async () => {
  const [world, ran] = [new World(), [] as unknown[]];
  const validate = (given: unknown) =>
    typeof given === 'string' ? { value: given.split(',') } : { issues: [{ message: 'must be a text' }] };
  const List = protocol('list', {
    run: ask<unknown, unknown>({ '~standard': { version: 1, vendor: 'test', validate } }),
  });
  const code = workflow(List, (run, to) => run.step('send', () => ran.push(to)));
  const digest = (await world.node('a', code)).get('digest');
  await expect(world.settle(digest.every({ cron: '0 9 * * *' }, 7))).rejects.toThrow('must be a text');
  await world.settle(digest.every({ cron: '0 9 * * *' }, 'ann,bob'));
  await world.jump(day);
  expect(ran).toEqual([['ann', 'bob']]);
});

test('jobs that are cancelled while queued do not count against the rate limit', async () => {
  const world = new World();
  const limit = { name: 'slow', perSecond: 1 };
  const code = workflow(Job, (run) => run.step('work', () => world.nowMs, { limit }));
  const runs = await world.node('a', code);
  const began = ids(10).map((id) => runs.get(id));
  for (const one of began) await world.settle(one.start(''));
  await world.pass(1_500);
  for (const one of began.slice(2, -1)) await world.settle(one.cancel());
  const times = await world.settle(Promise.all(['1', '9'].map((id) => runs.get(id).result())));
  expect(Math.floor((Number(times[1]) - Number(times[0])) / 1_000)).toBe(1);
});

test('a finished run is unloaded from memory immediately, unless a caller was waiting for its result', async () => {
  const world = new World();
  const runs = await world.node(
    'a',
    workflow(Job, (run) => run.step('work', () => world.sleep(100))),
  );
  await world.settle(Promise.all([runs.get('alone').start(''), runs.get('watched').run('')]));
  await world.pass(100);
  await world.settle(Promise.all([runs.get('alone').result(), runs.get('watched').result()]));
  expect(world.loads.sort()).toEqual(['job/alone', 'job/alone', 'job/watched']);
});

test('a child run does not start if its cancel request arrives before its start request', async () => {
  const [world, steps] = [new World(), [] as string[]];
  const job = workflow(Job, (run, input) => run.step('work', () => steps.push(input)));
  await world.node('a', job);
  const refOf = (id: string) => WorkflowDirectory.of(world.cluster('a')).getWorkflowRuns('job').get(id);
  const parent = { workflow: 'job', id: 'parent', key: 'its step' };
  for (const id of ['child', 'unused'])
    await world.settle(refOf(id).ask['workflow-cancel']({ parentKey: parent.key }));
  await world.deploy(job);
  const late = refOf('child').ask['workflow-start']({ input: 'late', parent });
  await expect(world.settle(late)).rejects.toMatchObject({ refusal: { name: 'WORKFLOW_CANCELLED' } });
  const next = workflows(world.cluster('a'), Job);
  await world.settle(next.get('child').run('other'));
  expect(steps).toEqual(['other']);
  await world.jump(day);
  expect(await world.settle(next.count({ where: { state: 'new' } }))).toBe(0);
});

test('after repeated crashes, the interrupted steps are run one at a time', async () => {
  const world = new World();
  const [begun, unkept] = [[] as string[], [] as string[]];
  const writesOf = (id: string) => world.writes.filter((key) => key === `job/${id}`).length;
  let last: { id: string; writes: number } | undefined;
  const job = workflow(Job, (run) =>
    run.step('work', () => {
      if (begun.push(run.id) <= 60) return new Promise(() => {});
      if (last !== undefined && writesOf(last.id) === last.writes) unkept.push(last.id);
      last = { id: run.id, writes: writesOf(run.id) };
      return undefined;
    }),
  );
  const runs = await world.node('a', job);
  await world.settle(Promise.all(ids(20).map((id) => runs.get(id).start(''))));
  for (const lives of [1, 2, 3]) {
    await world.until(() => begun.length === 20 * lives);
    await world.deploy(job);
  }
  world.storeMs = 20;
  await world.until(() => begun.length === 80);
  expect(unkept).toEqual([]);
});

test('a sleeping run still wakes after a store outage that outlasts all retries of its reminder', async () => {
  const world = new World();
  const runs = await world.node(
    'a',
    workflow(Job, (run) => run.sleep('rest', 60_000)),
  );
  await world.settle(runs.get('1').start(''));
  await world.pass(100);
  world.isStoreFull = true;
  await world.pass(3_000_000);
  world.isStoreFull = false;
  await world.pass(1_300_000);
  expect(await world.settle(runs.count({ where: { state: 'done' } }))).toBe(1);
});

test('a run with too much data becomes stuck with WORKFLOW_TOO_LARGE before the store rejects its state', async () => {
  const [world, ran, large] = [new World(), [] as string[], 'x'.repeat(99_000)];
  const code = workflow(Job, async (run, input) => {
    if (input === large) return run.again(`${large}!`);
    (await run.until('price')).reply(large as never);
    for (const id of ids(50)) await run.step(id, () => (ran.push(id), large));
    return large;
  });
  const one = (await world.node('a', code)).get('1');
  await world.settle(Promise.all([one.tell.note(large), one.start(large), one.ask.price('')]));
  await expect(world.settle(one.result())).rejects.toMatchObject({
    cause: {
      code: 'WORKFLOW_TOO_LARGE',
      message: expect.stringMatching(/4000000 bytes, and has 40\d{5}\..*historyMaxBytes/),
    },
  });
  expect(ran).toEqual(ids(39));
});
