// Failed reminders: `status` reports them, and the occurrence that has failed is handled once after the repair.
import assert from 'node:assert/strict';
import { ask, durable, message, protocol, reliable, tell } from '@actor/core';
import { hostWithoutFeature } from '../earlier-code.ts';
import { assertTexts } from '../model.ts';
import type { Row } from '../row.ts';

type Bill = { name: string; text: string; isFaulty: boolean };

const periodMs = 10_000;
const state = () => ({ texts: [] as string[], skipped: [] as string[] });
const Plan = protocol('renewal', {
  set: ask<Bill>(),
  renew: tell<Bill & { setMs: number }>(),
  read: ask<void, ReturnType<typeof state>>(),
});
const plan = durable(Plan, {
  state: (_: { isFixed: boolean }) => state(),
  on: {
    set: (ctx, bill) =>
      ctx.remind(bill.name, { cron: '*/10 * * * * *' }, message('renew', { ...bill, setMs: ctx.now() })),
    async renew(ctx, { name, text, isFaulty, setMs }) {
      if (isFaulty && !ctx.args.isFixed) throw new Error('the price is missing');
      const { dueMs = Infinity } = (await ctx.reminders()).find((one) => one.name === name) ?? {};
      if (dueMs > setMs + periodMs + 1_000) ctx.state.skipped.push(name);
      ctx.state.texts.push(text);
      ctx.forget(name);
    },
    read: (ctx) => ctx.state,
  },
});

export const failedReminders: Row = {
  feature: 'failed-reminders',
  expectedErrors: { always: [/^renewal.*the price is missing/] },
  create({ operator }) {
    const code = { isFixed: false };
    return {
      entityOf: ({ user }) => ({ type: 'renewal', id: user }),
      hostEarlier: (cluster) => hostWithoutFeature(cluster, 'renewal', state),
      repairs: [
        {
          problem: /of renewal keeps? failing/,
          run() {
            code.isFixed = true;
            return operator.run('work retry --all --type renewal --yes');
          },
        },
      ],
      host(cluster) {
        const plans = cluster.entities(plan, { args: () => code });
        return {
          call: ({ user, id, text, number }) =>
            reliable(plans.get(user)).ask.set({ name: id, text, isFaulty: number === 0 }, { key: id }),
          remove: ({ user }) => plans.delete(user),
          erase: (user) => plans.delete(user),
          async check(user, calls) {
            const { texts, skipped } = await plans.get(user).ask.read();
            assertTexts('the plan', texts, calls);
            assert.deepEqual(skipped, [], 'a first occurrence was dropped');
          },
        };
      },
    };
  },
};
