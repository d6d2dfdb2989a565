// The functions of runs that were stored without the strict marker. The input of a run names its function.

import { setTimeout as sleep } from 'node:timers/promises';
import type { ClusterManager } from '@actor/cluster';
import { ask, protocol, tell } from '@actor/core';
import { type Run, workflow, workflows } from '@actor/workflow';
import type { ArchiveEnvironment } from './environment.ts';

const jobMessages = { run: ask<string, unknown>(), go: tell() };
const Job = protocol('job', jobMessages);
/** Only these runs have versions. */
const Shipment = protocol('shipment', jobMessages);

type JobRun = Run<typeof jobMessages>;

interface Tools {
  readonly run: JobRun;
  /** Runs a step that has one attempt and an undo, and that returns the name of its effect. */
  readonly step: (name: string, effect?: string) => Promise<unknown>;
  /** Returns the arguments of such a step, for a function that calls `run.step` itself. */
  readonly argumentsOf: (name: string, effect?: string) => Parameters<JobRun['step']>;
}

function toolsOf(run: JobRun, { perform }: ArchiveEnvironment): Tools {
  const argumentsOf: Tools['argumentsOf'] = (name, effect = name) => [
    name,
    async ({ key }) => {
      if (effect.startsWith('slow')) await sleep(150);
      await perform({ name: `${run.id} ${effect}`, key });
      return effect;
    },
    { retry: { max: 0 }, undo: (_, { key }) => perform({ name: `${run.id} undo ${effect}`, key }) },
  ];
  return { run, argumentsOf, step: (...given) => run.step(...argumentsOf(...given)) };
}

const order = async ({ step }: Tools) => [await step('reserve'), await step('pay')];

async function payroll({ step }: Tools): Promise<unknown> {
  const errors: unknown[] = [];
  for (const name of ['ann', 'bob', 'cy']) await step(`pay ${name}`).catch((error) => errors.push(error));
  if (errors.length > 0) throw new AggregateError(errors);
  return step('report');
}

/** Charges each customer and then ships, and continues with the next customer after a failure. */
const shipToAll =
  (nameOf: (verb: string, customer: string) => string) =>
  async ({ step }: Tools): Promise<string> => {
    const errors: unknown[] = [];
    for (const customer of ['ann', 'bob'])
      try {
        for (const verb of ['charge', 'ship']) await step(nameOf(verb, customer), `${verb} ${customer}`);
      } catch (error) {
        errors.push(error);
      }
    if (errors.length > 0) throw errors[0];
    return 'shipped';
  };
const withUniqueNames = shipToAll((verb, customer) => `${verb} ${customer}`);
const withSharedNames = shipToAll((verb) => verb);

const functions = {
  running: order,
  stuck: order,
  'stuck-twice': order,
  'final-error': order,
  'wrapped-error': ({ step }) =>
    step('reserve').then(() =>
      step('pay').catch((cause: unknown) => Promise.reject(new Error('The order failed.', { cause }))),
    ),
  'unhashed-keys': async ({ step }) => [await step('Łódź'), await step('Köln')],
  async caught({ run, step }) {
    const method = await step('pay').catch(() => step('invoice'));
    await run.until('go');
    return method;
  },
  async 'inside-catch'({ run, step }) {
    await step('reserve');
    try {
      return await step('pay');
    } catch (error) {
      await run.until('go');
      await step('refund');
      throw error;
    }
  },
  async 'after-catch'({ step }) {
    await step('reserve');
    try {
      return await step('pay');
    } catch (error) {
      await step('refund');
      throw error;
    }
  },
  async 'catch-with-shared-name'({ step }) {
    try {
      await step('pay');
    } catch (error) {
      await step('mail', 'apologize');
      throw error;
    }
    return step('mail', 'confirm');
  },
  async finally({ step }) {
    try {
      return await step('pay');
    } finally {
      await step('unlock');
    }
  },
  async 'finally-direct'({ run, argumentsOf }) {
    try {
      return await run.step(...argumentsOf('pay'));
    } finally {
      await run.step(...argumentsOf('unlock'));
    }
  },
  async 'retried-before-finally'({ run, step, argumentsOf }) {
    try {
      await step('pay');
      await run.until('go');
      return 'paid';
    } finally {
      await run.step(...argumentsOf('unlock'));
    }
  },
  async 'retried-past-finally'({ run, step, argumentsOf }) {
    try {
      await step('pay');
    } finally {
      await run.step(...argumentsOf('unlock'));
    }
    await run.until('go');
    return step('ship');
  },
  async parallel({ step }) {
    const [payment] = await Promise.allSettled([step('pay'), step('slow 1').then(() => step('slow 2'))]);
    if (payment.status === 'rejected') throw payment.reason;
    return payment.value;
  },
  payroll,
  'payroll-stuck-twice': payroll,
  'payroll-retrying': payroll,
  'unique-names': withUniqueNames,
  'unique-names-retrying': withUniqueNames,
  'shared-names': withSharedNames,
  'shared-names-retrying': withSharedNames,
  async 'lost-race'({ run, step }) {
    await Promise.race([run.until('go'), run.sleep('nap', 1)]);
    await run.until('go');
    return step('ship');
  },
  async parent({ run, step }) {
    await step('reserve');
    await run.child('hotel', Job, 'child', { id: `${run.id}-child` });
    return step('ship');
  },
  child: ({ run, step }) => step('book').then(async () => void (await run.until('go'))),
  async 'first-round'({ run, step }) {
    await step('reserve');
    await run.until('go');
    return run.again('second-round');
  },
  'second-round': ({ step }) => step('ship'),
} satisfies Record<string, (tools: Tools) => Promise<unknown>>;

export type FunctionName = keyof typeof functions;

const feeLimit = { name: 'bank', atOnce: 1 };

export function hostRuns(cluster: ClusterManager, environment: ArchiveEnvironment) {
  const { version } = environment;
  const job = workflow(Job, (run, name) => functions[name as FunctionName](toolsOf(run, environment)));
  // Version 2 requested a fee that never started, because its limit was paused. Version 1 then shipped without it.
  const shipment = workflow(
    Shipment,
    async (run) => {
      const { step } = toolsOf(run, environment);
      const tick = run.sleep('tick', 500);
      await step('charge');
      if (version > 1 && run.version > 1) await run.step('fee', () => {}, { limit: feeLimit });
      await tick;
      await step('ship');
      await run.until('go');
      return step('close');
    },
    { version },
  );
  return {
    jobs: workflows(cluster, job, { shards: 2 }),
    shipments: workflows(cluster, shipment, { shards: 2 }),
  };
}
