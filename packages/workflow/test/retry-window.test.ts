import { ask, durable, protocol, view } from '@actor/core';
import { expect, test } from 'vitest';
import { limits, type RetryOptions, type RunStepContext, type StepOptions, workflow } from '../src/index.ts';
import { jobOf, Wallet, WalletWorld } from './wallet-world.ts';
import { day, never } from './world.ts';

const minute = 60_000;
/** Attempts at 0, 1, 2 and 3 minutes. */
const retry: RetryOptions = { withinMs: 3.5 * minute, delayMs: () => minute };

/** Starts a run whose step notes the time of each attempt, and then fails. */
async function startFailing(
  options: StepOptions<unknown>,
  fail = (): unknown => Promise.reject(new Error('down')),
) {
  const world = new WalletWorld();
  const times: number[] = [];
  const send = ({ now }: RunStepContext): unknown => (times.push(now()), fail());
  const code = jobOf((run) => run.step('send', send, options).catch(({ message }: Error) => message));
  const jobs = await world.boot(code);
  await world.settle(jobs.get('1').start(''));
  const minutes = () => times.map((ms) => Math.round((ms - times[0]!) / minute));
  return { world, code, job: jobs.get('1'), times, minutes };
}

test('a step is retried until its next attempt would be after the window, and retry() opens a new one', async () => {
  const { world, job, minutes } = await startFailing({ retry });
  await world.pass(10 * minute);
  expect(minutes()).toEqual([0, 1, 2, 3]);
  expect(await world.settle(job.status())).toMatchObject({ state: 'stuck', error: { message: 'down' } });
  await world.settle(job.retry());
  await world.pass(10 * minute);
  expect(minutes()).toEqual([0, 1, 2, 3, 10, 11, 12, 13]);
});

test.each<[RetryOptions, number]>([
  [{ withinMs: 8_500 }, 9],
  [{ withinMs: 8_500, max: 2 }, 3],
  [{ withinMs: Infinity }, 6],
])('with %j and a delay of a second, a step has %i attempts', async (options, count) => {
  const { world, job, times } = await startFailing({
    retry: { ...options, delayMs: () => 1_000, exhausted: 'throw' },
  });
  expect(await world.settle(job.result())).toBe('down');
  expect(times).toHaveLength(count);
});

test('a retry that a paused limit holds beyond the window does not run, whatever `when` says', async () => {
  const when = (error: unknown) => (error as Error).message === 'down';
  const { world, job, times } = await startFailing({
    retry: { ...retry, when },
    limit: { name: 'bank', atOnce: 1 },
  });
  const limit = limits(world.cluster('a')).get('bank');
  await world.pass(1_000);
  await world.settle(limit.pause());
  await world.jump(2 * day);
  await world.settle(limit.resume());
  await world.pass(minute);
  expect(times).toHaveLength(1);
  expect(await world.settle(job.status())).toMatchObject({
    state: 'stuck',
    error: { code: 'WORKFLOW_STEP_TIMEOUT', message: expect.stringContaining('retry.withinMs') },
  });
});

test('the wait for a limit before the first attempt uses none of the window, and `now` is the time after it', async () => {
  const world = new WalletWorld();
  const options = { retry, limit: { name: 'bank', atOnce: 1 } };
  const send = ({ attempt, now }: RunStepContext) =>
    attempt === 1 ? Promise.reject(new Error('down')) : now();
  const jobs = await world.boot(jobOf(async (run) => -run.now() + (await run.step('send', send, options))));
  const limit = limits(world.cluster('a')).get('bank');
  await world.settle(limit.pause());
  await world.settle(jobs.get('1').start(''));
  await world.pass(10 * minute);
  await world.settle(limit.resume());
  expect(Math.round(Number(await world.settle(jobs.get('1').result({ timeoutMs: day }))) / minute)).toBe(11);
});

test.each([
  [minute, 2],
  [2 * day, 1],
])(
  'after a crash in the first attempt and an outage of %i ms, a step has run %i times',
  async (ms, count) => {
    const { world, code, times } = await startFailing({ retry }, never);
    await world.pass(1_000);
    world.kill('a');
    await world.jump(ms);
    await world.boot(code);
    await world.pass(minute);
    expect(times).toHaveLength(count);
  },
);

test('a run of a batch keeps its window through a crash in the first attempt', async () => {
  const world = new WalletWorld();
  let attempts = 0;
  const Mail = protocol('job', { run: ask<string>() });
  const mail = workflow(Mail, (run) => run.step('send', () => ((attempts += 1), never()), { retry }));
  await world.settle((await world.node('a', mail)).startAll(['x']));
  await world.until(() => attempts === 1);
  world.kill('a');
  await world.jump(2 * day);
  const mails = await world.node('a', mail);
  await world.pass(2 * minute);
  expect([attempts, await world.settle(mails.count({ where: { state: 'stuck' } }))]).toEqual([1, 1]);
});

test('an undo has a window of its own, and does not run after it', async () => {
  const world = new WalletWorld();
  const times: number[] = [];
  const undo: StepOptions<unknown>['undo'] = (_, { now }) => {
    times.push(now());
    throw new Error('down');
  };
  const jobs = await world.boot(
    jobOf((run) => run.step('pay', () => 1, { retry, undo }).then(() => run.sleep('wait', day))),
  );
  await world.settle(jobs.get('1').start(''));
  await world.pass(10 * minute);
  await world.settle(jobs.get('1').cancel('no'));
  await world.pass(1.5 * minute);
  await world.jump(day);
  expect(times).toHaveLength(2);
  expect(await world.settle(jobs.get('1').status())).toMatchObject({
    state: 'stuck',
    error: { code: 'WORKFLOW_STEP_TIMEOUT' },
  });
});

test.each([true, false])('a call to an entity ends with its window (awaited: %s)', async (isAwaited) => {
  const world = new WalletWorld();
  world.faults.isBroken = true;
  const options = { retry: { withinMs: 20_000, maxMs: 1_000, exhausted: 'throw' } } as const;
  const jobs = await world.boot(
    jobOf(async (run) => {
      const paid = run
        .entities(Wallet)
        .get('ann')
        .ask.pay(1, options)
        .catch(() => {});
      await (isAwaited ? paid : run.sleep('race', 3_000));
    }),
  );
  await world.settle(jobs.get('1').start(''));
  const hasFailed = async () => {
    const { state, failedCalls } = await world.settle(jobs.get('1').status());
    return isAwaited ? state === 'done' : failedCalls !== undefined;
  };
  await world.pass(15_000);
  expect(await hasFailed()).toBe(false);
  await world.pass(10_000);
  expect(await hasFailed()).toBe(true);
});

test('the history lists the last 20 failed attempts, redacted, also after a crash', async () => {
  const { world, code, times } = await startFailing({
    retry: { max: 24, maxMs: 1_000 },
    redactError: () => new Error('x'.repeat(500)),
  });
  await world.pass(minute);
  world.kill('a');
  const jobs = await world.boot(code);
  const { failedAttempts } = await world.settle(jobs.get('1').history());
  const error = { name: 'Error', message: 'x'.repeat(200) };
  expect(failedAttempts).toEqual(
    times
      .slice(5)
      .map((atMs, at) => ({ kind: 'step', name: 'send', attempt: 6 + at, atMs, tookMs: 0, error })),
  );
  expect(failedAttempts).toHaveLength(20);
});

test('each attempt reads the current value of a view, and the run stores none', async () => {
  const Vault = protocol('vault', { set: ask<string>(), secret: view<void, string>() });
  const vault = durable(Vault, {
    state: () => ({ secret: 'old-secret' }),
    views: { secret: ({ state }) => state.secret },
    on: { set: ({ state }, secret) => void (state.secret = secret) },
  });
  const world = new WalletWorld();
  const seen: string[] = [];
  const send = async ({ entities }: RunStepContext): Promise<void> => {
    if (seen.push(await entities(Vault).get('v').read.secret()) === 1) throw new Error('down');
  };
  const jobs = await world.boot(jobOf((run) => run.step('send', send, { retry })));
  const vaults = world.cluster('a').entities(vault, { store: world.store('a'), shards: 4 });
  await world.settle(jobs.get('1').start(''));
  await world.until(() => seen.length === 1);
  await world.settle(vaults.get('v').ask.set('new-secret'));
  await world.settle(jobs.get('1').result({ timeoutMs: day }));
  expect(seen).toEqual(['old-secret', 'new-secret']);
  expect(await world.stored('1')).not.toContain('-secret');
});
