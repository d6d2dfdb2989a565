// How `hold` fits the rules of workflow runs: failures, races, batches, long histories and replays.
import { defineApp } from '@actor/cluster';
import { ask, protocol } from '@actor/core';
import { testCluster } from '@actor/testkit';
import { FinalError, fits, type Run, workflow, workflows } from '@actor/workflow';
import { expect, test } from 'vitest';
import { mutex } from '../src/index.ts';

const Job = protocol('job', { run: ask<void, unknown>() });
const Lock = mutex('lock', { workflows: [Job] });
const hold = <T>(run: Run, body: () => T) => Lock.hold(run, 'lock', 'db', body);

function setUp(body: (run: Run) => unknown, options?: { batched?: boolean }) {
  const job = workflow(Job, body, options);
  const host = defineApp((cluster) => {
    const locks = Lock.host(cluster);
    return { runs: workflows(cluster, job), status: () => locks.status('db').get() };
  });
  return { job, options: { host, standalone: true } };
}

const fail = () => Promise.reject(new FinalError('failed'));

test('a run that fails inside the lock undoes its steps before the next run enters', async () => {
  const log: string[] = [];
  const undo = (id: string, attempt: number) => {
    if (attempt < 3) throw new Error('slow undo');
    log.push(`undo ${id}`);
  };
  const { options } = setUp((run) =>
    hold(run, async () => {
      await run.step('enter', () => log.push(run.id), { undo: (_, { attempt }) => undo(run.id, attempt) });
      await run.sleep('work', 1_000);
      await run.step('fail', fail);
    }),
  );
  await testCluster({ ...options, expectedErrors: [/slow undo/] }, async ({ app, sleep }) => {
    for (const id of 'ab')
      await app.runs
        .get(id)
        .start()
        .then(() => sleep(100));
    await sleep(25_000);
    expect(log).toEqual(['a', 'undo a', 'b', 'undo b']);
  });
});

test('a run that a bug makes stuck keeps the lock, and continues with the fixed code', async () => {
  const release = (isFixed: boolean) =>
    setUp((run) =>
      hold(run, async () => {
        await run.step('first', () => 1);
        if (!isFixed) throw new TypeError('a bug');
        return run.step('second', () => 2);
      }),
    ).options;
  await testCluster({ ...release(false), expectedErrors: [/a bug/] }, async (sim) => {
    await sim.app.runs.get('a').start();
    await sim.sleep(130_000);
    await sim.deploy(release(true).host);
    expect((await sim.app.status()).holders).toEqual(['a']);
    await sim.app.runs.get('a').retry();
    expect(await sim.app.runs.get('a').result()).toBe(2);
  });
});

test.each<[string, (run: Run) => unknown]>([
  ['returns', () => {}],
  ['sleeps', (run) => run.sleep('pause', 60_000)],
  ['takes it again', (run) => hold(run, () => {})],
])('the lock is released at once if a run catches the failure and %s', (_, next) =>
  testCluster(
    setUp((run) => hold(run, () => run.step('fail', fail)).catch(() => next(run))).options,
    async ({ app, sleep }) => {
      for (const id of 'ab') await app.runs.get(id).start();
      await sleep(2_000);
      expect(await app.status()).toEqual({ holders: [], waiting: 0 });
      await app.runs.get('b').result();
    },
  ),
);

test.each(['time out', 'are cancelled without an undo'])('waiting runs that %s delay no other run', (how) => {
  const { options } = setUp((run) => {
    const held = hold(run, () => run.sleep('work', 5_000));
    return how === 'time out' && 'bcd'.includes(run.id)
      ? Promise.race([held, run.sleep('limit', 1_000)])
      : held;
  });
  return testCluster(options, async ({ app, sleep }) => {
    for (const id of 'abcde')
      await app.runs
        .get(id)
        .start()
        .then(() => sleep(100));
    if (how !== 'time out') for (const id of 'bcd') await app.runs.get(id).cancel('now', { undo: false });
    await sleep(12_000);
    expect((await app.runs.get('e').status()).state).toBe('done');
  });
});

test('a run with a paged history keeps its lock', () => {
  const { options } = setUp((run) =>
    hold(run, async () => {
      for (let page = 0; page < 15; page++) await run.step('load', () => 'x'.repeat(90_000));
      await run.sleep('work', 600_000);
    }),
  );
  return testCluster(options, async (sim) => {
    await sim.app.runs.get('a').start();
    await sim.sleep(5_000);
    await sim.crash();
    await sim.sleep(200_000);
    expect((await sim.app.status()).holders).toEqual(['a']);
  });
});

test.each([false, true])('the runs of a batch keep the lock, and fit their code (batched: %s)', (batched) => {
  const { job, options } = setUp((run) => hold(run, () => run.sleep('work', 150_000)), { batched });
  return testCluster(options, async ({ app, sleep }) => {
    const ids = await app.runs.startAll([undefined, undefined, undefined]);
    await sleep(290_000);
    expect(await app.status()).toEqual({ holders: [expect.any(String)], waiting: 1 });
    for (const id of ids) expect(await fits(job, await app.runs.get(id).history())).toEqual({ ok: true });
  });
});

test('parallel calls of one run take turns', () => {
  const { options } = setUp(async (run) => {
    const startMs = run.now();
    await Promise.all(['a', 'b'].map((name) => Lock.hold(run, name, 'db', () => run.sleep(name, 5_000))));
    return run.now() - startMs;
  });
  return testCluster(options, async ({ app }) => {
    expect(await app.runs.get('a').run()).toBeGreaterThanOrEqual(10_000);
  });
});
