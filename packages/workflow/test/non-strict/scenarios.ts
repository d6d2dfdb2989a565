// The non-strict runs in `stored-runs.json`. Only commit 4187d223 can write them, so a scenario must keep its steps.

import type { ScenarioBody, ScenarioContext, ScenarioRun } from './scenario-run.ts';

export interface Scenario {
  readonly body: ScenarioBody;
  /** How 4187d223 has brought the run into its stored state. By default it has only started the run. */
  readonly prepare?: (run: ScenarioRun) => Promise<unknown>;
  /** The steps whose reuse the run asks for and the operator confirms, in order. */
  readonly confirms?: readonly string[];
  /** The effects after the outage. */
  readonly effects: readonly string[];
  /** The steps that a replay requests with an older `run.version` than they ran with, which changes their label. */
  readonly readsOlderVersion?: readonly string[];
  /** The step at which the run stays stuck, because its reuse is wrong or because it can only be cancelled. */
  readonly stuck?: { readonly reusableStep: string } | { readonly step: string };
}

/** Handles each item in turn, and then throws the failures together. */
async function forEach(items: readonly string[], each: (item: string) => Promise<unknown>): Promise<void> {
  const errors: unknown[] = [];
  for (const item of items) await each(item).catch((error: unknown) => errors.push(error));
  if (errors.length > 0) throw new AggregateError(errors);
}

const allOf = (branches: readonly Promise<unknown>[]): Promise<unknown> =>
  Promise.allSettled(branches).then(() => Promise.all(branches));

async function shipAndRelease({ step }: ScenarioContext, meanwhile?: () => Promise<unknown>): Promise<void> {
  try {
    await step('!ship');
    await meanwhile?.();
  } finally {
    await step('release');
  }
}

async function startAndRetry(run: ScenarioRun): Promise<void> {
  await run.start();
  run.isDown = false;
  await run.call((one) => one.retry());
}

const startAndUpgrade = (afterMs: number) => async (run: ScenarioRun) => {
  await run.start(afterMs);
  await run.deploy(2);
  await run.call((one) => one.result().catch(() => {}));
};

/** Version 2 requests a step that never starts, and version 1 then runs the next one. */
const rolledBack: ScenarioBody = async ({ run, step, isNew }) => {
  const bank = isNew() ? 'new' : 'old';
  await step('charge', `charge ${bank}`);
  if (bank === 'new') await run.step('score', () => {}, { limit: { name: 'scoring', atOnce: 1 } });
  await step('pack', `pack ${bank}`);
  await run.until('price');
};

async function startWithQueuedStep(run: ScenarioRun): Promise<void> {
  await run.deploy(2);
  await run.pauseLimit('scoring');
  await run.start();
}

async function startAndRollBack(run: ScenarioRun): Promise<void> {
  await startWithQueuedStep(run);
  await run.deploy(1);
  await run.call((one) => one.tell.note(''));
  await run.deploy(2);
}

export const scenarios = {
  'an uncaught failure': { body: ({ step }) => step('pay').then(() => step('!ship')), effects: ['!ship'] },
  'an uncaught FinalError': {
    body: ({ step }) => step('pay').then(() => step('!!ship')),
    effects: ['!!ship'],
  },
  'a wrapped failure': {
    body: ({ step }) => step('!ship').catch((cause: unknown) => Promise.reject(new Error('late', { cause }))),
    effects: ['!ship'],
  },
  'a caught failure': {
    body: ({ run, step }) => step('!card').catch(() => run.until('note').then(() => step('wallet'))),
    effects: ['wallet'],
  },
  'a wait inside a catch block': {
    async body({ run, step }) {
      await step('pay');
      try {
        await step('!ship');
      } catch (error) {
        await run.until('note');
        await step('refund');
        throw error;
      }
    },
    effects: ['refund', '!ship'],
    stuck: { step: 'note' },
  },
  'a refund in a catch block': {
    async body({ step }) {
      await step('pay');
      await step('!ship').catch((error: Error) => step('refund').then(() => Promise.reject(error)));
    },
    effects: ['!ship'],
    stuck: { step: 'refund' },
  },
  'a catch block with the name of a later step': {
    async body({ step }) {
      await step('!ship').catch((error: Error) => step('mail', 'sorry').then(() => Promise.reject(error)));
      await step('mail', 'shipped');
    },
    effects: ['!ship'],
    stuck: { reusableStep: 'mail' },
  },
  'a catch block with the name of a step in a parallel branch': {
    body: ({ step }) =>
      allOf([
        step('!ship').catch((error: Error) => step('mail', 'sorry', 100).then(() => Promise.reject(error))),
        step('pack', 'pack', 50).then(() => step('mail', 'packed')),
      ]),
    effects: [],
    stuck: { reusableStep: 'mail' },
  },
  'a finally block': {
    body: (context) => shipAndRelease(context).then(() => context.step('mail')),
    confirms: ['release'],
    effects: ['!ship', 'mail'],
  },
  'a finally block with two steps': {
    body: (context) => shipAndRelease(context).finally((): unknown => context.step('log')),
    confirms: ['release', 'log'],
    effects: ['!ship'],
  },
  'a finally block with the name of a step in its try block': {
    body: (context) => shipAndRelease(context, () => context.step('release', 'release the stock')),
    effects: ['!ship'],
    stuck: { reusableStep: 'release' },
  },
  'a finally block with a wait like the one in its try block': {
    async body({ run, step }) {
      try {
        await step('!ship');
        await run.until('note', { timeoutMs: 10 });
      } finally {
        await Promise.race([run.until('note'), run.sleep('a while', 10)]);
      }
    },
    effects: ['!ship'],
    stuck: { reusableStep: 'note' },
  },
  'a finally block in a loop': {
    async body({ step }) {
      for (const item of ['a', '!b', 'c'])
        await step('work', item).finally((): unknown => step('clean', `clean ${item}`));
    },
    confirms: ['clean #2'],
    effects: ['!b', 'c', 'clean c'],
  },
  'a retried run before its finally block': {
    body: (context) => shipAndRelease(context, () => context.run.until('note')),
    prepare: startAndRetry,
    confirms: ['release'],
    effects: [],
  },
  'a retried run after its finally block': {
    async body({ run, step, perform }) {
      try {
        await run.step('ship', () => perform('!ship'), { retry: { max: 0, exhausted: 'throw' } });
      } finally {
        await run.step('release', () => perform('release'));
      }
      await run.until('note');
      await step('mail');
    },
    prepare: startAndRetry,
    effects: ['mail'],
  },
  'parallel branches': {
    body: ({ step }) => allOf(['!a', 'b', '!c'].map((name) => step(name).then(() => step(`ship ${name}`)))),
    effects: ['!a', '!c', 'ship !a', 'ship !c'],
  },
  'parallel branches with the same names': {
    body: ({ step }) =>
      allOf(['!a', 'b', 'c'].map((id) => step('pay', id).then(() => step('ship', `ship ${id}`)))),
    effects: ['!a', 'ship !a'],
  },
  'a failure that a parallel branch has handled': {
    body: ({ step }) => allOf([step('!ship'), step('!card').catch(() => step('wallet'))]),
    effects: ['!ship'],
  },
  'a loop with a name for each item': {
    body: ({ step }) =>
      forEach(['!ann', 'bob'], (name) => step(`pay ${name}`, name).then(() => step(`ship ${name}`))),
    confirms: ['pay bob', 'ship bob'],
    effects: ['!ann', 'ship !ann'],
  },
  'a loop with one name for all items': {
    body: ({ step }) => forEach(['!ann', 'bob'], (name) => step(name).then(() => step('pay', `pay ${name}`))),
    effects: ['!ann'],
    stuck: { reusableStep: 'pay' },
  },
  'a loop in which the shared step has failed too': {
    body: ({ step }) =>
      forEach(['!ann', 'bob'], (name) => step(name).then(() => step('pay', `!pay ${name}`))),
    effects: ['!ann'],
    stuck: { reusableStep: 'pay' },
  },
  'a loop whose middle item has failed': {
    body: ({ step }) =>
      forEach(['zoe', 'ann', 'bob'], async (name) => {
        if (name === 'ann') await step('!check');
        await step('pay', `pay ${name}`);
      }),
    effects: ['!check'],
    stuck: { reusableStep: 'pay #2' },
  },
  'nested loops': {
    body: ({ step }) =>
      forEach(['!a', '!b'], async (outer) => {
        for (const inner of [0, 1]) await step('pay', `${outer}${inner}`);
      }),
    effects: ['!a0'],
    stuck: { reusableStep: 'pay #2' },
  },
  'a second loop over the successful items': {
    async body({ step }) {
      const shipped: string[] = [];
      await forEach(['!ann', 'bob'], (name) => step(name).then(() => shipped.push(name))).finally(
        (): unknown => forEach(shipped, (name) => step('pay', `pay ${name}`)),
      );
    },
    confirms: ['bob'],
    effects: ['!ann'],
    stuck: { reusableStep: 'pay' },
  },
  'a loop with a handled failure': {
    body: ({ step }) =>
      forEach(['!ann', 'bob'], async (name) => {
        await step(`look up ${name}`, name);
        await step(`card ${name}`, `!card ${name}`).catch(() => step(`wallet ${name}`));
      }),
    confirms: ['look up bob', 'card bob', 'wallet bob'],
    effects: ['!ann', '!card !ann'],
  },
  'a loop that throws only its first failure': {
    async body({ step }) {
      const errors: unknown[] = [];
      for (const name of ['!ann', '!bob', 'cy'])
        await step(name).catch((error: unknown) => errors.push(error));
      if (errors.length > 0) throw errors[0];
    },
    confirms: ['!bob', 'cy', 'cy'],
    effects: ['!ann', '!bob'],
  },
  'a loop that has spanned a deploy': {
    body: ({ run, step, isNew }) =>
      forEach(['!ann', 'bob', 'cy'], async (name) => {
        await step(`check ${name}`, name);
        const verb = isNew() ? 'transfer' : 'pay';
        await run.sleep(`notice to ${name}`, 100);
        await step(`${verb} ${name}`);
        await run.sleep(`report ${name}`, 800);
      }),
    prepare: startAndUpgrade(500),
    effects: ['!ann'],
    stuck: { step: 'pay !ann' },
  },
  'a finally block that has spanned a deploy': {
    async body({ run, step, isNew }) {
      try {
        await step('!ship');
      } catch (error) {
        await run.sleep('a while', 3_000);
        throw error;
      } finally {
        await step(isNew() ? 'new fee' : 'fee');
      }
    },
    prepare: startAndUpgrade(100),
    effects: ['!ship'],
    stuck: { step: 'fee' },
  },
  'a parallel step that was running during a deploy': {
    async body({ run, step, isNew }) {
      const audit = step('audit', 'audit', 2_000);
      try {
        await step('!ship');
        await run.until('note');
      } finally {
        const hasFee = isNew();
        await audit;
        if (hasFee) await step('fee');
      }
    },
    prepare: startAndUpgrade(100),
    confirms: ['fee'],
    effects: ['!ship'],
  },
  'a queued step that only newer code requests': {
    body: rolledBack,
    prepare: startWithQueuedStep,
    effects: ['pack new'],
  },
  'a rollback': {
    body: rolledBack,
    prepare: startAndRollBack,
    effects: [],
    readsOlderVersion: ['charge old'],
  },
  'a rollback that the newer code has followed': {
    body: rolledBack,
    prepare: (run) => startAndRollBack(run).then(() => run.call((one) => one.tell.note(''), 12_000)),
    effects: [],
    readsOlderVersion: ['charge old'],
  },
  'a message that a lost branch has taken': {
    async body({ run, step }) {
      await Promise.race([(async () => await run.until('note'))(), run.sleep('timeout', 10)]);
      await run.until('price');
      await step('mail');
    },
    prepare: (run) => run.start().then(() => run.call((one) => one.tell.note('late'))),
    effects: ['mail'],
  },
  'a race that a sleep has won against the finally of a wait': {
    async body({ run, step }) {
      const wait = run.until('note').finally((): unknown => step('log', 'log', 200));
      const winner = (await Promise.race([wait, run.sleep('a while', 100)])) === undefined ? 'sleep' : 'note';
      await run.until('price');
      await step(winner);
    },
    prepare: (run) => run.call((one) => one.tell.note('')).then(() => run.start()),
    effects: ['sleep'],
  },
  'a failed undo': {
    async body({ run, step, perform }) {
      await step('pay');
      await run.step('book', () => {}, { retry: { max: 0 }, undo: () => void perform('!unbook') });
      throw run.cancel('sold out');
    },
    effects: ['!unbook'],
  },
  'a wait before a new round': {
    body: ({ run, step, input }) =>
      input === '' ? run.until('note').then(() => run.again('second')) : step('!!ship'),
    effects: ['!!ship'],
  },
  'a delayed batch': {
    body: ({ step }) => step('pay').then(() => step('!!ship')),
    async prepare(run) {
      [run.id = ''] = await run.world.settle(run.jobs.startAll([''], { afterMs: 3_000 }));
    },
    effects: ['pay', '!!ship'],
  },
} satisfies Record<string, Scenario>;
