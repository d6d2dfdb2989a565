// Runs with messages: a run takes each message once and in order, whether it arrives before or during the wait.
import { ask, protocol, tell } from '@actor/core';
import { workflow, WorkflowError, workflows } from '@actor/workflow';
import { Provider } from '../provider.ts';
import type { Row } from '../row.ts';
import { assertRunsEnded, eraseRuns, removeRun } from '../runs.ts';

const Order = protocol('order', { run: ask(), part: tell<string>() });
const order = workflow(Order, async (run, _, provider: Provider) => {
  const first = await run.until('part');
  await run.sleep('pause', 4_000);
  const second = await run.until('part');
  await run.step('send', ({ key }) => provider.request(key, first.payload + second.payload));
});

export const runMessages: Row = {
  feature: 'run-messages',
  create(world) {
    const provider = new Provider(world);
    return {
      entityOf: ({ id }) => ({ type: 'order', id }),
      hostEarlier: () => ({}),
      host(cluster) {
        const orders = workflows(cluster, order, { args: () => provider });
        return {
          async call({ user, id, text }) {
            const run = orders.get(id);
            await run.start(undefined, { subject: user });
            try {
              await run.tell.part(text.slice(0, 3), { key: 'first' });
              await run.tell.part(text.slice(3), { key: 'second' });
            } catch (error) {
              if (!(error instanceof WorkflowError && error.code === 'WORKFLOW_ENDED')) throw error;
            }
          },
          remove: (call) => removeRun(orders, call),
          erase: (user) => eraseRuns(user, orders),
          async check(user, calls) {
            await assertRunsEnded(user, orders);
            provider.check(calls);
          },
        };
      },
    };
  },
};
