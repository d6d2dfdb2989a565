// Stuck runs: `status` reports them, and the operator's retry finishes each without repeating a call that had its key.
import { ask, durable, protocol } from '@actor/core';
import { workflow, workflows } from '@actor/workflow';
import { assertTexts, type Bounds, timesStored } from '../model.ts';
import type { Call, Row } from '../row.ts';
import { assertRunsEnded, eraseRuns, removeRun } from '../runs.ts';

const Purse = protocol('purse', { pay: ask<string>(), read: ask<void, string[]>() });
const purse = durable(Purse, {
  state: () => ({ texts: [] as string[] }),
  on: { pay: (ctx, text) => void ctx.state.texts.push(text), read: (ctx) => ctx.state.texts },
});

const payout = workflow(
  protocol('payout', { run: ask<{ user: string; text: string }>() }),
  (run, { user, text }, bank: { isOpen: boolean }) =>
    run.step(
      'pay',
      async ({ entities, key }) => {
        await entities(Purse).get(user).ask.pay(text, { key });
        if (!bank.isOpen) throw new Error('The bank is closed.');
      },
      { retry: { max: 1 } },
    ),
);

/** A stuck run is never deleted, so a late start finds it. */
const timesPaid = (call: Call): Bounds => (call.reset?.by === 'removal' ? [0, 1] : timesStored(call));

export const stuckRuns: Row = {
  feature: 'stuck-runs',
  expectedErrors: { always: [/^payout.*The bank is closed/] },
  create({ operator }) {
    const bank = { isOpen: false };
    return {
      entityOf: ({ id }) => ({ type: 'payout', id }),
      hostEarlier: () => ({}),
      repairs: [
        {
          problem: /of payout (is|are) stuck/,
          run() {
            bank.isOpen = true;
            return operator.run('workflows retry payout --all --yes');
          },
        },
      ],
      host(cluster) {
        const purses = cluster.entities(purse);
        const payouts = workflows(cluster, payout, { args: () => bank });
        return {
          call: ({ user, id, text }) => payouts.get(id).start({ user, text }, { subject: user }),
          remove: (call) => removeRun(payouts, call),
          async erase(user) {
            await eraseRuns(user, payouts);
            await purses.delete(user);
          },
          async check(user, calls) {
            await assertRunsEnded(user, payouts);
            assertTexts('the purse', await purses.get(user).ask.read(), calls, timesPaid);
          },
        };
      },
    };
  },
};
