// A shop in three builds. The faulty one can't migrate a customer with a single name, and adds a step that only old runs have passed.

import { defineApp } from '@actor/cluster';
import { ask, durable, message, protocol, tell } from '@actor/core';
import { workflow, workflows } from '@actor/workflow';

const Customer = protocol('customer', { register: ask<string>(), pay: ask<number, number>(), bill: tell() });
const Order = protocol('order', { run: ask<string, string>(), packed: tell(), shipped: tell() });

type Build = 'old' | 'faulty' | 'fixed';

function defineCustomer(build: Build) {
  const initialOf = (name: string) =>
    name
      .split(' ')
      .at(build === 'faulty' ? 1 : -1)!
      .charAt(0);
  return durable(Customer, {
    state: () => ({ name: '', cents: 0, visits: [] as object[], ...(build !== 'old' && { initial: '' }) }),
    ...(build !== 'old' && {
      migrate: {
        1: {
          state: (old: { name: string; cents: number; visits: object[] }) => ({
            ...old,
            initial: initialOf(old.name),
          }),
        },
      },
    }),
    on: {
      register(ctx, name) {
        ctx.state.name = name;
        ctx.state.visits = Array.from({ length: 8 }, (_, at) => ({
          page: `/products/${at}`,
          atMs: ctx.now(),
        }));
        if (ctx.entityId.endsWith('0')) ctx.remind('bill', { cron: '0 3 * * *' }, message('bill'));
      },
      pay: (ctx, cents) => (ctx.state.cents += cents),
      bill: (ctx) => void (ctx.state.cents += 1),
    },
  });
}

const defineOrder = (build: Build) =>
  workflow(
    Order,
    async (run, customerId) => {
      await run.entities(Customer).get(customerId).ask.pay(500);
      if ((await run.until('packed', { timeoutMs: 3 * 86_400_000 })) === undefined) return 'expired';
      if (build === 'faulty' || (build === 'fixed' && run.since(2))) await run.step('weigh', () => 2);
      await run.step('label', () => `parcel for ${customerId}`);
      await run.until('shipped');
      return 'shipped';
    },
    { version: build === 'fixed' ? 2 : 1 },
  );

export const shop = (build: Build) =>
  defineApp((cluster) => ({
    customers: cluster.entities(defineCustomer(build)),
    orders: workflows(cluster, defineOrder(build)),
  }));

/** One customer in 10,000 has a single name. One in 20 has an open order, and every fifth of those is packed. */
export async function fillShop(
  { customers, orders }: ReturnType<ReturnType<typeof shop>>,
  count: number,
): Promise<void> {
  const add = async (number: number): Promise<void> => {
    await customers.get(`c${number}`).ask.register(number % 10_000 === 77 ? 'Cher' : 'Ada Lovelace');
    if (number % 20 !== 0) return;
    const order = orders.get(`o${number}`);
    await order.start(`c${number}`);
    if (number % 100 === 0) await order.tell.packed();
  };
  for (let from = 0; from < count; from += 50)
    await Promise.all(Array.from({ length: 50 }, (_, at) => add(from + at)));
}
