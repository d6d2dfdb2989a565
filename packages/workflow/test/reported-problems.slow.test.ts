// Tests for problems that users have reported with other workflow engines and job queues. The comment above
// each test names the report.

import { describe, expect, test } from 'vitest';
import { fits, type StuckRun, workflow, type Workflows } from '../src/index.ts';
import { testWorkflow } from '../src/testkit/index.ts';
import { day, ids, Job, World } from './world.ts';

/** Returns a workflow that runs the named steps, waits for a note and returns it. */
const workflowWithSteps = (ran: string[], ...names: string[]) =>
  workflow(Job, async (run) => {
    for (const name of names) await run.step(name, () => ran.push(name));
    return (await run.until('note')).payload;
  });

describe('changed code', () => {
  // temporalio/sdk-rust#443
  test('renaming a step makes the run stuck instead of giving the new step the old result', async () => {
    const [world, ran] = [new World(), [] as string[]];
    const before = (await world.node('a', workflowWithSteps(ran, 'charge'))).get('1');
    await world.settle(before.start(''));
    await world.pass(100);
    const history = JSON.parse(JSON.stringify(await world.settle(before.history())));
    const why = expect.stringContaining('has step "charge" next, but the code asks for step "refund"');
    expect(await fits(workflowWithSteps(ran, 'refund'), history, { lateMs: 0 })).toEqual({
      ok: false,
      step: 'charge',
      why,
    });
    expect(await fits(workflowWithSteps(ran, 'charge'), history)).toEqual({ ok: true });
    const after = (await world.deploy(workflowWithSteps(ran, 'refund'))).get('1');
    await world.settle(after.tell.note('go'));
    await expect(world.settle(after.result())).rejects.toMatchObject({
      code: 'WORKFLOW_STUCK',
      cause: { code: 'WORKFLOW_CHANGED', message: why },
    });
    expect(ran).toEqual(['charge']);
  });

  // vercel/workflow#13
  test('run.version keeps the old code path only for runs that had already passed the changed line', async () => {
    const [world, ran] = [new World(), [] as string[]];
    const code = (version: number) =>
      workflow(
        Job,
        async (run, id) => {
          await run.until('note');
          if (version > 1 && run.version > 1) await run.step('check', () => ran.push(`check ${id}`));
          await run.until('note');
          if (version > 1 && run.version > 1) await run.step('thank', () => ran.push(`thank ${id}`));
        },
        { version },
      );
    const first = await world.node('a', code(1));
    for (const id of ['early', 'late']) await world.settle(first.get(id).start(id));
    await world.settle(first.get('late').tell.note(''));
    const second = await world.deploy(code(2));
    await world.settle(second.get('early').tell.note(''));
    await world.pass(100);
    const third = await world.deploy(code(3));
    for (const id of ['early', 'late']) {
      await world.settle(third.get(id).tell.note(''));
      await world.settle(third.get(id).result());
    }
    expect(ran).toEqual(['check early', 'thank early', 'thank late']);
  });

  // vercel/workflow#1203
  test('an approval that arrives after the old deployment is gone is handled by the new code', async () => {
    const [world, ran] = [new World(), [] as string[]];
    await world.settle((await world.node('a', workflowWithSteps(ran, 'ask'))).get('1').start(''));
    await world.pass(100);
    const next = workflow(Job, async (run) => {
      await run.step('ask', () => ran.push('again'));
      return `new ${(await run.until('note')).payload}`;
    });
    const runs = await world.node('b', next);
    await world.stop('a');
    await world.jump(30 * day);
    await world.settle(runs.get('1').tell.note('yes'));
    expect([await world.settle(runs.get('1').result()), ran]).toEqual(['new yes', ['ask']]);
  });

  // durable-workflow/workflow#262
  test('retry() continues with fixed code and repeats only the failed step', async () => {
    const [world, ran] = [new World(), [] as string[]];
    const code = (isFixed: boolean) =>
      workflow(Job, async (run) => {
        await run.step('pay', () => ran.push('pay'));
        const label = run.step('label', () => world.sleep(500).then(() => ran.push('label')));
        const ship = () => (isFixed ? ran.push('ship') : Promise.reject(new Error('bug')));
        await Promise.all([run.step('ship', ship, { retry: { max: 0 } }), label]);
        return 'shipped';
      });
    const broken = (await world.node('a', code(false))).get('1');
    await expect(world.settle(broken.run(''))).rejects.toThrow('job "1" is stuck at "ship": bug');
    const fixed = (await world.deploy(code(true))).get('1');
    await world.settle(fixed.retry());
    expect([await world.settle(fixed.result()), ran]).toEqual(['shipped', ['pay', 'label', 'ship']]);
  });
});

describe('recovery', () => {
  // dbos-inc/dbos-transact-py#688
  test.each([
    [10, 20, 30],
    [30, 20, 10],
    [20, 30, 10],
  ])('parallel branches that took %i, %i and %i ms get their own results in a replay', async (...times) => {
    const [world, ran] = [new World(), [] as string[]];
    const code = workflow(Job, async (run) => {
      const branch = async (ms: number, at: number) => {
        const first = await run.step('first', () => world.sleep(ms).then(() => (ran.push('first'), at)));
        return [first, await run.step('second', () => world.sleep(ms).then(() => (ran.push('second'), at)))];
      };
      const results = await Promise.all(times.map(branch));
      await run.until('note');
      return results.join(' ');
    });
    await world.settle((await world.node('a', code)).get('1').start(''));
    await world.pass(200);
    const again = (await world.deploy(code)).get('1');
    await world.settle(again.tell.note(''));
    expect([await world.settle(again.result()), ran.length]).toEqual(['0,0 1,1 2,2', 6]);
  });

  // dbos-inc/dbos-transact-py#551
  test('the same promise wins a Promise.race in a replay as in the original execution', async () => {
    const world = new World();
    const code = workflow(Job, async (run) => {
      const after = (name: string, ms: number) => run.step(name, () => world.sleep(ms).then(() => name));
      const winner = await Promise.race([after('slow', 50), after('quick', 10)]);
      await run.until('note');
      return winner;
    });
    await world.settle((await world.node('a', code)).get('1').start(''));
    await world.pass(200);
    const again = (await world.deploy(code)).get('1');
    await world.settle(again.tell.note(''));
    expect(await world.settle(again.result())).toBe('quick');
  });

  // dbos-inc/dbos-transact-py#716
  test.each([2_000, 30_000, 180_000])(
    'all runs resume automatically after a database outage of %i ms',
    async (awayMs) => {
      const [world, ran] = [new World(), [] as string[]];
      const code = workflow(Job, async (run, id) => {
        await run.step('work', () => world.sleep(100).then(() => ran.push(id)));
        await run.sleep('rest', Number(id) * 5_000);
      });
      const runs = await world.node('a', code);
      for (const id of ids(6)) await world.settle(runs.get(id).start(id));
      await world.pass(85);
      world.isStoreDown = true;
      await world.pass(awayMs);
      world.isStoreDown = false;
      await world.pass(90_000);
      expect(await world.settle(runs.count({ where: { state: 'done' } }))).toBe(6);
      if (awayMs < 60_000) expect(ran).toHaveLength(6);
    },
  );

  // Azure-Samples/Durable-Task-Scheduler#331
  test('no step runs twice when nodes leave', async () => {
    const [world, ran] = [new World({ hasRaft: true }), [] as string[]];
    const code = workflow(Job, async (run, id) => {
      for (const step of ids(8)) await run.step(step, () => (ran.push(`${id} ${step}`), world.sleep(700)));
    });
    const runs = await world.node('a', code);
    for (const name of ['b', 'c']) await world.node(name, code);
    await world.settle(Promise.all(ids(20).map((id) => runs.get(id).start(id))));
    for (const name of ['b', 'c']) await world.pass(1_000).then(() => world.stop(name));
    // No caller asks for the runs, and they resume without waiting for their reminders.
    await world.pass(4_500);
    expect(await world.settle(runs.count({ where: { state: 'done' } }))).toBe(20);
    expect([ran.length, new Set(ran).size]).toEqual([160, 160]);
  });
});

describe('messages', () => {
  // inngest/inngest#1433
  test('a message that arrives before run.until, or even before the start, is buffered', async () => {
    const code = workflow(Job, async (run) => {
      await run.sleep('first', day);
      return [(await run.until('note')).payload, (await run.until('note')).payload];
    });
    const scenario = async (runs: Workflows<typeof Job.messages>) => {
      await runs.get('1').tell.note('before');
      await runs.get('1').start('');
      await runs.get('1').tell.note('during');
      expect(await runs.get('1').result()).toEqual(['before', 'during']);
    };
    await testWorkflow(code, scenario, { crashes: true });
  });

  // temporalio/temporal#1289
  test('unread messages are carried over when a run restarts itself with run.again()', async () => {
    const code = workflow(Job, async (run, text) => {
      const { payload } = await run.until('note');
      return payload === '.' ? text : run.again(text + payload);
    });
    await testWorkflow(
      code,
      async (runs) => {
        await runs.get('1').start('', { afterMs: 1_000 });
        for (const letter of 'abc.') await runs.get('1').tell.note(letter);
        expect(await runs.get('1').result()).toBe('abc');
        expect(await runs.get('1').history()).toMatchObject({ round: 4, entries: [{ name: 'note' }] });
      },
      { crashes: true },
    );
  });
});

describe('failures', () => {
  // pydantic/pydantic-ai#7157
  test('a step whose result is too large runs once, and makes its run stuck with an error that gives the size', async () => {
    let runs = 0;
    const code = workflow(Job, (run) =>
      run
        .step('fetch', () => ((runs += 1), 'x'.repeat(100_001)))
        .catch(({ code, message }) => ({ code, message })),
    );
    await testWorkflow(
      code,
      async (jobs) => {
        const message = expect.stringMatching(/The result of "fetch" has 100003 bytes.*raise resultMaxBytes/);
        await expect(jobs.get('1').run('')).rejects.toMatchObject({
          cause: { code: 'WORKFLOW_TOO_LARGE', message },
        });
        expect(runs).toBe(1);
      },
      { expectedErrors: [/The result of "fetch" has 100003 bytes/] },
    );
  });

  // temporalio/sdk-java#305
  test('a second cancel() does not abort the undo of the first', async () => {
    const [world, told] = [new World(), [] as unknown[]];
    const code = workflow(Job, async (run) => {
      const undo = (result: unknown, { signal }: { signal: AbortSignal }) =>
        world.sleep(1_000).then(() => told.push([result, signal.aborted]));
      await run.step('book', () => 'seat', { undo });
      await run.step('pay', ({ signal }) => new Promise((_, reject) => (signal.onabort = reject)), { undo });
    });
    const one = (await world.node('a', code)).get('1');
    await world.settle(one.start(''));
    for (const why of ['first', 'second']) await world.pass(500).then(() => world.settle(one.cancel(why)));
    await expect(world.settle(one.result())).rejects.toMatchObject({
      code: 'WORKFLOW_CANCELLED',
      message: 'job "1" was cancelled: first',
    });
    expect(told).toEqual([
      [undefined, false],
      ['seat', false],
    ]);
  });

  // restatedev/restate#5079
  test('onStuck is called after the last attempt, even if the first call fails and the node is killed', async () => {
    const [world, heard] = [new World(), [] as StuckRun[]];
    const code = workflow(Job, (run) =>
      run.step('send', () => Promise.reject(new TypeError('no server')), { retry: { max: 2 } }),
    );
    const runs = await world.node('a', code, { onStuck: () => Promise.reject(new Error('no pager')) });
    await expect(world.settle(runs.get('1').run(''))).rejects.toMatchObject({ code: 'WORKFLOW_STUCK' });
    await world.deploy(code, { onStuck: (run) => heard.push(run) });
    await world.pass(120_000);
    expect(heard).toEqual([
      { workflow: 'job', id: '1', step: 'send', error: { name: 'TypeError', message: 'no server' } },
    ]);
  });
});

describe('queues and time', () => {
  // Azure/azure-functions-durable-extension#892
  test('a run is deleted one day after it ends', async () => {
    await testWorkflow(
      workflow(Job, (_, input) => input),
      async (runs, { sleep }) => {
        await runs.get('1').run('first');
        await sleep(day - 1_000);
        expect(await runs.count()).toBe(1);
        await sleep(15_000);
        expect(await runs.count()).toBe(0);
        expect(await runs.get('1').run('second', { replace: true })).toBe('second');
      },
    );
  });

  // dbos-inc/dbos-transact-py#805
  test('a run frees its slot of a concurrency limit when it waits for a message, gets stuck, backs off or times out', async () => {
    const world = new World();
    const limit = { name: 'one', atOnce: 1 };
    const code = workflow(Job, async (run, does) => {
      const body = ({ signal }: { readonly signal: AbortSignal }) =>
        does === 'hangs'
          ? new Promise((resolve) => signal.addEventListener('abort', resolve))
          : does === 'fails' || does === 'pauses'
            ? Promise.reject(new Error())
            : does;
      const retry = { max: does === 'pauses' ? 1 : 0, minMs: day };
      await run.step('work', body, { limit, timeoutMs: 3_000, retry });
      if (does === 'waits') await run.until('note');
    });
    const runs = await world.node('a', code);
    const all = ['waits', 'fails', 'pauses', 'hangs', 'works'];
    for (const id of all) await world.settle(runs.get(id).start(id));
    await world.settle(runs.get('works').result(), 4_000);
    const states = await world.settle(
      Promise.all(all.map(async (id) => (await runs.get(id).status()).state)),
    );
    expect(states).toEqual(['waiting', 'stuck', 'sleeping', 'stuck', 'done']);
  });

  // taskforcesh/bullmq#1322
  test('limits with different names throttle each customer separately', async () => {
    const [world, ended] = [new World(), [] as string[]];
    const code = workflow(Job, (run, customer) =>
      run.step('call', () => ended.push(customer), { limit: { name: `api ${customer}`, perSecond: 2 } }),
    );
    const runs = await world.node('a', code);
    for (const id of ids(20)) await world.settle(runs.get(`big ${id}`).start('big'));
    for (const id of ids(3)) await world.settle(runs.get(`small ${id}`).start('small'));
    await world.pass(1_200);
    expect(ended.toSorted()).toEqual(['big', 'big', 'big', 'small', 'small', 'small']);
  });

  // oban-bg/oban#630
  test('a schedule that was missed while all nodes were down fires once afterwards', async () => {
    const [world, ran] = [new World(), [] as string[]];
    const code = workflow(Job, (run, to) => run.step('send', () => ran.push(to)));
    await world.settle((await world.node('a', code)).get('digest').every({ cron: '0 9 * * *' }, 'all'));
    world.kill('a');
    await world.jump(3 * day);
    await world.node('a', code);
    await world.pass(60_000);
    expect(ran).toEqual(['all']);
    await world.jump(day);
    expect(ran).toEqual(['all', 'all']);
  });

  // temporalio/sdk-typescript#1549
  test('testWorkflow fast-forwards two weeks of simulated time without timing out a step that does real I/O', async () => {
    const code = workflow(Job, async (run) => {
      const fromMs = run.now();
      await run.sleep('a week', 7 * day);
      await run.step(
        'real',
        () => import('node:fs/promises').then((files) => files.stat('.')).then(() => {}),
        { timeoutMs: 1, retry: { max: 0 } },
      );
      await run.until('note', { timeoutMs: 7 * day });
      return Math.round((run.now() - fromMs) / 1_000);
    });
    await testWorkflow(code, async (runs) => expect(await runs.get('1').run('')).toBe(14 * 86_400), {
      patienceMs: 30_000,
    });
  });
});
