// Tests the steps of a node that loses its lease during an outage of the store, and then gets its runs back.

import { ask, protocol, silentLogger } from '@actor/core';
import { Simulation } from '@actor/core/testkit';
import { expect, test, vi } from 'vitest';
import { type Change, emptyHistory } from '../src/history/history.ts';
import { workflow } from '../src/index.ts';
import { UnstoredOutcomes } from '../src/worker/unstored-outcomes.ts';
import { jobOf } from './wallet-world.ts';
import { day, ids, never, World } from './world.ts';

function createWorld() {
  const [world, ran] = [new World({ hasRaft: true }), [] as string[]];
  const work = <T>(name: string, ms: number, result?: T) => (
    ran.push(name),
    world.sleep(ms).then(() => result)
  );
  /** The lease ends after five seconds. */
  async function outage(fault: 'isStoreDown' | 'losesReplies' = 'isStoreDown'): Promise<void> {
    await world.pass(500);
    world[fault] = true;
    await world.pass(5_000);
    world.pause('a', 12_000);
    await world.pass(15_000);
    world[fault] = false;
  }
  return { world, ran, work, outage };
}

test.each([
  ['isStoreDown', 1],
  ['losesReplies', 1],
  ['isStoreDown', 90_000],
] as const)(
  'steps that finish one after another run once (%s, results of %i bytes)',
  async (fault, bytes) => {
    const { world, ran, work, outage } = createWorld();
    const code = jobOf(async (run) => {
      const steps = ids(15).map((id, at) =>
        run.step(id, () => work(id, 1_000 + 100 * at, 'x'.repeat(bytes))),
      );
      return (await Promise.all(steps)).join('').length;
    });
    const run = (await world.node('a', code)).get('1');
    await world.settle(run.start(''));
    await outage(fault);
    expect([await world.settle(run.result()), ran]).toEqual([15 * bytes, ids(15)]);
  },
);

test.each([1, 90_000])('the jobs of a batch run once, with results of %i bytes', async (bytes) => {
  const { world, ran, work, outage } = createWorld();
  const code = workflow(protocol('job', { run: ask<string, unknown>() }), (run, id) =>
    run.step('send', () => work(id, 1_000 + 500 * Number(id), id.repeat(bytes))),
  );
  const jobs = await world.node('a', code);
  const started = await world.settle(jobs.startAll(ids(5)));
  await outage();
  const results = await world.settle(Promise.all(started.map((id) => jobs.get(id).result())));
  expect([ran, results]).toEqual([ids(5), ids(5).map((id) => id.repeat(bytes))]);
});

test('a failed attempt still counts', async () => {
  const { world, ran, work, outage } = createWorld();
  const fail = () => work('charge', 1_000).then(() => Promise.reject(new Error('declined')));
  const run = (
    await world.node(
      'a',
      jobOf((one) => one.step('charge', fail, { retry: { max: 1 } })),
    )
  ).get('1');
  await world.settle(run.start(''));
  await outage();
  await expect(world.settle(run.result())).rejects.toMatchObject({ code: 'WORKFLOW_STUCK' });
  expect(ran).toHaveLength(2);
});

test('a step that is still running when the lease ends is aborted, and runs again with the same key', async () => {
  const { world, outage } = createWorld();
  const attempts: { key: string; signal: AbortSignal }[] = [];
  const code = jobOf((run) =>
    run.step('render', ({ key, signal }) => (attempts.push({ key, signal }), world.sleep(25_000))),
  );
  const run = (await world.node('a', code)).get('1');
  await world.settle(run.start(''));
  await outage();
  await world.settle(run.result({ timeoutMs: 120_000 }));
  expect(attempts.map(({ signal }) => signal.aborted)).toEqual([true, false]);
  expect(attempts[1]?.key).toBe(attempts[0]?.key);
});

test('a queued step gets its slot again if the lease ends during the write of its start', async () => {
  const { world, ran, work } = createWorld();
  const limit = { name: 'bank', atOnce: 1 };
  const runs = await world.node(
    'a',
    jobOf((run, id) => run.step('pay', () => work(id, 2_000), { limit })),
  );
  for (const id of ids(2)) await world.settle(runs.get(id).start(id));
  await world.pass(1_000);
  world.losesWrite = (key) => {
    if (key === 'job/1') world.replacesNextWrite = never;
    return false;
  };
  await world.pass(1_500);
  world.losesWrite = () => false;
  world.pause('a', 5_000);
  await world.settle(runs.get('1').result({ timeoutMs: 120_000 }));
  expect(ran).toEqual(ids(2));
});

test('a node retains up to 64 MiB of outcomes, for a day', async () => {
  const simulation = new Simulation();
  const outcomes = new UnstoredOutcomes(simulation.runtime('a'));
  const log = { ...silentLogger, warn: vi.fn() };
  const history = { ...emptyHistory(), waits: { 'step 1 send': { tries: 0, start: { version: 1 } } } };
  const value = 'x'.repeat(22 * 2 ** 20);
  const done: Change = {
    is: 'entry',
    entry: { kind: 'step', name: 'send', is: 'done', atMs: 0, tookMs: 1, value },
  };
  for (const id of ids(3)) outcomes.retain(id, history, [done], log);
  expect(log.warn).toHaveBeenCalledOnce();
  expect(ids(2).map((id) => outcomes.take(id, history).length)).toEqual([0, 1]);
  await simulation.advance(day + 1);
  expect(outcomes.take('2', history).length).toBe(0);
});

test('the replies of an attempt are restored only with its failure', () => {
  const outcomes = new UnstoredOutcomes(new Simulation().runtime('a'));
  const [step, start] = ['step 1 send', { version: 1 }];
  const failed = {
    kind: 'step',
    name: 'send',
    attempt: 1,
    atMs: 0,
    error: { name: 'Error', message: '' },
  } as const;
  const changes: Change[] = [
    { is: 'attempt-failed', step, wait: { tries: 1, start }, failed },
    { is: 'attempt-replies', step, wait: { tries: 1, start: { ...start, hasAllReplies: true } } },
  ];
  const nextStart: Change = { is: 'wait', step, wait: { tries: 1, start } };
  const restoredAfter = (tries: number) => {
    const history = { ...emptyHistory(), waits: { [step]: { tries, start } } };
    outcomes.retain('1', history, [...changes, nextStart], silentLogger);
    return outcomes.take('1', history);
  };
  expect([restoredAfter(0), restoredAfter(1)]).toEqual([changes, []]);
});
