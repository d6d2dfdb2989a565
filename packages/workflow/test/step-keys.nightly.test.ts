// Tests that the keyed calls of a step or an undo take effect once, although the run is retried after their keys' time.

import { defineApp } from '@actor/cluster';
import {
  type ActorRef,
  ask,
  durable,
  isActorError,
  protocol,
  refuse,
  reliable,
  type Runtime,
  tell,
} from '@actor/core';
import { pause } from '@actor/core/plugin';
import { type TestCluster, testCluster } from '@actor/testkit';
import { describe, expect, test } from 'vitest';
import { seeds } from '../../testkit/test/seeds.ts';
import { type RunStepContext, workflow, workflows } from '../src/index.ts';
import type { JobRun } from './wallet-world.ts';
import { Job, never } from './world.ts';

const dayMs = 86_400_000;
const toUrl = {
  '~standard': {
    version: 1,
    vendor: 'test',
    validate: (text: unknown) => ({ value: new URL(String(text)) }),
    types: undefined as { input: string; output: URL } | undefined,
  },
} as const;
const Wallet = protocol('wallet', {
  credit: ask<number, number, { tooLow: void }>(),
  cover: ask<number, void, { tooLow: void }>(),
  add: tell<number>(),
  creditSlowly: ask<number, number>(),
  collect: ask<number, number>(),
  statement: ask<number, string>(),
  link: ask(undefined, toUrl),
});
const wallet = durable(Wallet, {
  state: (_: Runtime) => ({ cents: 0 }),
  on: {
    credit({ state }, cents) {
      if (state.cents + cents < 0) throw refuse(Wallet, 'tooLow');
      return (state.cents += cents);
    },
    cover({ state }, cents) {
      if (state.cents < cents) throw refuse(Wallet, 'tooLow');
    },
    async collect(ctx, cents) {
      await ctx.entities(Wallet).get('bob').ask.cover(cents);
      return (ctx.state.cents += cents);
    },
    async creditSlowly(ctx, delayMs) {
      await pause(ctx.args, delayMs);
      return (ctx.state.cents += 100);
    },
    add: ({ state }, cents) => void (state.cents += cents),
    statement: ({ state }, length) => ((state.cents += 100), 'x'.repeat(length)),
    link: ({ state }) => ((state.cents += 100), 'https://example.com/7'),
  },
});

interface Services {
  readonly ada: ActorRef<typeof Wallet>;
  /** Throws until the last retry. */
  readonly mail: () => void;
}
type Code = (run: JobRun, services: Services) => Promise<unknown>;

const hostOf = (code: Code, mail: () => void) =>
  defineApp((cluster) => {
    const ada = cluster.entities(wallet, { shards: 1, args: () => cluster.system.runtime }).get('ada');
    const job = workflow(Job, (run) => code(run, { ada, mail }));
    return { ada, jobs: workflows(cluster, job, { shards: 1 }) };
  });
type Cluster = TestCluster<ReturnType<ReturnType<typeof hostOf>>>;

/** Displaces the wallet's last 1,000 keys. */
async function keepBusy({ app }: Cluster): Promise<void> {
  for (let round = 0; round < 15; round += 1)
    await Promise.all(Array.from({ length: 100 }, () => reliable(app.ada).tell.add(0)));
}

/** Retries a stuck run after 40 days, once in vain. Returns its last status and the wallet's balance. */
async function retryLate(
  code: Code,
  { meanwhile = keepBusy, isBatch = false, expectedErrors = [] as RegExp[] } = {},
) {
  let [isMailDown, outcome] = [true, {}];
  const mail = (): void => {
    if (isMailDown) throw new Error('The mail service is down.');
  };
  await testCluster(
    { host: hostOf(code, mail), standalone: true, expectedErrors: [/stuck|mail service/, ...expectedErrors] },
    async (cluster) => {
      const [id = '7'] = isBatch ? await cluster.app.jobs.startAll(['']) : [];
      const run = () => cluster.app.jobs.get(id);
      if (!isBatch) await run().start('');
      await cluster.sleep(5_000);
      await meanwhile(cluster);
      expect(await run().status()).not.toHaveProperty('oldSteps');
      await cluster.skip(40 * dayMs);
      await cluster.crash();
      for (isMailDown of [true, false]) {
        expect(await run().status()).toMatchObject({ state: 'stuck', oldSteps: ['refund'] });
        await run().retry();
        await cluster.sleep(5_000);
      }
      outcome = { ...(await run().status()), cents: await cluster.app.ada.ask.credit(0) };
    },
  );
  return outcome;
}

const retry = { max: 1, minMs: 10 };
const asks = ({ entities }: RunStepContext) => entities(Wallet).get('ada').ask;
const credit = (step: RunStepContext, cents = 100) => asks(step).credit(cents, { key: step.key });
const thenMail =
  (call: (step: RunStepContext, services: Services) => Promise<unknown>): Code =>
  (run, services) =>
    run.step('refund', (step) => call(step, services).finally(services.mail), { retry });

describe('on a busy entity, a late retry', () => {
  test.each<[string, Parameters<typeof thenMail>[0], unknown]>([
    ["the step's call", (step) => credit(step), 100],
    ["a call with the application's key", (step) => asks(step).credit(100, { key: 'order-7' }), 100],
    ['a reliable ask', ({ key }, { ada }) => reliable(ada).ask.credit(100, { key }), 100],
    ['a reliable tell', ({ key }, { ada }) => reliable(ada).tell.add(100, { key }).then(String), 'undefined'],
    [
      'a call with a reply schema',
      async (step) => (await asks(step).link(undefined, { key: step.key })).pathname,
      '/7',
    ],
  ])('gets the first reply to %s', async (_, call, result) => {
    expect(await retryLate(thenMail(call))).toMatchObject({ state: 'done', result, cents: 100 });
  });

  test('gets the reply to a call that was made in a batch', async () => {
    let calls = 0;
    const code = thenMail(async (step, { mail }) => ((calls += 1) > 1 && mail(), credit(step)));
    expect(await retryLate(code, { isBatch: true })).toMatchObject({ state: 'done', cents: 100 });
  });

  test("doesn't repeat the call of an undo", async () => {
    const outcome = await retryLate(async (run, { ada, mail }) => {
      await run.step('refund', () => {}, {
        retry,
        undo: (_, { undoKey }) => reliable(ada).ask.credit(100, { key: undoKey }).then(mail),
      });
      throw run.cancel('test');
    });
    expect(outcome).toMatchObject({ state: 'cancelled', cents: 100 });
  });

  test('gets the same refusal, although the call would succeed now', async () => {
    const code = thenMail((step) =>
      credit(step, -50).catch<unknown>(
        (error: unknown) =>
          isActorError(error) &&
          error.refusal?.name === 'tooLow' &&
          asks(step).credit(100, { key: 'voucher' }),
      ),
    );
    expect(await retryLate(code)).toMatchObject({ state: 'done', result: 100, cents: 100 });
  });

  test("repeats a call that has failed with another entity's refusal, which is no stored reply", async () => {
    const code = thenMail((step) =>
      asks(step)
        .collect(100, { key: step.key })
        .catch(() => step.entities(Wallet).get('bob').ask.credit(100, { repeats: 'accepted' })),
    );
    expect(await retryLate(code)).toMatchObject({ state: 'done', cents: 100 });
  });

  test('gets the reply to a call that was in flight when its attempt failed', async () => {
    const code: Code = (run, { ada, mail }) =>
      run.step(
        'refund',
        ({ key }) => Promise.all([reliable(ada).ask.credit(100, { key }), Promise.resolve().then(mail)]),
        { retry: { max: 0 } },
      );
    expect(await retryLate(code)).toMatchObject({ state: 'done', cents: 100 });
  });

  test.each([
    ['has timed out', 1_000, 500],
    ['has outlasted its attempt', 7_000, 30_000],
  ])('rejects a call that %s and taken effect', async (_, delayMs, timeoutMs) => {
    const code: Code = (run, { ada, mail }) =>
      run.step(
        'refund',
        ({ key }) =>
          Promise.all([
            reliable(ada).ask.creditSlowly(delayMs, { key, timeoutMs }),
            Promise.resolve().then(mail),
          ]),
        { retry: { max: 0 } },
      );
    expect(await retryLate(code, { expectedErrors: [/its key may have expired/] })).toMatchObject({
      error: { code: 'ACTOR_KEY_EXPIRED', message: expect.stringContaining('a new key') },
      cents: 100,
    });
  });

  test('gets the reply that an early repeat of a timed-out call has had', async () => {
    const code = thenMail((step) => asks(step).creditSlowly(1_000, { key: step.key, timeoutMs: 800 }));
    expect(await retryLate(code)).toMatchObject({ state: 'done', result: 100, cents: 100 });
  });

  test('makes a call that no earlier attempt has reached', async () => {
    const code = thenMail((step, { mail }) =>
      credit(step)
        .then(mail)
        .then(() => asks(step).credit(5, { key: `${step.key}-bonus` })),
    );
    expect(await retryLate(code)).toMatchObject({ state: 'done', cents: 105 });
  });

  let cents = 100;
  test.each<[string, Parameters<typeof thenMail>[0]]>([
    ['whose reply was too large to store', (step) => asks(step).statement(20_000, { key: step.key })],
    ['whose payload has changed', (step) => credit(step, cents++)],
  ])('rejects a call %s', async (_, call) => {
    expect(await retryLate(thenMail(call), { expectedErrors: [/its key may have expired/] })).toMatchObject({
      error: { code: 'ACTOR_KEY_EXPIRED' },
      cents: 100,
    });
  });
});

describe.each([
  ['quiet', async () => {}, /no longer stores the reply/, 'ACTOR_REPLY_EXPIRED'],
  ['busy', keepBusy, /its key may have expired/, 'ACTOR_KEY_EXPIRED'],
])('on a %s entity, a late retry rejects a call without a record', (_, use, error, code) => {
  const meanwhile = async (cluster: Cluster): Promise<void> => {
    await cluster.crash();
    await cluster.sleep(120_000);
    await use(cluster);
  };
  const expectedErrors = [error];
  const rejected = { error: { code }, cents: 100 };

  test('of an attempt that has crashed', async () => {
    let calls = 0;
    const step = thenMail(async (context, { mail }) =>
      (calls += 1) === 1 ? credit(context).then(never) : (mail(), credit(context)),
    );
    expect(await retryLate(step, { meanwhile, expectedErrors })).toMatchObject(rejected);
  });

  test('for which the run has no room', async () => {
    const step = thenMail(async (context) => {
      for (let at = 0; at < 500; at += 1) await asks(context).credit(0, { key: `${at}` });
      return credit(context);
    });
    expect(await retryLate(step, { meanwhile, expectedErrors })).toMatchObject(rejected);
  });
});

test.each(['step', 'undo'])(
  'a %s that crashes long after the start of its run makes its call',
  async (kind) => {
    let calls = 0;
    const code: Code = async (run, { ada }) => {
      const body = (key: string) => ((calls += 1) === 1 ? never() : reliable(ada).ask.credit(100, { key }));
      await run.step('first', () => {}, { undo: (_, { undoKey }) => body(undoKey) });
      await run.sleep('long', (kind === 'step' ? 40 : 50) * dayMs);
      await run.step('refund', ({ key }) => body(key));
    };
    await testCluster({ host: hostOf(code, () => {}), standalone: true }, async (cluster) => {
      await cluster.app.jobs.get('7').start('');
      await cluster.sleep(1_000);
      await cluster.skip(40 * dayMs);
      if (kind === 'undo') await cluster.app.jobs.get('7').cancel();
      await cluster.sleep(5_000);
      await cluster.crash();
      await cluster.sleep(120_000);
      expect([calls, await cluster.app.ada.ask.credit(0)]).toEqual([2, 100]);
    });
  },
);

test.each(seeds({ first: 1, count: 10 }))(
  'each run pays once and ends, through crashes, a deploy and retries on later days (seed %i)',
  async (seed) => {
    let isMailDown = true;
    const host = hostOf(
      thenMail((step) => credit(step)),
      () => expect(isMailDown, 'mail service').toBe(false),
    );
    await testCluster({ host, seed, expectedErrors: [/stuck|mail service/] }, async (cluster) => {
      const ids: string[] = [];
      const runs = () => ids.map((id) => cluster.app.jobs.get(id));
      for (let day = 1; day <= 3; day += 1) {
        ids.push(...[1, 2, 3, 4].map((at) => `${day}-${at}`));
        await Promise.all(runs().map((run) => run.start('').then(() => run.retry())));
        await cluster.sleep((seed * day * 7) % 30);
        await (day === 2 ? cluster.deploy(host) : cluster.crash(`node-${1 + ((seed + day) % 3)}`));
        for (const run of runs())
          await expect(run.result({ timeoutMs: 300_000 })).rejects.toMatchObject({ code: 'WORKFLOW_STUCK' });
        await cluster.skip(3 * dayMs);
      }
      isMailDown = false;
      const balances = await Promise.all(runs().map((run) => run.retry().then(() => run.result())));
      expect(new Set(balances)).toEqual(new Set(ids.map((_, at) => 100 * (at + 1))));
      expect(await cluster.app.ada.ask.credit(0)).toBe(100 * ids.length);
    });
  },
);
