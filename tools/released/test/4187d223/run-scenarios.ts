// The states in which a deploy can find a run, and how the run continues from each.

import { expect } from 'vitest';
import { type App, type Body, type Faults, minuteMs } from '../workflow-app.ts';

/** Restarts the node with the packages that prepare the run, and with this version of the workflow. */
type Redeploy = (version: number) => Promise<void>;

export interface Scenario {
  readonly body: Body;
  /** The faults before the deploy. There are none afterwards. */
  readonly faults?: Faults;
  /** Brings the run into its state. The default starts it. */
  readonly prepare?: (app: App, redeploy: Redeploy) => Promise<unknown>;
  /** The status before the deploy. */
  readonly stored: object;
  /** The version that is deployed. */
  readonly version?: number;
  /** What the application or an operator does after the deploy, if the run doesn't continue by itself. */
  readonly resume?: (app: App) => Promise<unknown>;
  /** The calls after the deploy. */
  readonly calls: readonly string[];
  /** The final status, if it is not `done`. */
  readonly end?: object;
  /** What differs for a strict run, whose function doesn't see that a step has used up its attempts. */
  readonly strict?: Partial<Scenario>;
  /** True if a strict run can't reach this state. */
  readonly isOnlyNonStrict?: boolean;
  /** The step that ran after a failure. The current code reuses it in a non-strict run once an operator has confirmed that. */
  readonly reusedStep?: string;
}

export const start = (app: App) => app.settle(app.run.start(''));
export const retry = (app: App) => app.settle(app.run.retry());
export const cancel = (app: App) => app.settle(app.run.cancel('unwanted'));
export const sendNote = (app: App, text = 'hello') => app.settle(app.run.tell.note(text, { key: text }));
const startAndCancel = (app: App) => start(app).then(() => cancel(app));
export const cancelled = { state: 'cancelled', cancelled: 'unwanted' };
const limit = { name: 'bank', atOnce: 1 };

const order: Body = async ({ step }) => [await step('reserve'), await step('pay'), await step('ship')];
export const approval: Body = async ({ run, step }) => {
  await step('reserve');
  await step((await run.until('note')).payload);
};
const locked: Body = async ({ run, step, argumentsOf }) => {
  await step('lock');
  try {
    await step('ship');
  } finally {
    await run.step(...argumentsOf('unlock'));
  }
};
export const payroll: Body = async ({ step }) => {
  const errors: unknown[] = [];
  for (const name of ['ann', 'bob', 'cy']) await step(`pay-${name}`).catch((error) => errors.push(error));
  if (errors.length > 0) throw new AggregateError(errors);
  await step('report');
};
const family: Body = async ({ run, Job, input, step }) => {
  if (input === 'child') return step('book').then(() => run.until('note'));
  await step('reserve');
  await run.child('hotel', Job, 'child', { id: '2' });
  return step('ship');
};

/** Version 2 requests a fee that never starts, because its limit is paused. Version 1 then ships without it. */
const withFee: Body = async ({ run, version, step }) => {
  const tick = run.sleep('tick', 500);
  await step('charge');
  if (version > 1 && run.version > 1) await step('fee', { limit });
  await tick;
  await step('ship');
  await step((await run.until('note')).payload);
};
async function continueWithOlderCode(app: App, redeploy: Redeploy): Promise<void> {
  await redeploy(2);
  await app.settle(app.limits.get(limit.name).pause());
  await start(app);
  await redeploy(1);
  await app.settle(app.limits.get(limit.name).resume());
  await app.waitForCalls(2);
  await app.simulation.advance(1_000);
  expect(app.calls).toEqual(['charge', 'ship']);
}

export const scenarios: Record<string, Scenario> = {
  'is in the middle of a step': {
    body: order,
    faults: { pay: 'hangs' },
    stored: { state: 'running', step: 'pay' },
    calls: ['pay', 'ship'],
    end: { state: 'done', result: ['reserve', 'pay', 'ship'] },
  },
  'is queued for a limit': {
    body: ({ step }) => step('pay', { limit }),
    faults: { pay: 'hangs' },
    prepare: (app) => app.settle(app.runs.get('2').start('')).then(() => start(app)),
    stored: { state: 'queued', limit: 'bank' },
    calls: ['pay', 'pay'],
  },
  'waits for a message': {
    body: approval,
    stored: { state: 'waiting', step: 'note' },
    resume: sendNote,
    calls: ['hello'],
  },
  'waits for a message until a deadline': {
    body: async ({ run, step }) =>
      step((await run.until('note', { timeoutMs: minuteMs }))?.payload ?? 'remind'),
    stored: { state: 'waiting', dueMs: expect.any(Number) },
    calls: ['remind'],
  },
  'waits for a child': {
    body: family,
    stored: { state: 'waiting', step: 'hotel' },
    resume: (app) => app.settle(app.runs.get('2').tell.note('')),
    calls: ['ship'],
  },
  'waits for a child, and is then cancelled': {
    body: family,
    stored: { state: 'waiting', step: 'hotel' },
    resume: cancel,
    calls: ['undo book', 'undo reserve'],
    end: cancelled,
  },
  'has a cancelled child that waits for its turn to undo': {
    body: async ({ run, Job, input, step }) => {
      if (input === 'child') return step('book').then(() => run.until('note'));
      const hotel = run.child('hotel', Job, 'child', { id: '2' });
      await run.sleep('booking', 100);
      await step('pay');
      return hotel;
    },
    faults: { 'undo pay': 'hangs' },
    async prepare(app) {
      await startAndCancel(app);
      expect(await app.settle(app.runs.get('2').status())).toMatchObject({ step: 'the undo of its parent' });
    },
    stored: { state: 'running', cancelled: 'unwanted' },
    calls: ['undo pay', 'undo book'],
    end: cancelled,
  },
  sleeps: {
    body: ({ run, step }) =>
      step('reserve')
        .then(() => run.sleep('cool-off', minuteMs))
        .then(() => step('ship')),
    stored: { state: 'sleeping', step: 'cool-off' },
    calls: ['ship'],
  },
  'waits for its delayed start': {
    body: order,
    prepare: (app) => app.settle(app.run.start('', { afterMs: minuteMs })),
    stored: { state: 'sleeping' },
    calls: ['reserve', 'pay', 'ship'],
  },
  'backs off': {
    body: ({ step }) => step('pay', { retry: { max: 1, minMs: minuteMs } }),
    faults: { pay: 'fails' },
    stored: { state: 'sleeping', step: 'pay', error: { message: 'The provider is down.' } },
    calls: ['pay'],
  },
  'has caught a failure': {
    body: async ({ run, step }) => {
      const method = await step('card', { retry: { max: 0, exhausted: 'throw' } }).catch(() =>
        step('wallet'),
      );
      await run.until('note');
      return method;
    },
    faults: { card: 'fails' },
    stored: { state: 'waiting' },
    resume: sendNote,
    calls: [],
    end: { state: 'done', result: 'wallet' },
  },
  'is stuck': {
    body: order,
    faults: { pay: 'fails' },
    stored: { state: 'stuck', step: 'pay' },
    resume: retry,
    calls: ['pay', 'ship'],
  },
  'is stuck again after a retry': {
    body: order,
    faults: { pay: 'fails' },
    prepare: (app) => start(app).then(() => retry(app)),
    stored: { state: 'stuck', step: 'pay' },
    resume: retry,
    calls: ['pay', 'ship'],
  },
  'is stuck after a finally block': {
    body: locked,
    faults: { ship: 'fails' },
    stored: { state: 'stuck', step: 'ship' },
    resume: retry,
    calls: ['ship'],
    reusedStep: 'unlock',
    strict: { calls: ['ship', 'unlock'] },
  },
  'is stuck after a finally block, and is then cancelled': {
    body: locked,
    faults: { ship: 'fails' },
    stored: { state: 'stuck', step: 'ship' },
    resume: cancel,
    calls: ['undo unlock', 'undo ship', 'undo lock'],
    strict: { calls: ['undo ship', 'undo lock'] },
    end: cancelled,
  },
  'is stuck after a loop that collects errors': {
    body: payroll,
    faults: { 'pay-bob': 'fails' },
    stored: { state: 'stuck' },
    resume: retry,
    calls: ['pay-bob', 'report'],
    reusedStep: 'pay-cy',
    strict: { calls: ['pay-bob', 'pay-cy', 'report'] },
  },
  'is stuck after a loop and a retry': {
    body: payroll,
    faults: { 'pay-bob': 'fails' },
    prepare: (app) => start(app).then(() => retry(app)),
    stored: { state: 'stuck' },
    resume: retry,
    calls: ['pay-bob', 'report'],
    reusedStep: 'pay-cy',
    strict: { calls: ['pay-bob', 'pay-cy', 'report'] },
  },
  'is in the middle of a retried step of a loop': {
    body: payroll,
    faults: { 'pay-bob': 'fails' },
    async prepare(app) {
      await start(app);
      app.faults = { 'pay-bob': 'hangs' };
      await retry(app);
    },
    stored: { state: 'running', step: 'pay-bob' },
    calls: ['pay-bob', 'report'],
    reusedStep: 'pay-cy',
    strict: { calls: ['pay-bob', 'pay-cy', 'report'] },
  },
  'is in the middle of an undo': {
    body: (tools) => Promise.resolve(order(tools)).then(() => tools.run.until('note')),
    faults: { 'undo pay': 'hangs' },
    prepare: startAndCancel,
    stored: { state: 'running', cancelled: 'unwanted' },
    calls: ['undo pay', 'undo reserve'],
    end: cancelled,
  },
  'is stuck in an undo': {
    body: (tools) => Promise.resolve(order(tools)).then(() => tools.run.until('note')),
    faults: { 'undo pay': 'fails' },
    prepare: startAndCancel,
    stored: { state: 'stuck', step: 'pay', cancelled: 'unwanted' },
    resume: retry,
    calls: ['undo pay', 'undo reserve'],
    end: cancelled,
  },
  'is done': {
    body: order,
    stored: { state: 'done' },
    resume: start,
    calls: [],
    end: { state: 'done', result: ['reserve', 'pay', 'ship'] },
  },
  'is cancelled': {
    body: approval,
    prepare: startAndCancel,
    stored: cancelled,
    resume: (app) => start(app).then(() => retry(app)),
    calls: [],
    end: cancelled,
  },
  'has an unread message': {
    body: async ({ run, step }) => {
      await step('pay');
      for (let count = 0; count < 2; count += 1) await step((await run.until('note')).payload);
    },
    faults: { pay: 'hangs' },
    prepare: (app) => sendNote(app, 'early').then(() => start(app)),
    stored: { state: 'running' },
    resume: (app) => sendNote(app, 'early').then(() => sendNote(app, 'late')),
    calls: ['pay', 'early', 'late'],
  },
  'is in its second round': {
    body: async ({ run, input, step }) => {
      await step(input || 'first');
      await run.until('note');
      return input === 'third' ? input : run.again(input === '' ? 'second' : 'third');
    },
    prepare: (app) => start(app).then(() => sendNote(app, 'a')),
    stored: { state: 'waiting' },
    resume: (app) => sendNote(app, 'b').then(() => sendNote(app, 'c')),
    calls: ['third'],
    end: { state: 'done', result: 'third' },
  },
  'is in the middle of a batch': {
    body: ({ input, step }) => step(input),
    faults: { bob: 'hangs' },
    prepare: async (app) => ([, app.id = ''] = await app.settle(app.runs.startAll(['ann', 'bob', 'cy']))),
    stored: { state: 'running' },
    calls: ['bob'],
    end: { state: 'done', result: 'bob' },
  },
  'has left its batch and is stuck': {
    body: ({ input, step }) => step(input),
    faults: { bob: 'fails' },
    prepare: async (app) => ([, app.id = ''] = await app.settle(app.runs.startAll(['ann', 'bob', 'cy']))),
    stored: { state: 'stuck' },
    resume: retry,
    calls: ['bob'],
  },
  'has passed a line that the deploy changes': {
    body: async ({ run, version, step }) => {
      const check = (name: string) => version > 1 && run.version > 1 && step(name);
      await check('first-check');
      await step('pay');
      await run.until('note');
      await check('second-check');
    },
    stored: { state: 'waiting' },
    version: 2,
    resume: sendNote,
    calls: ['second-check'],
  },
  'has results in history pages': {
    body: async ({ run, record }) => {
      let text = '';
      for (const digit of '1234567')
        text += await run.step('load', () => (record('load'), digit.repeat(90_000)));
      await run.until('note');
      return [text.length, [...new Set(text)].join('')];
    },
    prepare: async (app) => {
      await start(app);
      expect(await app.stored()).toContain('pagedBytes');
    },
    stored: { state: 'waiting' },
    resume: sendNote,
    calls: [],
    end: { state: 'done', result: [630_000, '1234567'] },
  },
  'was continued by older code': {
    isOnlyNonStrict: true,
    body: withFee,
    prepare: continueWithOlderCode,
    stored: { state: 'waiting', step: 'note' },
    version: 2,
    resume: sendNote,
    calls: ['hello'],
  },
  'was continued by older code, and then by newer code': {
    isOnlyNonStrict: true,
    body: withFee,
    async prepare(app, redeploy) {
      await continueWithOlderCode(app, redeploy);
      await redeploy(2);
      app.faults = { hello: 'hangs' };
      await sendNote(app);
      await app.waitForCalls(3);
    },
    stored: { state: 'running', step: 'hello' },
    version: 2,
    calls: ['hello'],
  },
};
