// A job of a batched workflow answers its callers as a job with its own entity does.

import { ask, protocol } from '@actor/core';
import { describe, expect, test } from 'vitest';
import { workflow } from '../src/index.ts';
import { ids, World } from './world.ts';

const Export = protocol('job', { run: ask<string, string>() });

describe.each([false, true])('batched: %s', (batched) => {
  async function startWorker(stepMs: number) {
    const [world, ran] = [new World(), [] as string[]];
    const work = (input: string) => (ran.push(input), world.sleep(stepMs).then(() => 'exported'));
    const job = workflow(Export, (run, input) => run.step('export', () => work(input)), {
      batched,
    });
    return { world, ran, jobs: await world.node('a', job) };
  }

  test('start() answers for a stored job without waiting for its step', async () => {
    const { world, ran, jobs } = await startWorker(120_000);
    const job = jobs.get(await world.settle(jobs.enqueue('x')));
    await world.pass(100);
    expect(await world.settle(job.start('x'), 1_000)).toMatchObject({ started: false, state: 'running' });
    await expect(world.settle(job.start('y'), 1_000)).rejects.toMatchObject({ code: 'WORKFLOW_ID_TAKEN' });
    expect(await world.settle(job.run('x', { timeoutMs: 200_000 }))).toBe('exported');
    expect(ran).toEqual(['x']);
  });

  test('status() returns what is stored while the store rejects the end of the job', async () => {
    const { world, jobs } = await startWorker(2_000);
    const job = jobs.get(await world.settle(jobs.enqueue('x')));
    world.isStoreFull = true;
    await world.pass(10_000);
    expect(await world.settle(job.status())).toMatchObject({ state: 'running' });
    world.isStoreFull = false;
    await world.pass(10_000);
    expect(await world.settle(job.status())).toMatchObject({ state: 'done', result: 'exported' });
  });

  test('a job that a full store rejects has the outcome none, and never runs', async () => {
    const { world, ran, jobs } = await startWorker(0);
    await world.settle(jobs.get('warm-up').status());
    world.isStoreFull = true;
    const results = await world.settle(Promise.allSettled(ids(2).map((input) => jobs.enqueue(input))));
    const rejected = { reason: { code: 'ACTOR_STORAGE_FULL', outcome: 'none' } };
    expect(results).toMatchObject([rejected, rejected]);
    world.isStoreFull = false;
    await world.pass(60_000);
    expect(ran).toEqual([]);
  });
});

test('a batch that has only recorded the version that its runs have read is not stored later', async () => {
  const [world, ran] = [new World(), [] as number[]];
  const job = workflow(
    Export,
    (run) => {
      const { version } = run;
      return run.step('export', () => `${ran.push(version)}`);
    },
    { batched: true },
  );
  const jobs = await world.node('a', job);
  await world.settle(jobs.get('warm-up').status());
  world.isStoreFull = true;
  await expect(world.settle(jobs.enqueue('x'))).rejects.toMatchObject({ outcome: 'none' });
  world.isStoreFull = false;
  await world.pass(60_000);
  expect(ran).toEqual([]);
});
