import type { ClusterManager } from '@actor/cluster';
import {
  ask,
  durable,
  live,
  message,
  protocol,
  refuse,
  reliable,
  type StateStoreFactory,
  tell,
  view,
} from '@actor/core';
import { describe, expect, expectTypeOf, test } from 'vitest';
import { fakePostgres, sleepOn, testCluster } from '../src/index.ts';

const Wallet = protocol('wallet', {
  topUp: ask<number, number>(),
  send: ask<{ to: string; cents: number }, void, { tooMuch: void }>(),
  /** Its handler uses a refusal that it doesn't declare, which makes the message a dead letter. */
  credit: tell<number>(),
  bonusIn: ask<number>(),
  time: ask<void, number>(),
  cents: view<void, number>(),
  balance: ask<void, number>(),
});

let activations = 0;
const wallet = durable(Wallet, {
  state: () => ({ cents: 0 }),
  onStart: () => void (activations += 1),
  views: { cents: ({ state }) => state.cents },
  on: {
    topUp: (ctx, cents) => (ctx.state.cents += cents),
    send(ctx, { to, cents }) {
      ctx.state.cents -= cents;
      ctx.outbox(Wallet, to).tell.credit(cents);
    },
    credit(ctx, cents) {
      if (cents > 1_000) throw refuse(Wallet, 'tooMuch');
      ctx.state.cents += cents;
    },
    bonusIn: (ctx, afterMs) => ctx.remind('bonus', { afterMs }, message('credit', 7)),
    time: (ctx) => ctx.now(),
    balance: (ctx) => ctx.state.cents,
  },
});

const host = (cluster: ClusterManager, store: StateStoreFactory) => ({
  cluster,
  wallets: cluster.entities(wallet, {
    store,
    index: { fields: ({ cents }) => ({ cents }), lists: [['cents']] },
  }),
});

const WalletV2 = protocol('wallet', { topUp: ask<number, number>(), topUps: ask<void, number>() });
const hostV2 = (additive: boolean) => (cluster: ClusterManager, store: StateStoreFactory) => {
  const walletV2 = durable(WalletV2, {
    state: () => ({ cents: 0, topUps: 0 }),
    migrate: { 1: { state: (old: { cents: number }) => ({ ...old, topUps: 1 }), additive } },
    on: {
      topUp(ctx, cents) {
        ctx.state.topUps += 1;
        return (ctx.state.cents += cents);
      },
      topUps: (ctx) => ctx.state.topUps,
    },
  });
  return { cluster, wallets: cluster.entities(walletV2, { store }) };
};

describe('testCluster', () => {
  test('state, outbox messages, reminders, queries and views survive a crash', () =>
    testCluster({ host }, async (t) => {
      await t.app.wallets.get('ada').ask.topUp(500);
      await t.app.wallets.get('ada').ask.bonusIn(60_000);
      await t.app.wallets.get('ada').ask.send({ to: 'bob', cents: 100 });
      const dueMs = t.now() + 60_000;
      await t.crash();
      await t.sleep(dueMs - t.now() - 1_000);
      expect(await t.app.wallets.get('ada').ask.balance()).toBe(400);
      await t.sleep(2_000);
      expect(await live(t.app.wallets.get('ada')).cents().get()).toBe(407);
      const { items } = await t.app.wallets.find({ orderBy: 'cents' });
      expect(items).toMatchObject([
        { id: 'bob', cents: 100 },
        { id: 'ada', cents: 407 },
      ]);
    }));
});

describe('testCluster with restarts and failures', () => {
  test('skip() passes a month at once, and a restarted node keeps the new time', () =>
    testCluster({ host }, async (t) => {
      const monthMs = 30 * 86_400_000;
      await t.app.wallets.get('ada').ask.bonusIn(monthMs);
      await t.skip(monthMs);
      expect(await t.app.wallets.get('ada').ask.balance()).toBe(7);
      await t.crash();
      expect(Math.abs((await t.app.wallets.get('ada').ask.time()) - t.now())).toBeLessThan(1_000);
    }));

  test.each([1, 3])(
    'with %i node(s), skip() keeps the leases, so an entity stays active until it is idle',
    (nodes) =>
      testCluster({ host, nodes }, async (t) => {
        await t.app.wallets.get('ada').ask.topUp(500);
        const before = activations;
        await t.skip(100_000);
        expect(await t.app.wallets.get('ada').ask.balance()).toBe(500);
        expect(activations).toBe(before);
        await t.skip(86_400_000);
        expect(await t.app.wallets.get('ada').ask.balance()).toBe(500);
        expect(activations).toBe(before + 1);
      }),
  );

  test.each([1, 3])('with %i node(s), crash() kills the owner', (nodes) =>
    testCluster({ host, nodes }, async (t) => {
      await t.app.wallets.get('ada').ask.topUp(500);
      const before = activations;
      await t.crash();
      expect(await t.app.wallets.get('ada').ask.balance()).toBe(500);
      expect(activations).toBe(before + 1);
    }),
  );

  test('a standalone node has no peers or leader, and fires a reminder after a crash and a skip()', async () => {
    await testCluster({ host, standalone: true }, async (t) => {
      await t.app.wallets.get('ada').ask.bonusIn(86_400_000);
      await t.crash();
      await t.skip(86_400_000);
      expect(await t.app.wallets.get('ada').ask.balance()).toBe(7);
      expect([t.app.cluster.members().length, t.app.cluster.leader()]).toEqual([1, undefined]);
    });
    await expect(testCluster({ host, standalone: true, nodes: 3 }, () => {})).rejects.toThrow(
      'must be 1 with standalone',
    );
  });

  test('crash(name) restarts only that node', async () => {
    const starts: unknown[] = [];
    await testCluster(
      { host: (cluster, store) => (starts.push(cluster), host(cluster, store)) },
      async (t) => {
        const ada = t.app.wallets.get('ada');
        await ada.ask.topUp(500);
        await t.crash('node-2');
        expect(await ada.ask.balance()).toBe(500);
        await expect(t.crash('node-4')).rejects.toThrow('The nodes are node-1, node-2, node-3');
      },
    );
    expect(starts).toHaveLength(4);
  });

  test('a deploy migrates the state, and an additive step can be rolled back', () =>
    testCluster({ host }, async (t) => {
      await t.app.wallets.get('ada').ask.topUp(500);
      const v2 = await t.deploy(hostV2(true));
      expectTypeOf(v2.app.wallets.get('ada').ask).toHaveProperty('topUps');
      expect(await v2.app.wallets.get('ada').ask.topUp(1)).toBe(501);
      const v1 = await v2.deploy(host, { appVersion: '1' });
      expect(await v1.app.wallets.get('ada').ask.topUp(1)).toBe(502);
      const v3 = await v1.deploy(hostV2(true));
      expect(await v3.app.wallets.get('ada').ask.topUps()).toBe(2);
      expect(v3.app.cluster.inspect().appVersion).toBe('3');
    }));

  test('the rollback of an additive step does not leave all entities to the last node', () =>
    testCluster({ host: hostV2(true) }, async (t) => {
      await t.deploy(host, { nodes: ['node-1', 'node-2'] });
      await t.sleep(30_000);
      await Promise.all(Array.from({ length: 60 }, (_, id) => t.app.wallets.get(`${id}`).ask.topUp(1)));
      const { appVersion, entities } = t.app.cluster.inspect();
      expect(appVersion).toBe('1');
      expect(entities[0]?.count).toBeLessThan(30);
    }));

  test('a rollback fails if the old code cannot read the new state', async () => {
    const run = testCluster({ host, nodes: 1, seed: 5 }, async (t) => {
      const v2 = await t.deploy(hostV2(false));
      await v2.app.wallets.get('ada').ask.topUp(1);
      await t.deploy(host, { appVersion: '1' });
      await t.app.wallets.get('ada').ask.balance();
    });
    await expect(run).rejects.toThrow(/With seed 5, .*version 2/s);
  });

  test('after a deploy to some nodes, each handle calls through a node of its version', () =>
    testCluster({ host }, async (t) => {
      const v2 = await t.deploy(hostV2(true), { nodes: ['node-3'] });
      expect([t, v2].map(({ app }) => app.cluster.inspect().appVersion)).toEqual(['1', '2']);
      await t.app.wallets.get('ada').ask.topUp(1);
      expect(await v2.app.wallets.get('ada').ask.topUp(1)).toBe(2);
    }));

  test('calls during a deploy succeed and take effect once', () =>
    testCluster({ host }, async (t) => {
      const progress = { isDeployed: false, calls: 0 };
      const deploy = t.deploy(hostV2(true)).then(() => (progress.isDeployed = true));
      while (!progress.isDeployed) {
        progress.calls += 1;
        const key = `${progress.calls}`;
        expect(await reliable(t.app.wallets.get('ada')).ask.topUp(1, { key })).toBe(progress.calls);
        await t.sleep(50);
      }
      await deploy;
      expect(progress.calls).toBeGreaterThan(20);
    }));

  test('a deploy whose code throws at startup fails the test', async () => {
    const broken = (): never => {
      throw new Error('PRICE is not set');
    };
    await expect(testCluster({ host, nodes: 1 }, (t) => t.deploy(broken))).rejects.toThrow(
      /seed 1.*PRICE is not set/,
    );
  });

  test.each(['crash', 'deploy'])('a ref from before a %s fails with advice', async (restart) => {
    const run = testCluster({ host, nodes: 1 }, async (t) => {
      const ada = t.app.wallets.get('ada');
      await (restart === 'crash' ? t.crash() : t.deploy(host));
      await reliable(ada).ask.topUp(1, { key: 'a' });
    });
    await expect(run).rejects.toThrow('take it from test.app again');
  });

  test('a hang fails at timeoutMs, which does not count sleeps', async () => {
    const run = testCluster({ host, nodes: 1, seed: 9, timeoutMs: 10_000 }, async (t) => {
      await Promise.all([t.sleep(20_000), t.sleep(15_000)]);
      await new Promise(() => {});
    });
    await expect(run).rejects.toThrow('With seed 9, after 30000 simulated ms: The test is still waiting');
  });

  test('a dead letter fails the test unless it is expected', async () => {
    const run = (expectedErrors: RegExp[]) =>
      testCluster({ host, nodes: 1, expectedErrors }, (t) =>
        t.app.wallets.get('ada').ask.send({ to: 'bob', cents: 5_000 }),
      );
    await expect(run([])).rejects.toThrow('1 dead letter');
    await run([/dead letter/]);
  });

  test('a handler that throws in the background fails the test', async () => {
    const alarm = durable(protocol('alarm', { set: ask(), ring: tell() }), {
      state: () => ({}),
      on: {
        set: (ctx) => ctx.remind('ring', { afterMs: 1_000 }, message('ring')),
        ring() {
          throw new Error('a bug');
        },
      },
    });
    const run = testCluster({ host: (cluster, store) => cluster.entities(alarm, { store }), nodes: 1 }, (t) =>
      t.app.get('a').ask.set(),
    );
    await expect(run).rejects.toThrow(/error: alarm\/a: .*a bug/);
  });

  test('an async host that rejects fails the test', async () => {
    const run = testCluster({ host: () => Promise.reject(new Error('no config')), nodes: 1 }, () => {});
    await expect(run).rejects.toThrow('no config');
  });

  test('an outbox message that no node can deliver fails the test', async () => {
    const Sender = protocol('sender', { send: ask() });
    const sender = durable(Sender, {
      state: () => ({}),
      on: { send: (ctx) => ctx.outbox(Wallet, 'bob').tell.credit(1) },
    });
    const run = testCluster(
      { host: (cluster, store) => cluster.entities(sender, { store }), nodes: 1 },
      (t) => t.app.get('a').ask.send(),
    );
    await expect(run).rejects.toThrow('wallet/bob: an outbox message is undelivered');
  });

  test('the store of fakePostgres() survives a crash and a deploy', async () => {
    const db = fakePostgres();
    const order = durable(protocol('order', { pay: ask<number, number>() }), {
      state: () => ({ paid: 0 }),
      on: {
        pay(ctx, cents) {
          db.onCommit(ctx, (tx) => tx.query('insert into invoice values ($1)', [cents]));
          return (ctx.state.paid += cents);
        },
      },
    });
    const hostOrders = (cluster: ClusterManager) => cluster.entities(order, { store: db.state });
    await testCluster({ host: hostOrders, nodes: 2 }, async (t) => {
      await t.app.get('7').ask.pay(1);
      await t.crash();
      await t.deploy(hostOrders);
      expect(await t.app.get('7').ask.pay(2)).toBe(3);
    });
    expect(db.committed.map(({ values }) => values)).toEqual([[1], [2]]);
  });

  test('host can have an optional third parameter of its own', () =>
    testCluster({ host: (_cluster, _store, price: number = 5) => price, nodes: 1 }, async (t) => {
      expect(t.app).toBe(5);
    }));

  test('a fake sleeps in simulated time, until its signal aborts or its node is killed', () =>
    testCluster({ host: (cluster) => cluster, nodes: 1 }, async (t) => {
      const startMs = t.now();
      await sleepOn(t.app, 1_000);
      const controller = new AbortController();
      const aborted = sleepOn(t.app, 60_000, controller.signal);
      controller.abort('stopped');
      await expect(aborted).rejects.toBe('stopped');
      await expect(sleepOn(t.app, 60_000, controller.signal)).rejects.toBe('stopped');
      expect(t.now() - startMs).toBeCloseTo(1_000, -1);
      await expect(sleepOn(t.app, -1)).rejects.toMatchObject({ code: 'ACTOR_CONFIG_INVALID' });
      const killed = sleepOn(t.app, 1_000).then(() => 'woke');
      await t.crash();
      expect(await Promise.race([killed, t.sleep(2_000)])).toBeUndefined();
    }));

  test('the seed determines the run', async () => {
    const timesOf = async (seed: number): Promise<number[]> => {
      const times: number[] = [];
      await testCluster({ host, nodes: 2, seed }, async (t) => {
        for (const step of [() => t.crash(), () => t.deploy(host)]) {
          await step();
          times.push(await t.app.wallets.get('ada').ask.time());
        }
      });
      return times;
    };
    const first = await timesOf(3);
    expect(await timesOf(3)).toEqual(first);
    expect(await timesOf(4)).not.toEqual(first);
  });
});
