// The node process of `migration.nightly.int.test.ts`. Runs and keys have their default retention. Each request can be
// repeated, because the test kills nodes.

import { defineApp } from '@actor/cluster';
import { ask, durable, protocol, reliable, tell } from '@actor/core';
import { workflow, workflows } from '@actor/workflow';
import { cluster, serveRequests, store } from '../../deploy/member.ts';

const account = durable(
  protocol('account', { add: ask<void, number>(), bump: tell(), read: ask<void, number>() }),
  {
    state: () => ({ total: 0 }),
    on: {
      add: ({ state }) => (state.total += 1),
      bump: ({ state }) => void (state.total += 1),
      read: ({ state }) => state.total,
    },
  },
);

/** The result is the id of the process that ran the step, so it changes if the step runs again. */
const order = workflow(
  protocol('order', { run: ask<{ isWaiting: boolean }, number>(), approve: tell() }),
  async (run, { isWaiting }) => {
    const pid = await run.step('work', () => process.pid);
    if (isWaiting) await run.until('approve');
    return pid;
  },
  { strict: true },
);

const app = defineApp({ edition: 2027 }, (host) => ({
  accounts: host.entities(account),
  orders: workflows(host, order),
}));
const { accounts, orders } = app(cluster, { store });

type Keyed = Readonly<Record<'id' | 'key', string>>;
type Labelled = Readonly<Record<'id' | 'label', string>>;
type Query = NonNullable<Parameters<typeof orders.find>[0]>;

const timeout = { timeoutMs: 120_000 };
serveRequests({
  add: ({ id, key }: Keyed) => reliable(accounts.get(id)).ask.add(undefined, { key, ...timeout }),
  bump: ({ id, key }: Keyed) => reliable(accounts.get(id)).tell.bump(undefined, { key, ...timeout }),
  read: (id: string) => reliable(accounts.get(id)).ask.read(undefined, timeout),
  run: ({ id, label }: Labelled) => orders.get(id).run({ isWaiting: false }, { label, ...timeout }),
  start: ({ id, label }: Labelled) => orders.get(id).start({ isWaiting: true }, { label, ...timeout }),
  approve: (id: string) => orders.get(id).tell.approve(undefined, { key: 'approval', ...timeout }),
  result: (id: string) => orders.get(id).result(timeout),
  find: (query: Query) => orders.find(query, timeout),
  count: (where: Query['where']) => orders.count({ where }, timeout),
});
