import { ActorError, ask, protocol } from '@actor/core';
import { describe, expect, test, vi } from 'vitest';
import { FinalError, fits, limits, type Run, type StepOptions, workflow } from '../src/index.ts';
import { day, Job, never, World } from './world.ts';

type JobRun = Run<typeof Job.messages>;
type Step = (name: string, options?: StepOptions<unknown>) => Promise<unknown>;

const declined = () => new FinalError('The card was declined.', { code: 'declined' });

/** Starts a run. A step throws the error that `errors` has for its name, and has two attempts. */
async function startRun(
  errors: Record<string, unknown>,
  body: (step: Step, run: JobRun) => Promise<unknown>,
) {
  const [world, log, keys] = [new World(), [] as string[], [] as string[]];
  const act = (name: string, key: string) => {
    keys.push(key);
    if (name in errors) throw errors[name];
    log.push(name);
  };
  const code = workflow(Job, (run) =>
    body(
      (name, options) =>
        run.step(name, ({ key }) => act(name, key), {
          undo: (_, { undoKey }) => act(`undo ${name}`, undoKey),
          ...options,
          retry: { max: 1, minMs: 10, ...options?.retry },
        }),
      run,
    ),
  );
  let one = (await world.node('a', code)).get('1');
  const outcome = () => world.settle(one.result()).catch((error: unknown) => error);
  await world.settle(one.start(''));
  return {
    log,
    keys,
    outcome,
    status: () => world.settle(one.status()),
    history: () => world.settle(one.history()),
    /** Restarts the node first, so that everything comes from the store. */
    async call(name: 'retry' | 'cancel') {
      one = (await world.deploy(code)).get('1');
      await world.settle(one[name]());
      return outcome();
    },
  };
}

describe('a step that keeps failing', () => {
  const shipping = async (step: Step) => {
    await step('hold');
    let hasShipped = false;
    try {
      await step('ship');
      hasShipped = true;
    } catch (error) {
      await step('alert');
      throw error;
    } finally {
      await step(hasShipped ? 'capture' : 'release');
    }
    return 'shipped';
  };

  test('makes the run stuck at that step before any catch or finally runs, and retry() resumes there', async () => {
    const errors: Record<string, unknown> = { ship: new Error('down') };
    const run = await startRun(errors, shipping);
    expect(await run.outcome()).toMatchObject({ code: 'WORKFLOW_STUCK' });
    expect(await run.status()).toMatchObject({ state: 'stuck', step: 'ship', error: { message: 'down' } });
    expect(await run.call('retry')).toMatchObject({ code: 'WORKFLOW_STUCK' });
    expect(run.log).toEqual(['hold']);
    delete errors['ship'];
    expect([await run.call('retry'), run.log]).toEqual(['shipped', ['hold', 'ship', 'capture']]);
    expect(run.keys.filter((key) => key === run.keys[1])).toHaveLength(5);
    const { entries, replayOrder, strict } = await run.history();
    expect([entries.map(({ is }) => is), replayOrder, strict]).toEqual([
      ['done', 'done', 'done'],
      undefined,
      true,
    ]);
  });

  test('is undone when the stuck run is cancelled, because it may have taken effect', async () => {
    const run = await startRun({ ship: new Error('down') }, shipping);
    await run.outcome();
    expect(await run.call('cancel')).not.toHaveProperty('cause');
    expect(run.log).toEqual(['hold', 'undo ship', 'undo hold']);
  });

  test('reports its error if the node restarts while a parallel step still runs', async () => {
    const world = new World();
    const down = Object.assign(new TypeError('down'), { code: 'ECONNRESET' });
    const code = workflow(Job, (run) =>
      Promise.all([
        run.step('ship', () => Promise.reject(down), { retry: { max: 0 } }),
        run.step('pack', never),
      ]),
    );
    await world.settle((await world.node('a', code)).get('1').start(''));
    await world.pass(100);
    const one = (await world.deploy(code)).get('1');
    await world.pass(1_000);
    expect(await world.settle(one.status())).toMatchObject({
      state: 'stuck',
      step: 'ship',
      error: { name: 'TypeError', message: 'down', code: 'ECONNRESET' },
    });
  });

  test('is not skipped by a loop that collects errors', async () => {
    const errors: Record<string, unknown> = { tax: new Error('down') };
    const run = await startRun(errors, async (step) => {
      for (const name of ['net', 'tax', 'invoice']) await step(name).catch(() => {});
    });
    await run.outcome();
    delete errors['tax'];
    expect([await run.call('retry'), run.log]).toEqual([undefined, ['net', 'tax', 'invoice']]);
  });

  test('gets new attempts together with the stuck steps of other branches', async () => {
    const errors: Record<string, unknown> = { a: new Error('down'), c: new Error('down') };
    const once = { retry: { max: 0 } };
    const run = await startRun(errors, (step) =>
      Promise.allSettled(['a', 'b', 'c'].map((name) => step(name, once))),
    );
    await run.outcome();
    for (const name of ['a', 'c']) delete errors[name];
    await run.call('retry');
    expect([(await run.status()).state, run.log]).toEqual(['done', ['b', 'a', 'c']]);
  });

  test('gives the parallel steps that were still retrying a full set of attempts too', async () => {
    const errors: Record<string, unknown> = { a: new Error('down'), b: new Error('down') };
    const run = await startRun(errors, (step) =>
      Promise.all([step('a', { retry: { max: 2, minMs: 100 } }), step('b', { retry: { max: 1 } })]),
    );
    await run.outcome();
    const before = run.keys.length;
    delete errors['b'];
    await run.call('retry');
    expect(run.keys.slice(before).filter((key) => key.endsWith('-a'))).toHaveLength(3);
  });

  test('does not hold a run whose function has returned without it', async () => {
    const run = await startRun({ a: new Error('down') }, (step) =>
      Promise.any([step('a', { retry: { max: 0 } }), step('b').then(() => 'b')]),
    );
    expect(await run.outcome()).toBe('b');
  });

  test("fails for good with exhausted: 'throw', and retry() doesn't take that back", async () => {
    const errors: Record<string, unknown> = { card: new Error('down'), ship: new Error('down') };
    const run = await startRun(errors, async (step) => {
      await step('card', { retry: { exhausted: 'throw' } }).catch(() => step('wallet'));
      await step('ship');
    });
    await run.outcome();
    for (const name of ['card', 'ship']) delete errors[name];
    expect([await run.call('retry'), run.log]).toEqual([undefined, ['wallet', 'ship']]);
  });

  test('makes the run stuck if retry.when throws', async () => {
    const when = () => JSON.parse('') as boolean;
    const run = await startRun({ pay: new Error('down') }, (step) => step('pay', { retry: { when } }));
    expect(await run.outcome()).toMatchObject({ code: 'WORKFLOW_STUCK', cause: { message: 'down' } });
  });
});

describe('a final failure', () => {
  const refusal = new ActorError('ACTOR_REFUSED', 'no', { refusal: { protocol: 'bank', name: 'broke' } });

  test.each([
    ['a FinalError', declined(), true, { name: 'FinalError', code: 'declined' }],
    ['a refusal', refusal, true, { code: 'ACTOR_REFUSED', refusal: { name: 'broke' } }],
    ['an error that retry.when rejects', Object.assign(new Error('no'), { code: 402 }), false, { code: 402 }],
  ])('such as %s is not retried, cancels the run and reaches the caller', async (_, error, when, cause) => {
    const run = await startRun({ pay: error }, async (step) => {
      await step('reserve');
      await step('pay', { retry: { when: () => when }, undo: undefined });
    });
    expect(await run.outcome()).toMatchObject({ code: 'WORKFLOW_CANCELLED', cause });
    expect([run.log, run.keys.length]).toEqual([['reserve', 'undo reserve'], 3]);
    expect(await run.call('retry')).toMatchObject({ code: 'WORKFLOW_CANCELLED', cause });
    expect(await run.status()).toMatchObject({
      step: 'pay',
      cancelled: error.message,
      error: { message: error.message },
    });
  });

  test('is a FinalError with its fields when the function catches it', async () => {
    class Declined extends FinalError {
      override name = 'Declined';
      readonly bank = 'first';
    }
    const run = await startRun({ pay: new Declined('no') }, (step) =>
      step('pay').catch((error: Declined) => [error instanceof FinalError, error.name, error.bank]),
    );
    expect(await run.outcome()).toEqual([true, 'Declined', 'first']);
  });

  test('cancels the run if the function throws it itself', async () => {
    const run = await startRun({}, (step) => step('reserve').then(() => Promise.reject(declined())));
    expect(await run.outcome()).toHaveProperty('cause', expect.any(FinalError));
    expect(run.log).toEqual(['reserve', 'undo reserve']);
  });

  test('makes the run stuck if the function throws another error in its place, and is not repeated', async () => {
    const errors: Record<string, unknown> = { pay: declined() };
    const run = await startRun(errors, (step) =>
      step('pay').catch((cause: unknown) => Promise.reject(new Error('a bug', { cause }))),
    );
    await run.outcome();
    delete errors['pay'];
    expect(await run.call('retry')).toMatchObject({ code: 'WORKFLOW_STUCK', cause: { message: 'a bug' } });
    expect(run.keys).toHaveLength(1);
  });

  test('cancels the run although a parallel step is stuck', async () => {
    const run = await startRun({ book: new Error('down'), pay: declined() }, (step) =>
      Promise.all([step('book', { retry: { max: 0 } }), step('pay')]),
    );
    expect(await run.outcome()).toMatchObject({ code: 'WORKFLOW_CANCELLED' });
    expect(run.log.toSorted()).toEqual(['undo book', 'undo pay']);
  });

  test.each([new Error('down'), declined()])(
    'is still reported after an undo that was stuck on %s',
    async (error) => {
      const errors: Record<string, unknown> = { pay: declined(), 'undo reserve': error };
      const run = await startRun(errors, (step) =>
        step('reserve').then(() => step('pay', { undo: undefined })),
      );
      expect(await run.outcome()).toMatchObject({
        code: 'WORKFLOW_STUCK',
        cause: { message: error.message },
      });
      delete errors['undo reserve'];
      expect(await run.call('retry')).toMatchObject({
        code: 'WORKFLOW_CANCELLED',
        cause: { code: 'declined' },
      });
      expect(run.log).toEqual(['reserve', 'undo reserve']);
    },
  );

  test('of a child reaches the caller of its parent even if both are deleted at once, but never a watch', async () => {
    const Payment = protocol('payment', { run: ask<void, void>() });
    const payment = workflow(Payment, (run) => run.step('pay', () => Promise.reject(declined())));
    const order = workflow(Job, (run) => run.child('payment', Payment, undefined));
    const world = new World();
    const orders = await world.start('a', () => {
      world.host('a', payment, { keepMs: 0 });
      return world.host('a', order, { keepMs: 0 });
    });
    const failure = { code: 'WORKFLOW_CANCELLED', cause: { code: 'declined' } };
    await expect(world.settle(orders.get('1').run(''))).rejects.toMatchObject(failure);
    await world.pass(20_000);
    expect((await world.settle(orders.get('1').status())).state).toBe('new');
    await expect(world.settle(orders.get('1').result())).rejects.toMatchObject(failure);
    expect(await world.settle(orders.get('1').watch().get())).toEqual({ state: 'cancelled', steps: [] });
  });
});

test('a run captures no call stack', async () => {
  const errors: Record<string, unknown> = { ship: new Error('down') };
  const world = new World();
  const body = async (run: JobRun) => {
    await run.step('ship', () => errors['ship'] && Promise.reject(errors['ship']), { retry: { max: 0 } });
    const [{ payload }] = await Promise.all([run.until('note'), run.sleep('a while', 10)]);
    return run.step('save', () => `${payload} ${run.version}`);
  };
  const traced = (run: JobRun) => {
    const done = body(run);
    done.then(undefined, () => {});
    return done;
  };
  const one = (await world.node('a', workflow(Job, traced))).get('1');
  const capture = vi.spyOn(Error, 'captureStackTrace');
  await world.settle(one.run('')).catch(() => {});
  delete errors['ship'];
  await world.settle(one.retry());
  await world.settle(one.tell.note('hello'));
  await world.pass(100);
  const captures = capture.mock.calls.length;
  capture.mockRestore();
  expect(captures).toBe(0);
  expect(await world.settle(one.status())).toEqual({
    state: 'done',
    result: 'hello 1',
    sinceMs: expect.any(Number),
  });
});

describe('the jobs of startAll', () => {
  test.each([0, 1_000])('follow the same rules if they start after %i ms', async (afterMs) => {
    const [world, log] = [new World(), [] as string[]];
    const errors: Record<string, Error> = { down: new Error('down'), declined: declined() };
    const send = (input: string) => (input in errors ? Promise.reject(errors[input]) : undefined);
    const body = (run: JobRun, input: string) =>
      run.step('send', () => send(input), { retry: { max: 0 } }).finally(() => log.push(input));
    const jobs = await world.node('a', workflow(Job, body));
    const ids = await world.settle(jobs.startAll(['fine', 'down', 'declined'], { afterMs }));
    await world.pass(2_000);
    expect(await world.settle(Promise.all(ids.map((id) => jobs.get(id).status())))).toMatchObject([
      { state: 'done' },
      { state: 'stuck', step: 'send', error: { message: 'down' } },
      { state: 'cancelled', step: 'send', error: { code: 'declined' } },
    ]);
    expect(log).not.toContain('down');
  });

  test('are not repeated by older code after a crash if they have read a newer run.version', async () => {
    const [world, banks] = [new World(), [] as string[]];
    const code = (version: number) =>
      workflow(
        Job,
        (run) => {
          const bank = version > 1 && run.version > 1 ? 'new' : 'old';
          return run.step('charge', () => (banks.push(bank) === 1 ? never() : bank));
        },
        { version },
      );
    const [id = ''] = await world.settle((await world.node('a', code(2))).startAll(['']));
    await world.pass(100);
    const rolledBack = (await world.deploy(code(1))).get(id);
    await expect(world.settle(rolledBack.result())).rejects.toMatchObject({
      cause: { code: 'WORKFLOW_CHANGED' },
    });
    await world.deploy(code(2));
    await world.until(() => banks.length > 1);
    expect(banks).toEqual(['new', 'new']);
  });
});

describe('after a rollback', () => {
  /** Version 2 reads `run.version` after the first note. */
  async function startAndRollBack(notes: number) {
    const [world, log] = [new World(), [] as string[]];
    const code = (version: number) =>
      workflow(
        Job,
        async (run) => {
          await run.step('reserve', () => void log.push('reserve'));
          await run.until('note');
          const bank = version > 1 && run.version > 1 ? 'new' : 'old';
          await run.step('charge', () => void log.push(`charge ${bank}`), {
            undo: () => log.push(`refund ${bank}`),
          });
          if (bank === 'new') await run.step('score', never, { limit: { name: 'scoring', atOnce: 1 } });
          await run.sleep('cool-off', day);
        },
        { version },
      );
    const first = (await world.node('a', code(2))).get('1');
    await world.settle(limits(world.cluster('a')).get('scoring').pause());
    await world.settle(first.start(''));
    if (notes > 0) await world.settle(first.tell.note(''));
    await world.pass(1_000);
    const one = (await world.deploy(code(1))).get('1');
    await world.settle(one.tell.note(''));
    await world.pass(1_000);
    return { world, log, code, one };
  }

  test('older code continues a run that has read no newer run.version, and newer code follows it', async () => {
    const { world, log, code } = await startAndRollBack(0);
    const one = (await world.deploy(code(2))).get('1');
    await world.settle(one.cancel());
    await world.pass(100);
    expect(log).toEqual(['reserve', 'charge old', 'refund old']);
  });

  test('older code neither continues nor undoes a run that has, and newer code resumes it unasked', async () => {
    const { world, log, code, one } = await startAndRollBack(1);
    const stuck = { state: 'stuck', error: { code: 'WORKFLOW_CHANGED' } };
    expect(await world.settle(one.status())).toMatchObject(stuck);
    const history = await world.settle(one.history());
    expect([(await fits(code(1), history)).ok, (await fits(code(2), history)).ok]).toEqual([false, true]);
    await world.settle(one.cancel());
    await world.pass(1_000);
    expect(await world.settle(one.status())).toMatchObject(stuck);
    await world.deploy(code(2));
    await world.until(() => log.length > 2);
    expect(log).toEqual(['reserve', 'charge new', 'refund new']);
  });
});
