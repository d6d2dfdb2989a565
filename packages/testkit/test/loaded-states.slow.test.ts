// Tests that an entity loads the state that its callers have seen, with a store that holds JSON and after a deploy.

import { ask, collection, durable, protocol, reliable, tell, type StateStoreFactory } from '@actor/core';
import { describe, expect, test } from 'vitest';
import type { ClusterManager } from '@actor/cluster';
import { fakePostgres, testCluster } from '../src/index.ts';

type Roles = Record<string, string | undefined>;
interface State {
  roles: Roles;
  history: Roles[];
  note?: string | undefined;
}

const Changes = collection<Roles>('changes');
const Team = protocol('team', { change: ask<Roles>(), read: ask<void, unknown>() });
const state = (): State => ({ roles: { ada: 'owner', bob: 'guest' }, history: [], note: undefined });
const apply = (team: State, change: Roles): void => {
  Object.assign(team.roles, change);
  team.history.push({ ...change, size: String(Object.keys(team.roles).length) });
};
const revoke = (team: State, change: Roles): void => {
  for (const user of Object.keys(change)) team.roles[user] = undefined;
  team.history.push({ before: team.note });
};
const read = (ctx: { readonly state: State }): State => ctx.state;
const index = {
  fields: ({ roles }: State) => ({ size: Object.keys(roles).length }),
  lists: [['size']],
} as const;
const settings = { nodes: 1, seed: 1 };

const teams = {
  'durable()': durable(Team, { state, on: { change: (ctx, change) => apply(ctx.state, change), read } }),
  'durable() with events': durable(Team, {
    state,
    apply,
    on: { change: (ctx, change) => ctx.record(change), read },
  }),
  'durable() whose apply sets it': durable(Team, {
    state,
    apply: revoke,
    on: { change: (ctx) => ctx.record({ bob: 'revoked' }), read },
  }),
};

describe('an undefined field in a store that holds JSON', () => {
  test.each(Object.entries(teams))(
    'leaves the state, its load and its index row equal: %s',
    async (_, team) => {
      const store = fakePostgres().state;
      const host = (cluster: ClusterManager) => cluster.entities(team, { store, shards: 1, index });
      await testCluster({ ...settings, host }, async (cluster) => {
        for (const change of [{ eve: 'guest' }, { bob: undefined }, { eve: undefined }]) {
          await cluster.app.get('red').ask.change(change);
          const confirmed = structuredClone(await cluster.app.get('red').ask.read()) as State;
          if ('eve' in change && change.eve !== undefined) continue;
          await cluster.crash();
          expect(await cluster.app.get('red').ask.read()).toStrictEqual(confirmed);
          expect(await cluster.app.count({ where: index.fields(confirmed) })).toBe(1);
        }
      });
    },
  );

  test('is absent from a migrated state, stays in an item, and setting it creates no entity', async () => {
    const store = fakePostgres().state;
    const migrated = durable(Team, {
      state,
      migrate: { 1: { state: (old: State): State => ({ ...old, note: undefined }) } },
      on: {
        change: (ctx, change) => void Object.assign(ctx.state.roles, change),
        async read(ctx) {
          ctx.collection(Changes).put('last', { bob: undefined });
          return [Object.keys(ctx.state), await ctx.collection(Changes).get('last')];
        },
      },
    });
    const host = (team: typeof migrated) => (cluster: ClusterManager) =>
      cluster.entities(team, { store, shards: 1, index });
    await testCluster({ ...settings, host: host(teams['durable()']) }, async (before) => {
      await before.app.get('red').ask.change({ eve: 'guest' });
      const { app } = await before.deploy(host(migrated));
      expect(await app.get('red').ask.read()).toStrictEqual([['roles', 'history'], { bob: undefined }]);
      await app.get('blue').ask.change({ eve: undefined });
      expect(await app.count({ where: { size: 2 } })).toBe(0);
    });
  });
});

describe('an entity with apply', () => {
  const Wallet = protocol('wallet', { pay: ask<number>(), cents: ask<void, number>() });
  const release = (create: () => { cents: number }) => (cluster: ClusterManager, store: StateStoreFactory) =>
    cluster.entities(
      durable(Wallet, {
        state: create,
        apply: (wallet, paid: number) => void (wallet.cents -= paid),
        on: {
          pay: (ctx, paid) => ctx.record(paid),
          cents: (ctx) => ctx.state.cents,
        },
      }),
      { store, shards: 1 },
    );

  test('keeps its state if a deploy changes state()', async () => {
    await testCluster({ ...settings, host: release(() => ({ cents: 100 })) }, async (before) => {
      await before.app.get('ada').ask.pay(80);
      const { app } = await before.deploy(release(() => ({ cents: 0 })));
      expect([await app.get('ada').ask.cents(), await app.get('bob').ask.cents()]).toEqual([20, 0]);
    });
  });

  test('a crash before its first event is stored does not turn the retry into a duplicate', async () => {
    const Receipts = collection<number>('receipts');
    const Payer = protocol('payer', { pay: tell<number>(), cents: ask<void, number>() });
    const payer = durable(Payer, {
      state: () => ({ cents: 100 }),
      apply: (wallet, paid: number) => void (wallet.cents -= paid),
      on: {
        pay(ctx, paid) {
          ctx.collection(Receipts).put('last', paid);
          ctx.record(paid);
        },
        cents: (ctx) => ctx.state.cents,
      },
    });
    const host = (cluster: ClusterManager, store: StateStoreFactory) =>
      cluster.entities(payer, { store, shards: 1 }).get('ada');
    await testCluster({ host, standalone: true, crashes: true }, async (t) => {
      await t.withCrashes(() => reliable(t.app).tell.pay(80, { key: 'order-1' }), { rerun: true });
      expect(await t.app.ask.cents()).toBe(20);
    });
  });
});
