import { expect, test } from 'vitest';
import type { RunStepContext, StepOptions } from '../src/index.ts';
import { jobOf, repeats, Wallet, WalletWorld } from './wallet-world.ts';

const ann = ({ entities }: RunStepContext) => entities(Wallet).get('ann').ask;
const codeOf = (call: Promise<unknown>): Promise<unknown> => call.catch(({ code }: { code: string }) => code);
const oneStep = (body: (context: RunStepContext) => unknown, options?: StepOptions<unknown>) =>
  jobOf((run) => run.step('write', body, options));

test('each execution of a step makes its calls again, unless they have a key', async () => {
  const world = new WalletWorld();
  const jobs = await world.boot(
    oneStep(async (step) => {
      await ann(step).pay(1, { key: step.key });
      await ann(step).pay(2, { repeats });
      if (step.attempt === 1) throw new Error('again');
      return [await ann(step).log(undefined, { repeats }), await codeOf(ann(step).pay(1_000, { repeats }))];
    }),
  );
  expect(await world.settle(jobs.get('1').run(''))).toEqual([[-1, -2, -2], 'ACTOR_REFUSED']);
});

test('a call that has no key and may not repeat is refused before it is sent', async () => {
  const world = new WalletWorld();
  const jobs = await world.boot(
    oneStep((step) =>
      Promise.all([
        // @ts-expect-error -- the options are required
        codeOf((async () => ann(step).pay(1))()),
        // @ts-expect-error -- a key can't be undefined
        codeOf((async () => ann(step).pay(1, { key: undefined }))()),
        // @ts-expect-error -- a call with a key never repeats
        codeOf((async () => ann(step).pay(1, { key: step.key, repeats }))()),
      ]),
    ),
  );
  expect(await world.settle(jobs.get('1').run(''))).toEqual(Array(3).fill('ACTOR_CONFIG_INVALID'));
  expect(await world.log()).toEqual([]);
});

test('a step in a batch can call entities', async () => {
  const world = new WalletWorld();
  const jobs = await world.boot(oneStep((step) => ann(step).pay(1, { repeats })));
  await world.settle(jobs.startAll(['', '']));
  await world.pass(1_000);
  expect(await world.log()).toEqual([-1, -1]);
});

// Without a host, a call is buffered for ten seconds, and then retried.
test.each(
  [1_000, 10_010].flatMap((afterMs) =>
    ['WORKFLOW_STEP_TIMEOUT', 'WORKFLOW_CANCELLED', 'WORKFLOW_ENDED'].map((code) => ({ code, afterMs })),
  ),
)('$code after $afterMs ms withdraws the open calls and rejects later ones', async ({ code, afterMs }) => {
  const world = new WalletWorld();
  const calls: Promise<unknown>[] = [];
  const body = (step: RunStepContext): Promise<void> => {
    const wallet = ann(step);
    void wallet.pay(1, { repeats });
    calls.push(
      codeOf(wallet.pay(2, { repeats })),
      codeOf(world.sleep(afterMs + 2_000).then(() => wallet.pay(3, { repeats }))),
      codeOf(world.sleep(afterMs + 2_000).then(() => ann(step).pay(4, { repeats }))),
    );
    if (code !== 'WORKFLOW_ENDED') return world.sleep(60_000);
    return world.sleep(afterMs).then(() => Promise.reject(new Error('failed')));
  };
  const timeoutMs = code === 'WORKFLOW_STEP_TIMEOUT' ? afterMs : undefined;
  const jobs = await world.node('a', oneStep(body, { timeoutMs, retry: { max: 0 } }));
  await world.settle(jobs.get('1').start(''));
  await world.pass(afterMs + 5);
  if (code === 'WORKFLOW_CANCELLED') await world.settle(jobs.get('1').cancel('stop'));
  world.hostWallet();
  expect(await world.settle(Promise.all(calls))).toEqual([code, code, code]);
  expect(await world.log()).toEqual([]);
});

test('a step that wakes after its lease has expired sends nothing, even before its signal aborts', async () => {
  const world = new WalletWorld(1, true);
  const calls: Promise<unknown>[] = [];
  const jobs = await world.boot(
    oneStep(async (step) => {
      if (calls.length > 0) return;
      const woken = world.sleepAt('a', 1);
      world.pause('a', 30_000);
      await woken;
      calls.push(Promise.resolve(step.signal.aborted), codeOf(ann(step).pay(1, { repeats })));
      await Promise.all(calls);
    }),
  );
  await world.settle(jobs.get('1').run(''));
  expect(await Promise.all(calls)).toEqual([false, 'WORKFLOW_ENDED']);
  expect(await world.log()).toEqual([]);
});

test('a call that finds the lease expired does not use up an attempt of its step', async () => {
  const world = new WalletWorld(1, true);
  const attempts: number[] = [];
  const jobs = await world.boot(
    oneStep(
      async (step) => {
        if (attempts.push(step.attempt) === 1) {
          const woken = world.sleepAt('a', 1);
          world.pause('a', 30_000);
          await woken;
        }
        await ann(step).pay(1, { key: step.key });
      },
      { retry: { max: 0 } },
    ),
  );
  await world.settle(jobs.get('1').start(''));
  await world.pass(90_000);
  expect(await world.settle(jobs.get('1').status())).toMatchObject({ state: 'done' });
  expect(attempts).toEqual([1, 1]);
  expect(await world.log()).toEqual([-1]);
});
