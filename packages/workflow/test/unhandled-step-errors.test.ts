// Tests the errors that the code of a step or an undo leaves unhandled. Vitest fails if one reaches the process.

import { EventEmitter } from 'node:events';
import { silentLogger } from '@actor/core';
import { describe, expect, onTestFinished, test } from 'vitest';
import { type RunStepContext, type RunUndoContext, workflow } from '../src/index.ts';
import { jobOf, repeats, Wallet, WalletWorld } from './wallet-world.ts';
import { Job, never } from './world.ts';

type Context = RunStepContext | RunUndoContext;

const pay = (context: Context, cents: number): Promise<number> =>
  'undoKey' in context
    ? context.entities(Wallet).get('ann').ask.pay(cents)
    : context.entities(Wallet).get('ann').ask.pay(cents, { repeats });
const fail = (message = 'down'): never => {
  throw new Error(message);
};

/** Replaces Vitest's listeners with one of the application, and returns the messages that it receives. */
function listenTo(event: 'uncaughtException' | 'unhandledRejection'): string[] {
  const [events, messages]: [EventEmitter, string[]] = [process, []];
  for (const name of ['uncaughtException', 'unhandledRejection']) {
    const listeners = events.listeners(name) as (() => void)[];
    events.removeAllListeners(name);
    onTestFinished(() => {
      events.removeAllListeners(name);
      for (const listener of listeners) events.on(name, listener);
    });
  }
  events.on(event, ({ message }: Error) => messages.push(message));
  return messages;
}

function createWorld() {
  const [world, logged] = [new WalletWorld(), [] as string[]];
  const warn = (fields: unknown, message = ''): void => {
    if (message.startsWith('unhandled')) logged.push((fields as { err: Error }).err.message);
  };
  world.logger = { ...silentLogger, warn, child: () => world.logger };
  return { world, logged };
}

describe.each<[string, (context: Context, world: WalletWorld) => unknown]>([
  ['a rejection just before a synchronous return', () => void Promise.reject(new Error('down'))],
  ['a rejection without a reason', () => void Promise.reject()],
  ['a rejection while the code waits', (_, { sleep }) => (void sleep(1).then(() => fail()), sleep(100))],
  ['an error that replaces a refusal', (context) => void pay(context, 500).catch(() => fail())],
  ['Promise.any of refusals', (context) => void Promise.any([pay(context, 500), pay(context, 501)])],
  [
    'a rejection after an await',
    async (_, { sleep }) => (await sleep(1), void Promise.reject(new Error('down'))),
  ],
])('%s', (_, leave) => {
  test.each(['its own entity', 'a batch'])('fails the attempt of a step in %s', async (where) => {
    const { world, logged } = createWorld();
    const jobs = await world.boot(
      jobOf((run) => run.step('work', (step) => (step.attempt === 1 ? leave(step, world) : 'retried'))),
    );
    const started =
      where === 'a batch'
        ? jobs.startAll(['', ''])
        : jobs
            .get('1')
            .start('')
            .then(() => ['1']);
    for (const id of await world.settle(started))
      expect(await world.settle(jobs.get(id).result(), 10_000)).toBe('retried');
    expect(logged).toEqual([]);
  });

  test('fails the attempt of an undo', async () => {
    const { world } = createWorld();
    const code = jobOf(async (run) => {
      await run.step('work', () => {}, { retry: { max: 0 }, undo: (_, undo) => leave(undo, world) });
      throw run.cancel('test');
    });
    const result = (await world.boot(code)).get('1').run('');
    await expect(world.settle(result, 10_000)).rejects.toMatchObject({ code: 'WORKFLOW_STUCK' });
  });
});

async function runStep(body: (context: Context, world: WalletWorld) => unknown) {
  const { world, logged } = createWorld();
  const options = { retry: { max: 0 }, timeoutMs: 1_000 };
  const code = workflow(Job, (run) => run.step('work', (step) => body(step, world), options));
  const one = (await world.boot(code)).get('1');
  await world.settle(one.start(''));
  await world.pass(5_000);
  const { state, error } = await world.settle(one.status());
  return { state, error: error?.code ?? error?.message, logged };
}

test('a rejection that the step handles later does not count', async () => {
  const outcome = await runStep(async (_, { sleep }) => {
    const rejected = Promise.reject(new Error('down'));
    await sleep(100);
    await rejected.catch(() => {});
  });
  expect(outcome).toEqual({ state: 'done', logged: [] });
});

test('the first of several errors fails the attempt, and the others are logged', async () => {
  const outcome = await runStep(() =>
    ['a', 'b', 'c'].forEach((name) => void Promise.reject(new Error(name))),
  );
  expect(outcome).toEqual({ state: 'stuck', error: 'a', logged: ['b', 'c'] });
});

test('an error is logged if its attempt times out', async () => {
  const outcome = await runStep(() => (void Promise.reject(new Error('down')), never()));
  expect(outcome).toEqual({ state: 'stuck', error: 'WORKFLOW_STEP_TIMEOUT', logged: ['down'] });
});

test('a rejection after the end of the attempt is logged', async () => {
  const outcome = await runStep((_, { sleep }) => void sleep(100).then(() => fail()));
  expect(outcome).toEqual({ state: 'done', logged: ['down'] });
});

test.each([
  ['a throw', 'uncaughtException', fail],
  ['an error event', 'uncaughtException', () => new EventEmitter().emit('error', new Error('down'))],
  ['a rejection', 'unhandledRejection', async () => fail()],
  ['a rejection', 'uncaughtException', async () => (await Promise.resolve(), fail())],
] as const)('%s in a callback fails no attempt, and reaches the log and %s', async (_, event, callback) => {
  const heard = listenTo(event);
  const outcome = await runStep((_, { sleep }) => (process.nextTick(callback), sleep(100)));
  expect({ ...outcome, heard }).toEqual({ state: 'done', logged: ['down'], heard: ['down'] });
});

test('an error of work that starts after the end of the attempt reaches the log and the application', async () => {
  const heard = listenTo('unhandledRejection');
  const outcome = await runStep(
    (_, { sleep }) => void sleep(100).then(() => void Promise.reject(new Error('down'))),
  );
  expect({ ...outcome, heard }).toEqual({ state: 'done', logged: ['down'], heard: ['down'] });
});

test("a callback that throws the error of the step's own call ends the attempt at once", async () => {
  const rethrow = (error: unknown): never => {
    throw error;
  };
  const outcome = await runStep((step) =>
    pay(step, 500).catch((error: unknown) => (process.nextTick(rethrow, error), never())),
  );
  expect(outcome).toEqual({ state: 'cancelled', error: 'ACTOR_REFUSED', logged: [] });
});

test("a shared client's rejection fails the step that has made the request, not the one that delivers it", async () => {
  const { world } = createWorld();
  const socket = new EventEmitter();
  const code = jobOf((run, role) =>
    run.step('work', async ({ attempt }) => {
      if (attempt > 1) return attempt;
      if (role === 'request') void new Promise((_, reject) => socket.once('reply', reject));
      else await world.sleep(500).then(() => socket.emit('reply', new Error('down')));
      return world.sleep(1_000).then(() => attempt);
    }),
  );
  const jobs = await world.boot(code);
  const results = Promise.all(['request', 'deliver'].map((role) => jobs.get(role).run(role)));
  expect(await world.settle(results)).toEqual([2, 1]);
});

test('the calls that a failed attempt withdraws are not logged', async () => {
  const outcome = await runStep((step) => (void pay(step, 1), fail()));
  expect(outcome).toEqual({ state: 'stuck', error: 'down', logged: [] });
});

test('the refusal of a call that the step makes from a foreign async context fails that step', async () => {
  const { world } = createWorld();
  const emitter = new EventEmitter();
  const code = jobOf((run) =>
    run.step('work', (step) => {
      emitter.once('event', () => void pay(step, 500));
      return world.sleep(2_000);
    }),
  );
  const one = (await world.boot(code)).get('1');
  await world.settle(one.start(''));
  await world.pass(500);
  emitter.emit('event');
  await expect(world.settle(one.result())).rejects.toMatchObject({ cause: { code: 'ACTOR_REFUSED' } });
});

test('an error fails only the step that has left it', async () => {
  const { world } = createWorld();
  const code = jobOf((run, input) =>
    run.step('work', async ({ attempt }) => {
      if (input === 'fail' && attempt === 1) void world.sleep(50).then(() => fail());
      return world.sleep(100).then(() => attempt);
    }),
  );
  const jobs = await world.boot(code);
  const results = Promise.all(['fail', 'work'].map((input) => jobs.get(input).run(input)));
  expect(await world.settle(results)).toEqual([2, 1]);
});

test('an undo waits for a call that it makes a few microtasks after its return', async () => {
  const { world } = createWorld();
  let attempts = 0;
  const payLate = async (context: Context): Promise<void> => {
    for (let turn = 0; turn < 20; turn += 1) await Promise.resolve();
    await pay(context, 1);
  };
  const code = jobOf(async (run) => {
    await run.step('work', () => {}, { undo: (_, undo) => void ((attempts += 1), payLate(undo)) });
    throw run.cancel('test');
  });
  const result = (await world.boot(code)).get('1').run('');
  await expect(world.settle(result)).rejects.toMatchObject({ code: 'WORKFLOW_CANCELLED' });
  expect([attempts, await world.log()]).toEqual([1, [-1]]);
});
