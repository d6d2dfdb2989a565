// Tests what the releases that don't know the option `strict` do with a strict run: they execute nothing, and the run
// continues once an upgraded node owns it. A released node runs the same function without the option.

import { ask, protocol } from '@actor/core';
import * as currentEngine from '@actor/workflow';
import { describe, expect, test, vi } from 'vitest';
import { ids, Job } from '../../../packages/workflow/test/world.ts';
import { App, type Body, type Faults } from './workflow-app.ts';
import { type Engine, releasedEngines } from './workflow-engines.ts';

const strict = { strict: true };
const unsupported = { state: 'stuck', error: { code: 'WORKFLOW_CHANGED' } };
const declined = { code: 'WORKFLOW_CANCELLED', cause: { name: 'FinalError', code: 'declined' } };

/** `record` shows whether the `catch` and the `finally` are entered, even if their steps don't start. */
const order: Body = async ({ run, version, step, record }) => {
  // A large result makes the engine store events instead of whole states. A release drops the parts of an event that it doesn't know.
  await run.step('load', () => 'x'.repeat(3_000));
  await step('hold');
  // This step is declined at first. It would be called again if a release took that failure back.
  await step('coupon', { undo: undefined }).catch(() => {});
  try {
    await step(version > 1 && run.version > 1 ? 'pay-v2' : 'pay');
    await run.sleep('cool-off', 20_000);
    const { payload } = await run.until('note');
    await step('ship');
    return payload;
  } catch (error) {
    record('catch');
    throw error;
  } finally {
    record('finally');
    await step('unlock');
  }
};

interface State {
  /** The faults before the release gets the run. */
  readonly faults?: Faults;
  /** Brings the run into its state. The default starts it. */
  readonly prepare?: (app: App) => Promise<unknown>;
  readonly version?: number;
  readonly stored: object;
  /** The steps that are left. */
  readonly steps: readonly string[];
  /** The undos of a cancellation in this state. */
  readonly undos: readonly string[];
}

const start = (app: App) => app.settle(app.run.start(''));
const rest = ['ship', 'finally', 'unlock'];

const states: Record<string, State> = {
  'waits for its delayed start': {
    prepare: (app) => app.settle(app.run.start('', { afterMs: 5_000 })),
    stored: { state: 'sleeping' },
    steps: ['hold', 'coupon', 'pay', ...rest],
    undos: [],
  },
  'has just started a step': {
    faults: { hold: 'hangs' },
    stored: { state: 'running', step: 'hold' },
    steps: ['hold', 'coupon', 'pay', ...rest],
    undos: ['undo hold'],
  },
  sleeps: { stored: { state: 'sleeping', step: 'cool-off' }, steps: rest, undos: ['undo pay', 'undo hold'] },
  'is stuck at a step': {
    faults: { pay: 'fails' },
    stored: { state: 'stuck', step: 'pay' },
    steps: ['pay', ...rest],
    undos: ['undo pay', 'undo hold'],
  },
  'has read run.version': {
    version: 2,
    stored: { state: 'sleeping', step: 'cool-off' },
    steps: rest,
    undos: ['undo pay-v2', 'undo hold'],
  },
};

/** Hands the runs to a node of the release, and returns a function that hands them back. */
type Handover = (app: App, release: Engine, version?: number) => Promise<() => Promise<void>>;

const handovers: Record<string, Handover> = {
  async 'a rollback'(app, release, version) {
    await app.deploy(release);
    return () => app.deploy(currentEngine, { ...strict, version });
  },
  /** A current node stays in the cluster and makes the calls. The owners come and go without a crash. */
  async 'a mixed cluster'(app, release, version) {
    const { world } = app;
    await world.start('old', () => app.host('old', release));
    app.runs = await world.start('caller', (cluster) => currentEngine.workflows(cluster, Job));
    await world.stop('a');
    return async () => {
      await world.start('a', () => app.host('a', currentEngine, { ...strict, version }));
      await world.stop('old');
    };
  },
};

async function startStrictRun({
  faults = {},
  prepare = start,
  version,
  stored,
}: Omit<State, 'steps' | 'undos'>) {
  const app = new App(order);
  app.faults = { coupon: 'is declined', ...faults };
  await app.deploy(currentEngine, { ...strict, version });
  await prepare(app);
  expect(await app.status()).toMatchObject(stored);
  app.reset();
  return app;
}

/** Waits for the call, and checks that the owner gives up on the run without executing any of it. */
async function expectNoEffect(app: App, call: Promise<unknown>): Promise<void> {
  await app.world.settle(call);
  expect(await app.outcome()).toMatchObject({ code: 'WORKFLOW_STUCK' });
  expect([await app.status(), app.calls]).toMatchObject([unsupported, []]);
}

describe.each(['7561df54', 'da64e3d6'] as const)('release %s', (releaseName) => {
  const release = releasedEngines[releaseName];

  test('the release ignores the option with a warning, and its runs are not strict after the upgrade', async () => {
    using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
    const app = new App(order);
    await app.deploy(release, strict);
    expect(String(warn.mock.calls[0]?.[0])).toContain('strict');
    await start(app);
    await app.deploy(currentEngine, strict);
    await app.settle(app.run.tell.note('hello'));
    expect([await app.outcome(), await app.isStrict()]).toEqual(['hello', false]);
  });

  describe.each(Object.entries(handovers))('in %s', (_, handOver) => {
    describe.each(Object.entries(states))('a strict run that %s', (_, state) => {
      test('runs nothing on the release, even after retry(), and then continues by itself with its message', async () => {
        const app = await startStrictRun(state);
        const handBack = await handOver(app, release, state.version);
        await app.settle(app.run.tell.note('hello'));
        expect(await app.outcome()).toMatchObject({ code: 'WORKFLOW_STUCK' });
        await expectNoEffect(app, app.run.retry());

        await handBack();
        await app.waitForCalls(state.steps.length);
        expect([await app.outcome(), app.calls]).toEqual(['hello', state.steps]);
        expect([await app.isStrict(), app.repeatedEffects]).toEqual([true, []]);
      });

      test('accepts cancel() on the release, and is undone only after the upgrade', async () => {
        const app = await startStrictRun(state);
        const handBack = await handOver(app, release, state.version);
        await app.world.pass(5_000);
        await expectNoEffect(app, app.run.cancel('unwanted'));

        await handBack();
        await app.waitForCalls(state.undos.length);
        // A run without undos may not have woken yet.
        await app.settle(app.run.status());
        expect([await app.outcome(), app.calls]).toMatchObject([{ code: 'WORKFLOW_CANCELLED' }, state.undos]);
        expect(await app.status()).toMatchObject({ state: 'cancelled', cancelled: 'unwanted' });
      });
    });

    test.each([
      ['hangs', 'running'],
      ['fails', 'stuck'],
    ] as const)(
      'a strict run whose undo %s after a final failure is undone only after the upgrade, and reports that failure',
      async (fault, state) => {
        const faults = { pay: 'is declined', 'undo pay': fault } as const;
        const app = await startStrictRun({ faults, stored: { state, step: 'pay' } });
        const handBack = await handOver(app, release);
        await expectNoEffect(app, app.run.retry());
        await expectNoEffect(app, app.run.cancel('again'));

        await handBack();
        const undos = () => app.calls.filter((name) => name !== 'catch' && name !== 'finally');
        await app.world.until(() => undos().length === 2);
        expect([await app.outcome(), undos()]).toMatchObject([declined, ['undo pay', 'undo hold']]);
        expect(app.repeatedEffects).toEqual([]);
      },
    );
  });

  test('a stuck strict run that the release only loads stays stuck at its step, and still hides the failure from its function', async () => {
    const app = await startStrictRun({ faults: { pay: 'fails' }, stored: { state: 'stuck' } });
    const stuck = { state: 'stuck', step: 'pay', error: { message: 'The provider is down.' } };
    await app.deploy(release);
    await app.settle(app.run.tell.note('hello'));
    expect(await app.status()).toMatchObject(stuck);
    await app.deploy(currentEngine, strict);
    expect([await app.settle(app.run.status()), app.calls]).toMatchObject([stuck, []]);
    app.faults = { pay: 'fails' };
    await app.settle(app.run.retry());
    expect([await app.status(), app.calls]).toMatchObject([stuck, ['pay']]);
  });

  test('a strict run still needs the version that it has read after the release has rewritten its state', async () => {
    const app = await startStrictRun({ version: 2, stored: { state: 'sleeping' } });
    await app.deploy(release);
    await expectNoEffect(app, app.run.cancel());
    await expectNoEffect(app, app.run.retry());
    await app.deploy(currentEngine, strict);
    await expectNoEffect(app, app.run.retry());
    expect(await app.world.settle(app.run.history())).toMatchObject({ versionRead: 2 });
    await app.deploy(currentEngine, { ...strict, version: 2 });
    await app.waitForCalls(2);
    expect(app.calls).toEqual(['undo pay-v2', 'undo hold']);
  });

  test("retry() on the release doesn't take back a final failure that made the function throw", async () => {
    const app = new App(({ step, version }) =>
      step('pay').catch((cause: unknown) => {
        if (version === 1) throw new Error('A bug.', { cause });
        return 'declined';
      }),
    );
    app.faults = { pay: 'is declined' };
    await app.deploy(currentEngine, strict);
    await start(app);
    app.reset();
    await app.deploy(release);
    await expectNoEffect(app, app.run.retry());
    await expectNoEffect(app, app.run.retry());
    await app.deploy(currentEngine, { ...strict, version: 2 });
    await app.settle(app.run.status());
    expect([await app.outcome(), app.calls]).toEqual(['declined', []]);
  });

  test('the second round of a strict run runs nothing on the release either', async () => {
    const app = new App(({ run, input, step }) => (input === '' ? run.again('second') : step('pay')));
    app.faults = { pay: 'hangs' };
    await app.deploy(currentEngine, strict);
    await start(app);
    app.reset();
    await app.deploy(release);
    await expectNoEffect(app, app.run.retry());
    await app.deploy(currentEngine);
    await app.waitForCalls(1);
    expect([await app.outcome(), await app.isStrict(), app.repeatedEffects]).toEqual(['pay', true, []]);
  });

  test('a strict run that has ended keeps its outcome on the release', async () => {
    const app = await startStrictRun({ faults: { pay: 'is declined' }, stored: { state: 'cancelled' } });
    await app.deploy(release);
    await app.settle(app.run.retry());
    const message = expect.stringContaining('The card was declined.');
    expect([await app.outcome(), app.calls]).toMatchObject([{ code: 'WORKFLOW_CANCELLED', message }, []]);
  });

  test('while both kinds of node execute runs, a run is strict only if a current node started it', async () => {
    const app = new App(({ step }) => step('pay').catch(() => 'caught'));
    app.faults = { pay: 'fails' };
    await app.deploy(currentEngine, strict);
    const { runs, world } = app;
    await world.start('old', () => app.host('old', release));

    await app.settle(Promise.all(ids(12, 'order-').map((id) => runs.get(id).start(''))));
    const outcomes = new Set<string>();
    for (const id of ids(12, 'order-')) {
      const [{ state }, history] = await world.settle(
        Promise.all([runs.get(id).status(), runs.get(id).history()]),
      );
      outcomes.add(`${history.strict ? 'strict' : 'not strict'} and ${state}`);
    }
    expect(outcomes).toEqual(new Set(['strict and stuck', 'not strict and done']));
  });

  describe('a strict startAll job', () => {
    test('stays strict through a rollback if it has left its batch, and otherwise continues as a run that is not strict', async () => {
      const app = new App(({ input, step }) => step(input));
      app.faults = { bob: 'hangs', cy: 'fails' };
      await app.deploy(currentEngine, strict);
      const [done = '', running = '', stuck = ''] = await app.settle(app.runs.startAll(['ann', 'bob', 'cy']));
      app.reset();
      await app.deploy(release);
      await app.waitForCalls(1);
      const results = Promise.all([done, running].map((id) => app.runs.get(id).result()));
      expect([await app.settle(results), app.calls]).toEqual([['ann', 'bob'], ['bob']]);
      app.reset();
      app.id = stuck;
      await expectNoEffect(app, app.run.retry());

      await app.deploy(currentEngine, strict);
      await app.waitForCalls(1);
      expect([await app.outcome(), await app.isStrict(), app.calls]).toEqual(['cy', true, ['cy']]);
      app.id = running;
      expect([await app.isStrict(), app.repeatedEffects]).toEqual([false, []]);
    });

    test('that a current batch moves to a node of the release waits there for the upgrade', async () => {
      const app = new App(({ step }) => step('pay').then(() => step('ship')));
      await app.deploy(currentEngine, strict);
      const { runs, world } = app;
      await world.start('old', () => app.host('old', release));
      // With this key, the current node owns the batch, and each node owns some of the jobs.
      await app.settle(runs.startAll(ids(16), { key: 'orders-2' }));
      await world.pass(10_000);
      const { items: stuck } = await world.settle(runs.find({ where: { state: 'stuck' } }));
      expect(stuck).not.toEqual([]);
      expect(app.calls.filter((name) => name === 'ship')).toHaveLength(16 - stuck.length);

      await world.stop('old');
      await app.waitForCalls(32);
      app.runs = runs;
      for (const { id } of stuck) {
        app.id = id;
        expect([await app.outcome(), await app.isStrict()]).toEqual(['ship', true]);
      }
      expect([app.calls.length, app.repeatedEffects]).toEqual([32, []]);
    });
  });

  describe('a final failure on a current node', () => {
    const message = expect.stringContaining('The card was declined.');

    async function startOwner(): Promise<App> {
      const app = new App(({ step }) => step('pay'));
      app.faults = { pay: 'is declined' };
      await app.deploy(currentEngine, strict);
      return app;
    }

    test('reaches a caller on the release as WORKFLOW_CANCELLED with its message', async () => {
      const app = await startOwner();
      app.runs = await app.world.start('old', (cluster) => release.workflows(cluster, Job));
      const cancelled = { code: 'WORKFLOW_CANCELLED', message };
      await expect(app.world.settle(app.run.run(''))).rejects.toMatchObject(cancelled);
      expect(await app.outcome()).toMatchObject(cancelled);
      expect(await app.status()).toMatchObject({
        state: 'cancelled',
        step: 'pay',
        error: { code: 'declined' },
      });
    });

    test('reaches a parent on the release as a cancelled child', async () => {
      const { world, calls } = await startOwner();
      const parent = release.workflow(
        protocol('trip', { run: ask<boolean, unknown>() }),
        async (run, catches) => {
          await run.step('book', () => {}, { undo: () => calls.push('undo book') });
          const payment = run.child('payment', Job, '');
          return catches ? payment.catch(({ code, message }) => ({ code, message })) : payment;
        },
      );
      const trips = await world.start('old', (cluster) =>
        release.workflows(cluster, parent, { store: world.store('old'), shards: 1 }),
      );
      const cancelled = { code: 'WORKFLOW_CANCELLED', message };
      expect(await world.settle(trips.get('1').run(true))).toEqual(cancelled);
      await expect(world.settle(trips.get('2').run(false))).rejects.toMatchObject(cancelled);
      expect(calls).toEqual(['pay', 'undo pay', 'pay', 'undo pay', 'undo book']);
    });
  });
});
