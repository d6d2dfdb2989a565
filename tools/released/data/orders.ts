// The workflows of the fixtures that use the history fields which release 7561df54 doesn't write.
// Stored runs are replayed against this code, so add new scenarios and leave the existing names and steps as they are.

import type { ClusterManager } from '@actor/cluster';
import { ask, protocol, type StateStoreFactory, tell } from '@actor/core';
import { type Run, workflow, workflows } from '@actor/workflow';
import { type Environment, fail, noRetry, stepBody } from './application.ts';

const Order = protocol('order', {
  run: ask<string, string>(),
  approve: tell<string>(),
  note: tell<string>(),
});
/** No node hosts refunds before version 3, so their starts wait in the outbox. */
export const Refund = protocol('refund', { run: ask<string, string>() });

export const pausedLimit = { name: 'courier', atOnce: 1 };
/** Together, these results exceed what a run stores in its own state. */
const largeResults = { count: 7, length: 90_000 };

/** The input of an order selects its scenario. */
async function runOrder(
  environment: Environment,
  run: Run<typeof Order.messages>,
  input: string,
): Promise<string> {
  const body = (name: string, fault?: () => Promise<never>) => stepBody(environment, run.id, name, fault);
  const approval = async (): Promise<string> => (await run.until('approve')).payload;

  await run.step('reserve', body('reserve'));
  switch (input) {
    case 'signed': {
      run.progress({ percent: 50 });
      const senders = [(await run.until('note')).sentBy, (await run.until('approve')).sentBy];
      return [run.startedBy, ...senders, (await run.until('note')).sentBy].join();
    }
    case 'paged': {
      let text = '';
      for (let index = 0; index < largeResults.count; index += 1)
        text += await run.step(`load-${index}`, async (context) => {
          await body('charge')(context);
          return String(index).repeat(largeResults.length);
        });
      return `${await approval()},${text.length},${[...new Set(text)].join('')}`;
    }
    case 'late':
      await Promise.race([(async () => (await run.until('note')).payload)(), run.sleep('deadline', 1)]);
      return approval();
    case 'detaching':
      void run.child('helper', Order, 'waiting', { id: `${run.id}-child` }).catch(() => {});
      await run.until('note');
      return run.again('waiting');
    // The retry fails too. A run that is not strict then requests `alert` again, and is stuck with WORKFLOW_CHANGED.
    case 'retried':
      try {
        return await run.step('work', body('work', fail), noRetry);
      } catch (error) {
        await run.step('alert', body('alert'));
        throw error;
      }
    case 'paused':
      return run.step('deliver', body('deliver'), { limit: pausedLimit });
    case 'waiting':
      return approval();
    default:
      return input;
  }
}

export function installOrders(cluster: ClusterManager, store: StateStoreFactory, environment: Environment) {
  const options = { store, stateLoss: 'accepted', shards: 4 } as const;
  const order = workflow(Order, (run, input) => runOrder(environment, run, input));
  const refund = workflow(Refund, (run, input) => run.step('work', stepBody(environment, run.id, input)));
  return {
    orders: workflows(cluster, order, options),
    refunds: environment.version === 3 ? workflows(cluster, refund, options) : undefined,
  };
}
