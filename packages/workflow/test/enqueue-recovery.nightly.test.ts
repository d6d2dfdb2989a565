// A caller whose `enqueue` ends with the outcome `unknown` starts the id from the error. The job then runs exactly once.

import { ActorError, ask, protocol, type StandardSchema, type StateStore } from '@actor/core';
import { describe, expect, test } from 'vitest';
import { workflow, type Workflows, workflows } from '../src/index.ts';
import { day, ids, World } from './world.ts';

/** The schema adds a new value each time, so a stored input never equals that of a repeated call. */
function createJob(ran: string[], batched: boolean) {
  let count = 0;
  const validate = (value: unknown) => ({ value: `${String(value)} ${(count += 1)}` });
  const schema: StandardSchema<string> = { '~standard': { version: 1, vendor: 'test', validate } };
  return workflow(
    protocol('job', { run: ask<string, string>(schema) }),
    (run, input) => run.step('work', () => (ran.push(input.split(' ')[0]!), 'sent')),
    { batched },
  );
}

type Jobs = Workflows<ReturnType<typeof createJob>['protocol']['messages']>;

/** Enqueues jobs that all time out, and returns their ids. */
async function enqueueInVain(world: World, jobs: Jobs, count: number): Promise<string[]> {
  const calls = ids(count).map((input) =>
    jobs.enqueue(input, { timeoutMs: 500 }).catch((error: unknown) => error),
  );
  const errors = (await world.settle(Promise.all(calls))) as ActorError[];
  expect(errors.map(({ outcome }) => outcome)).toEqual(errors.map(() => 'unknown'));
  return errors.map(({ details }) => String(details['id']));
}

const finish = (jobs: Jobs, runIds: readonly string[]) =>
  Promise.all(runIds.map(async (id, at) => (await jobs.get(id).start(`${at}`)).started));

/** Starts a worker whose store holds back each write until `release`, and meanwhile reports a lost connection. */
async function startWithHeldWrites(world: World, job: ReturnType<typeof createJob>, keepMs: number) {
  const held: (() => Promise<unknown>)[] = [];
  let isHolding = true;
  const store = (): StateStore => {
    const inner = world.store('a')();
    const save: StateStore['save'] = (key, value, ...rest) => {
      if (!isHolding || !key.startsWith('job/')) return inner.save(key, value, ...rest);
      const copy = Uint8Array.from(value);
      held.push(() => inner.save(key, copy, ...rest));
      return Promise.reject(
        new ActorError('ACTOR_STORAGE_IO', 'the connection was lost', { outcome: 'unknown' }),
      );
    };
    return { ...inner, save };
  };
  const jobs = await world.node('a', job, { store, keepMs });
  const release = () => Promise.allSettled(held.map((write) => write()));
  return { jobs, release, stopHolding: () => (isHolding = false) };
}

describe.each([false, true].flatMap((batched) => [0, day].map((keepMs) => ({ batched, keepMs }))))(
  'batched: $batched, keepMs: $keepMs',
  ({ batched, keepMs }) => {
    test.each([1, 3])('%i jobs that a crashed worker never stored are started', async (count) => {
      const [world, ran] = [new World(), [] as string[]];
      const { jobs } = await startWithHeldWrites(world, createJob(ran, batched), keepMs);
      const runIds = await enqueueInVain(world, jobs, count);
      const next = await world.deploy(createJob(ran, batched), { keepMs });
      expect(await world.settle(finish(next, runIds))).toEqual(runIds.map(() => true));
      expect(await world.settle(next.get(runIds[0]!).result())).toBe('sent');
      await world.pass(10_000);
      expect(await world.settle(finish(next, runIds))).toEqual(runIds.map(() => false));
      expect(await world.settle(next.count({}))).toBe(keepMs === 0 ? 0 : count);
      for (const _ of ids(3)) await world.jump(day);
      expect(ran.toSorted()).toEqual(ids(count));
      for (const id of [...runIds, runIds[0]!.replace(/\/0$/, '')]) expect(await world.stored(id)).toBe('');
    });

    test('jobs that were stored and have ended are not started again', async () => {
      const [world, ran] = [new World(), [] as string[]];
      const job = createJob(ran, batched);
      await world.node('a', job, { keepMs });
      const jobs = await world.start('b', (cluster) => workflows(cluster, job.protocol, { batched }));
      await world.settle(jobs.get('warm-up').status());
      world.stall('a', 'b', 1_000);
      const runIds = await enqueueInVain(world, jobs, 3);
      await world.pass(30_000);
      expect(ran).toHaveLength(3);
      expect(await world.settle(finish(jobs, runIds))).toEqual([false, false, false]);
      await world.pass(10_000);
      expect(ran.toSorted()).toEqual(ids(3));
    });

    test.each([0, 1, 2, 4, 5_000])(
      'a write that lands %i ms after the starts repeats no job',
      async (afterMs) => {
        const [world, ran] = [new World(), [] as string[]];
        const { jobs, release, stopHolding } = await startWithHeldWrites(
          world,
          createJob(ran, batched),
          keepMs,
        );
        const runIds = await enqueueInVain(world, jobs, 3);
        stopHolding();
        await world.settle(Promise.all([finish(jobs, runIds), world.sleep(afterMs).then(release)]));
        await world.pass(1_000);
        await world.deploy(createJob(ran, batched), { keepMs });
        await world.pass(60_000);
        expect(ran.toSorted()).toEqual(ids(3));
      },
    );

    test('jobs whose writes land before the starts are not started again', async () => {
      const [world, ran] = [new World(), [] as string[]];
      const { jobs, release, stopHolding } = await startWithHeldWrites(
        world,
        createJob(ran, batched),
        keepMs,
      );
      const runIds = await enqueueInVain(world, jobs, 3);
      await world.settle(release());
      stopHolding();
      expect(await world.settle(finish(jobs, runIds))).toEqual([false, false, false]);
      await world.pass(60_000);
      expect(ran.toSorted()).toEqual(ids(3));
    });

    test('the starts wait until the store is back', async () => {
      const [world, ran] = [new World(), [] as string[]];
      const { jobs, stopHolding } = await startWithHeldWrites(world, createJob(ran, batched), keepMs);
      const runIds = await enqueueInVain(world, jobs, 3);
      await world.settle(Promise.all([finish(jobs, runIds), world.sleep(10_000).then(stopHolding)]));
      await world.pass(10_000);
      expect(ran.toSorted()).toEqual(ids(3));
    });

    test('a message that arrives after the starts repeats no job', async () => {
      const [world, ran] = [new World(), [] as string[]];
      const sent: { name: string; payload: unknown }[] = [];
      world.interceptors = [
        { hasContext: () => false, handle: (message, next) => (sent.push(message), next()) },
      ];
      const { jobs } = await startWithHeldWrites(world, createJob(ran, batched), keepMs);
      const runIds = await enqueueInVain(world, jobs, 3);
      const name = batched ? 'workflow-batch' : 'workflow-start';
      const first = sent.filter((one) => one.name === name).slice(0, batched ? 1 : 3);
      await world.settle(finish(await world.deploy(createJob(ran, batched), { keepMs }), runIds));
      await world.pass(5_000);
      await world.deploy(createJob(ran, batched), { keepMs });
      const runs = world.cluster('a').entities(protocol('job', { [name]: ask<unknown, unknown>() }));
      const late = first.map(({ payload }, at) =>
        runs.get(runIds[at]!.replace(/\/0$/, '')).ask[name]!(payload),
      );
      expect(await world.settle(Promise.allSettled(late))).toMatchObject(
        first.map(() =>
          batched ? { reason: { refusal: { name: 'WORKFLOW_ID_TAKEN' } } } : { value: { started: false } },
        ),
      );
      await world.pass(10_000);
      expect(ran.toSorted()).toEqual(ids(3));
    });
  },
);

test.each([false, true])(
  'the id of a job rejects another input, and is free after delete() (batched: %s)',
  async (batched) => {
    const [world, ran] = [new World(), [] as string[]];
    const jobs = await world.node('a', createJob(ran, batched));
    const job = jobs.get(await world.settle(jobs.enqueue('x')));
    await expect(world.settle(job.start('y'))).rejects.toMatchObject({ code: 'WORKFLOW_ID_TAKEN' });
    await world.settle(job.result());
    await world.settle(job.delete());
    await world.settle(job.run('x'));
    expect(ran).toEqual(['x', 'x']);
  },
);
