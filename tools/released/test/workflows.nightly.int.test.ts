// Tests that workflow runs can move between the engine of release 7561df54 and the current one, in both directions. Both engines run on
// the current cluster package, in virtual time, and share one store. `data.slow.int.test.ts` covers data written by real nodes.

import { ClusterManager } from '@actor/cluster';
import { ask, memoryStateStore, protocol, silentLogger, type StateStore, tell } from '@actor/core';
import { Simulation } from '@actor/core/testkit';
import { memory, memoryFabric } from '@actor/transport-memory';
import * as currentEngine from '@actor/workflow';
import { describe, expect, test } from 'vitest';
import { releasedEngines } from './workflow-engines.ts';

const releasedEngine = releasedEngines['7561df54'];

const Job = protocol('job', { run: ask<string, unknown>(), note: tell() });

type Run = currentEngine.Run<typeof Job.messages>;
type Step = (name: string, effect?: string) => Promise<unknown>;
type StepArguments = Parameters<Run['step']>;
/** `argumentsOf` is for a step that must call `run.step` directly instead of through `step`. */
type WorkflowBody = (
  step: Step,
  run: Run,
  input: string,
  argumentsOf: (name: string) => StepArguments,
) => unknown;

/** A single-node deployment. Each `deploy()` kills the node and starts a new one with the given engine. */
class Deployment {
  /** The keys under which each effect was attempted. */
  readonly keys = new Map<string, Set<string>>();
  readonly undone: string[] = [];
  /** The events that the engine has appended to the store, as strings. */
  readonly events: string[] = [];
  /** The effects whose steps hang, and those whose steps fail. */
  hanging: string[] = [];
  failing: string[] = [];
  runs!: currentEngine.Workflows<typeof Job.messages>;
  cluster!: ClusterManager;
  readonly #simulation = new Simulation();
  readonly #store = memoryStateStore()();
  readonly #body: WorkflowBody;

  constructor(body: WorkflowBody) {
    this.#body = body;
    const append = this.#store.append.bind(this.#store);
    this.#store.append = (key, event, ...rest) => {
      this.events.push(Buffer.from(event).toString());
      return append(key, event, ...rest);
    };
  }

  async deploy({ workflow, workflows }: typeof currentEngine, version = 1): Promise<void> {
    this.#simulation.kill('a');
    this.cluster = new ClusterManager({
      clusterName: 'test',
      nodeName: 'a',
      logger: silentLogger,
      runtime: this.#simulation.runtime('a'),
      transport: memory({ fabric: memoryFabric() }),
    });
    const code = workflow(
      Job,
      (run, input) =>
        this.#body(
          (...given) => run.step(...this.#argumentsOf(...given)),
          run,
          input,
          (name) => this.#argumentsOf(name),
        ),
      { version },
    );
    const store = (): StateStore => this.#store;
    this.runs = workflows(this.cluster, code, { store, stateLoss: 'accepted', shards: 1 });
    await this.settle(this.cluster.start());
  }

  /** Waits for the call, and then until the runs can make no more progress. */
  async settle<T>(call: Promise<T>): Promise<T> {
    const result = await this.#simulation.settle(call, { withinMs: 600_000 });
    await this.#simulation.advance(12_000);
    return result;
  }

  async state(id = '1'): Promise<unknown> {
    const { state, error } = await this.settle(this.runs.get(id).status());
    return error?.code ?? state;
  }

  get keysPerEffect(): Record<string, number> {
    return Object.fromEntries([...this.keys].map(([effect, { size }]) => [effect, size]));
  }

  #argumentsOf(name: string, effect = name): StepArguments {
    const body = ({ key }: currentEngine.StepContext): unknown => {
      this.keys.set(effect, (this.keys.get(effect) ?? new Set<string>()).add(key));
      if (this.failing.includes(effect)) throw new Error('down');
      return this.hanging.includes(effect) ? new Promise(() => {}) : effect;
    };
    const undo = (_: unknown, { key }: currentEngine.UndoContext): void =>
      void this.undone.push(
        this.keys.get(effect)?.has(key) === true ? effect : `${effect} under another key`,
      );
    return [name, body, { retry: { max: 0 }, undo }];
  }
}

/** Deploys the given engine and starts the run "1" on it. */
async function startRun(
  release: typeof currentEngine,
  faults: Partial<Pick<Deployment, 'hanging' | 'failing'>>,
  body: ConstructorParameters<typeof Deployment>[0],
): Promise<Deployment> {
  const app = Object.assign(new Deployment(body), faults);
  await app.deploy(release);
  await app.settle(app.runs.get('1').start(''));
  return Object.assign(app, { hanging: [], failing: [] });
}

describe('a workflow run started by the earlier release', () => {
  test('the run keeps its unhashed step keys, both for the running step and for later steps', async () => {
    const app = await startRun(releasedEngine, { hanging: ['Łódź'] }, (step) =>
      step('Łódź').then(() => step('Köln')),
    );
    await app.deploy(currentEngine);
    expect([await app.state(), app.keysPerEffect]).toEqual(['done', { Łódź: 1, Köln: 1 }]);
    expect([...(app.keys.get('Köln') ?? [])]).toEqual([expect.stringMatching(/-1-Köln$/)]);
  });

  test('a run in a batch keeps its step key after the upgrade', async () => {
    const app = Object.assign(new Deployment((step) => step('Łódź')), { hanging: ['Łódź'] });
    await app.deploy(releasedEngine);
    const [id] = await app.settle(app.runs.startAll(['']));
    app.hanging = [];
    await app.deploy(currentEngine);
    expect([await app.state(id), app.keysPerEffect]).toEqual(['done', { Łódź: 1 }]);
  });

  test.each([true, false])(
    'cancelling the run also cancels its running step and its child run (undo: %s)',
    async (undo) => {
      const hanging = ['pay', 'ship'];
      const app = await startRun(releasedEngine, { hanging }, (step, run, input) =>
        input === 'child'
          ? step('ship')
          : Promise.all([step('pay'), run.child('a child', Job, 'child', { id: '2' })]),
      );
      app.hanging = hanging;
      await app.deploy(currentEngine);
      await app.settle(app.runs.get('1').cancel('no', { undo }));
      await app.deploy(currentEngine);
      await app.state();
      expect([await app.state(), await app.state('2'), app.undone.toSorted()]).toEqual([
        ...['cancelled', 'cancelled'],
        undo ? hanging : [],
      ]);
    },
  );

  test.each([
    ['unique names', (name: string) => `pay ${name}`, 'done', { 'pay ann': 1 }],
    ['one name', () => 'pay', 'WORKFLOW_CHANGED', {}],
  ])(
    'a run that was retried before the upgrade reuses its recorded results, or is stuck if they are ambiguous: %s',
    async (_, nameOf, state, paid) => {
      const app = await startRun(releasedEngine, { failing: ['ann'] }, async (step) => {
        const errors: unknown[] = [];
        for (const name of ['ann', 'bob'])
          await step(name)
            .then(() => step(nameOf(name), `pay ${name}`))
            .catch((error: unknown) => errors.push(error));
        if (errors.length > 0) throw new AggregateError(errors);
      });
      app.hanging = ['ann'];
      await app.settle(app.runs.get('1').retry());
      app.hanging = [];
      await app.deploy(currentEngine);
      await app.state();
      expect([await app.state(), app.keysPerEffect]).toEqual([
        state,
        { ann: 1, bob: 1, 'pay bob': 1, ...paid },
      ]);
    },
  );
});

describe('after a rollback', () => {
  // The large result makes the engine store events instead of whole states.
  test.each(['small', 'x'.repeat(3_000)])(
    'a run with ASCII step names continues with the same step keys: %#',
    async (first) => {
      const app = await startRun(currentEngine, { hanging: ['pay'] }, async (step) => {
        for (const effect of [first, 'pay', 'ship']) await step('step', effect);
      });
      app.hanging = ['ship'];
      await app.deploy(releasedEngine);
      await app.state();
      await app.deploy(currentEngine);
      await app.settle(app.runs.get('1').cancel());
      await app.deploy(currentEngine);
      await app.state();
      expect([app.undone, Object.values(app.keysPerEffect)]).toEqual([
        ['ship', 'pay', first],
        [1, 1, 1],
      ]);
    },
  );

  test.each(['start', 'startAll'])(
    'a run with a hashed step key is stuck until the next upgrade, when started by %s',
    async (how) => {
      const app = Object.assign(new Deployment((step) => step('Łódź')), { hanging: ['Łódź'] });
      await app.deploy(currentEngine);
      const [id = '1'] = how === 'startAll' ? await app.settle(app.runs.startAll([''])) : [];
      if (how === 'start') await app.settle(app.runs.get(id).start(''));
      app.hanging = [];
      await app.deploy(releasedEngine);
      await app.settle(app.runs.get(id).retry());
      expect(await app.state(id)).toBe('WORKFLOW_CHANGED');
      await app.deploy(currentEngine);
      await app.state(id);
      expect([await app.state(id), app.keysPerEffect]).toEqual(['done', { Łódź: 1 }]);
    },
  );

  test('a run with a hashed step key that older code has continued resumes after the next upgrade', async () => {
    const app = new Deployment((step) => step('Łódź').then(() => step('ship')));
    app.hanging = ['Łódź'];
    await app.deploy(currentEngine, 2);
    await app.settle(app.runs.get('1').start(''));
    app.hanging = ['ship'];
    await app.deploy(currentEngine);
    await app.state();
    app.hanging = [];
    await app.deploy(releasedEngine);
    await app.state();
    expect(await app.state()).toBe('WORKFLOW_CHANGED');
    await app.deploy(currentEngine);
    await app.state();
    expect([await app.state(), app.keysPerEffect]).toEqual(['done', { Łódź: 1, ship: 1 }]);
  });

  test('a retried run whose steps could be mistaken for each other is stuck until the next upgrade', async () => {
    const app = await startRun(currentEngine, { failing: ['ann'] }, async (step) => {
      const errors: unknown[] = [];
      for (const name of ['ann', 'bob'])
        await step(name)
          .then(() => step('pay', `pay ${name}`))
          .catch((error: unknown) => errors.push(error));
      if (errors.length > 0) throw new AggregateError(errors);
    });
    app.hanging = ['ann'];
    await app.settle(app.runs.get('1').retry());
    app.hanging = [];
    await app.deploy(releasedEngine);
    await app.state();
    expect([await app.state(), app.keysPerEffect]).toEqual([
      'WORKFLOW_CHANGED',
      { ann: 1, bob: 1, 'pay bob': 1 },
    ]);
    await app.deploy(currentEngine);
    await app.state();
    await app.settle(app.runs.get('1').cancel());
    expect([await app.state(), app.undone]).toEqual(['cancelled', ['ann', 'pay bob', 'bob']]);
  });

  // The large result makes the engine append the late messages as an event, which the earlier release doesn't know.
  test.each(['small', 'x'.repeat(3_000)])(
    'a run that has recorded late messages completes on the earlier release: %#',
    async (first) => {
      const app = await startRun(currentEngine, {}, async (step, run) => {
        await step('step', first);
        await Promise.race([(async () => await run.until('note'))(), run.sleep('timeout', 1_000)]);
        await run.sleep('pause', 60_000);
        await step('ship');
      });
      const lateKeys = async (): Promise<unknown> =>
        (await app.settle(app.runs.get('1').status())).lateMessages?.map(({ key }) => key);
      await app.settle(app.runs.get('1').tell.note(undefined, { key: 'a' }));
      expect(await lateKeys()).toEqual(['a']);
      expect(app.events.some((event) => event.includes('late'))).toBe(first !== 'small');
      await app.deploy(releasedEngine);
      await app.settle(app.runs.get('1').result());
      expect([await app.state(), Object.values(app.keysPerEffect)]).toEqual(['done', [1, 1]]);
      await app.deploy(currentEngine);
      expect(await app.state()).toBe('done');
    },
  );

  test('a retry does not switch a run back to unhashed step keys', async () => {
    const app = await startRun(currentEngine, { failing: ['pay'] }, async (step, run, _, argumentsOf) => {
      try {
        await step('pay');
      } finally {
        await run.step(...argumentsOf('clean up'));
      }
    });
    await app.deploy(releasedEngine);
    await app.settle(app.runs.get('1').retry());
    await app.deploy(currentEngine);
    await app.settle(app.runs.get('1').retry());
    await app.settle(app.runs.get('1').retry());
    expect([await app.state(), app.keysPerEffect]).toEqual(['done', { pay: 1, 'clean up': 1 }]);
  });
});

test('a workflow run that starts while a member runs the earlier release can continue on that release', async () => {
  const app = Object.assign(new Deployment((step) => step('Łódź')), { hanging: ['Łódź'] });
  await app.deploy(currentEngine);
  app.cluster.allMembersSupport = () => false;
  await app.settle(app.runs.get('1').start(''));
  app.hanging = [];
  await app.deploy(releasedEngine);
  expect([await app.state(), app.keysPerEffect]).toEqual(['done', { Łódź: 1 }]);
});

test('a child of an earlier round is undone if its cancelled parent moves to a member with the earlier release', async () => {
  let refund = (): unknown => new Promise(() => {});
  const app = await startRun(currentEngine, {}, async (step, run, input) => {
    if (input === '') return (void run.child('part', Job, 'child', { id: '2' }), run.again('last round'));
    await (input === 'child' ? step('reserve') : run.step('charge', () => {}, { undo: () => refund() }));
    return run.until('note');
  });
  app.cluster.allMembersSupport = () => false;
  await app.settle(app.runs.get('1').cancel());
  refund = () => {};
  await app.deploy(releasedEngine);
  expect(await app.state()).toBe('cancelled');
  await app.deploy(currentEngine);
  expect([await app.state('2'), app.undone]).toEqual(['cancelled', ['reserve']]);
});

test('the users of a run and of its stored messages survive a rollback to the earlier release', async () => {
  const app = new Deployment(async (step, run, input) => {
    await step(input);
    if (input === 'first') return run.again('second');
    const { sentBy } = await run.until('note');
    await step('last');
    return [run.startedBy, sentBy];
  });
  app.hanging = ['first'];
  await app.deploy(currentEngine);
  await app.settle(app.runs.get('1').start('first', { subject: 'ada' }));
  await app.settle(app.runs.get('1').tell.note(undefined, { subject: 'bob' }));
  app.hanging = ['second'];
  await app.deploy(releasedEngine);
  expect([await app.state(), app.keys.has('second')]).toEqual(['running', true]);
  app.hanging = [];
  await app.deploy(currentEngine);
  expect(await app.settle(app.runs.get('1').result())).toEqual(['ada', 'bob']);
});
