// Strict workflows as an application would write them. `builds.nightly.int.test.ts` compiles this file in several ways.

import { ask, protocol, tell } from '@actor/core';
import { FinalError, type Run, type StepContext, type Workflow, workflow } from '../../src/index.ts';

export const Order = protocol('order', { run: ask<string, unknown>(), approve: tell<string>() });

type OrderRun = Run<typeof Order.messages>;
type Call = (...given: never[]) => Promise<unknown>;
type Wrapper = (call: Call) => Call;

export interface Services {
  /** Calls another system, which may be down. */
  readonly call: (id: string, name: string, key: string) => string;
  readonly log?: { info(text: string): void };
}

/** Returns the body of a step or an undo. */
type Effect = (name: string) => (context: StepContext) => string;

const once = { retry: { max: 0 } };
const seconds = (count: number): number => count * 1_000;

async function remindUntilApproved(run: OrderRun, effect: Effect, wait: () => Promise<{ payload: string }>) {
  for (let reminders = 0; reminders < 5; reminders += 1) {
    const approval = await Promise.race([wait(), run.sleep('patience', seconds(1))]);
    if (approval) return `${approval.payload} after ${reminders} reminders`;
    await run.step('remind', effect('remind'));
    // The approval arrives during this sleep, when only waits that have lost their race could take it.
    await run.sleep('pause', seconds(4));
  }
  return 'never approved';
}

/** The input of a run selects one of these functions. */
const functions = {
  async shipping(run, effect, { log }) {
    await run.step('hold', effect('hold'));
    let hasShipped = false;
    try {
      await run.step('ship', effect('ship'), once);
      hasShipped = true;
    } catch (error) {
      await run.step('alert', effect('alert'));
      throw error;
    } finally {
      log?.info('settling');
      for (const name of [hasShipped ? 'capture' : 'release', 'unlock']) await run.step(name, effect(name));
    }
    return 'shipped';
  },

  async fallback(run, effect) {
    let method: string;
    try {
      method = await run.step('card', effect('card'), { retry: { max: 0, exhausted: 'throw' } });
    } catch {
      method = await run.step('wallet', effect('wallet'));
    }
    await run.step('ship', effect('ship'), once);
    return method;
  },

  async payroll(run, effect) {
    const declined: string[] = [];
    for (const name of ['ann', 'bob', 'cy', 'dan'])
      try {
        await run.step(
          'pay',
          (context) => (name === 'ann' ? decline() : effect(`pay ${name}`)(context)),
          once,
        );
      } catch (error) {
        if (!(error instanceof FinalError)) throw error;
        declined.push(`${name}: ${error.name} ${error.code}`);
      }
    return declined;
  },

  parallel: (run, effect) =>
    Promise.all(
      ['flight', 'ship', 'hotel'].map(async (name) => {
        await run.step(name, effect(name), once);
        return run.step(`confirm-${name}`, effect(`confirm ${name}`));
      }),
    ),

  async declined(run, effect) {
    await run.step('hold', effect('hold'), { undo: (_, context) => effect('release')(context) });
    await run.sleep('review', seconds(10));
    try {
      await run.step('pay', decline);
    } finally {
      await run.step('unlock', effect('unlock'));
    }
  },

  reminders: (run, effect) => remindUntilApproved(run, effect, () => run.until('approve')),

  remindersWithCatch: (run, effect) =>
    remindUntilApproved(run, effect, () => run.until('approve').catch(() => ({ payload: 'failed' }))),

  remindersWithFinally: (run, effect, { log }) =>
    remindUntilApproved(run, effect, () => run.until('approve').finally(() => log?.info('decided'))),

  /** The helper still awaits a message after it has lost the race, so that message makes the run stuck. */
  async losingHelper(run, effect) {
    const fastTrack = async (): Promise<void> => {
      const { payload } = await run.until('approve');
      await run.step('fast-track', effect(`fast-track ${payload}`));
    };
    await Promise.race([fastTrack(), run.sleep('patience', seconds(1))]);
    await run.sleep('pause', seconds(10));
    return (await run.until('approve', { timeoutMs: seconds(1) }))?.payload ?? 'no second approval';
  },

  async parent(run) {
    const shipped = await run.child('delivery', Order, 'shipping', { id: 'child' });
    try {
      return await run.child('payment', Order, 'declined', { id: 'declined child' });
    } catch (error) {
      return [shipped, (error as Error).cause instanceof FinalError];
    }
  },

  async versioned(run, effect) {
    if (run.version > 1) await run.step('check', effect('check'));
    await run.step('hold', effect('hold'));
    await run.until('approve');
    if (run.version > 1) await run.step('insure', effect('insure'));
    return run.version;
  },
} satisfies Record<string, (run: OrderRun, effect: Effect, services: Services) => Promise<unknown>>;

export const inputs: string[] = Object.keys(functions);

function decline(): never {
  throw new FinalError('The card was declined.', { code: 'declined' });
}

const endSpan = (): void => {};

const wrappers = {
  helper:
    (call) =>
    (...given) =>
      call(...given),
  awaiter:
    (call) =>
    async (...given) => {
      try {
        return await call(...given);
      } finally {
        endSpan();
      }
    },
  subscriber:
    (call) =>
    (...given) => {
      const promise = call(...given);
      promise.then(endSpan, endSpan);
      return promise;
    },
  finalizer:
    (call) =>
    (...given) =>
      call(...given).finally(endSpan),
} satisfies Record<string, Wrapper>;

export type Tracing = 'none' | keyof typeof wrappers;

/** Wraps the calls on `run`. A wrapper that subscribes to the value of `run.until` would take its message, so that call gets `finally`. */
function traceRun(run: OrderRun, tracing: keyof typeof wrappers): OrderRun {
  return new Proxy(run, {
    get(_, name) {
      const value: unknown = Reflect.get(run, name);
      if (typeof value !== 'function') return value;
      const wrap = wrappers[name === 'until' && tracing !== 'helper' ? 'finalizer' : tracing];
      return wrap(value.bind(run) as Call);
    },
  });
}

export function defineWorkflow(
  services: Services,
  version: number,
  tracing: Tracing,
): Workflow<typeof Order.messages> {
  const body = (run: OrderRun, input: string): Promise<unknown> =>
    functions[input as keyof typeof functions](
      tracing === 'none' ? run : traceRun(run, tracing),
      (name) =>
        ({ key }) =>
          services.call(run.id, name, key),
      services,
    );
  const traced = tracing === 'none' ? body : (wrappers[tracing](body) as typeof body);
  return workflow(Order, traced, { version });
}
