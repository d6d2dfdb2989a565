// The node process of `deploy.nightly.int.test.ts`. It runs on the latest release or on the current packages, and can open
// the data of the application `archive`.

import { defineApp } from '@actor/cluster';
import { ask, collection, durable, message, protocol, reliable, tell } from '@actor/core';
import { workflow, workflows } from '@actor/workflow';
import { hostRegisters } from '../../data/archive/entities.ts';
import { cluster, serveRequests, store } from './member.ts';

/** How many calls of each kind have taken effect on an account. */
export interface Counts {
  deposits: number;
  keyed: number;
  reminders: number;
  credits: number;
  notes: number;
  orders: number;
}

const Notes = collection<number>('notes');
const Account = protocol('deployed-account', {
  add: ask<keyof Counts, number>(),
  count: tell<keyof Counts>(),
  transfer: ask<string>(),
  note: ask<number, number[]>(),
  read: ask<void, Counts>(),
});
const account = durable(Account, {
  state: (): Counts => ({ deposits: 0, keyed: 0, reminders: 0, credits: 0, notes: 0, orders: 0 }),
  on: {
    add: ({ state }, kind) => (state[kind] += 1),
    count: ({ state }, kind) => void (state[kind] += 1),
    transfer: (ctx, to) => ctx.outbox(Account, to).tell.count('credits'),
    async note(ctx, number) {
      const { items } = await ctx.collection(Notes).range({ limit: 1_000 });
      ctx.state.notes += 1;
      ctx.collection(Notes).append(number);
      return items.map(({ value }) => value);
    },
    read: (ctx) => ({ ...ctx.state }),
  },
});
const Order = protocol('deployed-order', { run: ask<string, number>() });

const app = defineApp({ edition: 2027 }, (host) => {
  const accounts = host.entities(account, { shards: 6, deduplicateForMs: 3_600_000 });
  const order = workflow(
    Order,
    async (run, id) => {
      await run.sleep('wait', 50);
      return run.step('count', ({ key }) => reliable(accounts.get(id)).ask.add('orders', { key }));
    },
    { strict: true },
  );
  const { registers } = hostRegisters(host, { version: 2, perform() {} });
  return { accounts, registers, orders: workflows(host, order, { shards: 6 }) };
});
const { accounts, registers, orders } = app(cluster, { store });

/** The call of a client, with the number of such calls that the client has made, including this one. */
interface Call {
  readonly id: string;
  readonly number: number;
}

const timeout = { timeoutMs: 60_000 };
const handlers = {
  deposits: ({ id }: Call) => accounts.get(id).ask.add('deposits', timeout),
  keyed: ({ id, number }: Call) =>
    reliable(accounts.get(id)).ask.add('keyed', { key: `${number}`, ...timeout }),
  reminders: ({ id, number }: Call) =>
    accounts.remind(id, `${number}`, { afterMs: 3_000 }, message('count', 'reminders'), timeout),
  credits: ({ id }: Call) => accounts.get(`payer-of-${id}`).ask.transfer(id, timeout),
  notes: ({ id, number }: Call) => accounts.get(id).ask.note(number, timeout),
  orders: ({ id, number }: Call) => orders.get(`${id}-${number}`).run(id, timeout),
  async lock({ id }: Call) {
    const lock = await cluster.lock(id, timeout);
    await lock.release();
    return lock.token;
  },
  read: (id: string) => accounts.get(id).ask.read(undefined, timeout),
  register: (id: string) => registers.get(id).ask.read(undefined, timeout),
};
export type RequestName = keyof typeof handlers;

serveRequests(handlers);
