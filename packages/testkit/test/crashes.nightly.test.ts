import { type ClusterManager, defineApp } from '@actor/cluster';
import { ask, durable, memoryStateStore, protocol, type StateStoreFactory, tell } from '@actor/core';
import { describe, expect, test } from 'vitest';
import { type FakePostgres, fakePostgres, type TestCluster, testCluster } from '../src/index.ts';

const Wallet = protocol('wallet', {
  send: ask<void, string>(),
  credit: tell(),
  balance: ask<void, number>(),
});
type Transfer = 'outbox' | 'plain tell';

/** Each transfer goes to a new wallet with a random id. */
const walletsWith = (transfer: Transfer, db?: FakePostgres) =>
  durable(Wallet, {
    state: () => ({ cents: 0 }),
    on: {
      send(ctx) {
        const to = crypto.randomUUID();
        ctx.state.cents -= 30;
        db?.onCommit(ctx, (tx) => tx.query('insert into transfer values ($1)', [to]));
        if (transfer === 'outbox') ctx.outbox(Wallet, to).tell.credit();
        else ctx.afterCommit(() => ctx.entities(Wallet).get(to).as(Wallet).tell.credit());
        return to;
      },
      credit: (ctx) => void (ctx.state.cents += 30),
      balance: (ctx) => ctx.state.cents,
    },
  });
const appWith = (transfer: Transfer, db?: FakePostgres) =>
  defineApp((cluster) => cluster.entities(walletsWith(transfer, db)));
type Wallets = ReturnType<ReturnType<typeof appWith>>;
const send = (t: TestCluster<Wallets>) => t.withCrashes(() => t.app.get('ada').ask.send());

let db = fakePostgres();
const onFakePostgres = (transfer: Transfer) => ({
  beforeEach: () => void (db = fakePostgres()),
  host: (cluster: ClusterManager) => appWith(transfer, db)(cluster, db.state),
});

/** Checks that ada has paid exactly the transfers that SQL has recorded, and that they have arrived. */
async function checkLedger(wallets: Wallets): Promise<void> {
  expect(await wallets.get('ada').ask.balance()).toBe(0 - 30 * db.committed.length);
  for (const { values } of db.committed)
    expect(await wallets.get(values[0] as string).ask.balance()).toBe(30);
}

describe('testCluster with crashes', () => {
  test.each([{}, { standalone: true }, { nodes: 3, seeds: 1 }])(
    'with %o, it crashes around each write to fakePostgres(), and a state commits with its statements',
    async (options) => {
      const seen: unknown[] = [];
      await testCluster({ ...onFakePostgres('outbox'), ...options, crashes: true }, async (t) => {
        const { crash } = await send(t);
        seen.push([crash?.replace(/\/[\da-f-]{36}/, '/ID'), db.committed.length]);
        await checkLedger(t.app);
      });
      expect(seen).toEqual([
        [undefined, 1],
        ['before write 1 of 2 (transaction of wallet/ada)', 0],
        ['after write 1 of 2 (transaction of wallet/ada)', 1],
        ['before write 2 of 2 (save of wallet/ID)', 1],
        ['after write 2 of 2 (save of wallet/ID)', 1],
      ]);
    },
  );

  test('a lost credit fails the test, which names the seed and the write', async () => {
    const run = testCluster({ ...onFakePostgres('plain tell'), crashes: true }, async (t) => {
      await send(t);
      await checkLedger(t.app);
    });
    await expect(run).rejects.toThrow(
      /^With seed 1 and a crash after write 1 of 2 \(transaction of wallet\/ada\)/,
    );
  });

  test('it rejects a fakePostgres() that has the data of an earlier repetition', async () => {
    db = fakePostgres();
    const run = testCluster({ host: onFakePostgres('outbox').host, standalone: true, crashes: true }, send);
    await expect(run).rejects.toThrow('Create it in the option beforeEach');
  });
});

describe('the scope of withCrashes', () => {
  const options = { host: appWith('outbox'), standalone: true, crashes: true };

  test('the writes before and after it are no crash points', async () => {
    let repetitions = 0;
    await testCluster(options, async (t) => {
      await t.app.get('before').ask.send();
      await t.drainOutbox();
      await send(t);
      await t.app.get('after').ask.send();
      repetitions += 1;
    });
    expect(repetitions).toBe(5);
  });

  test('an action that sleeps through the crash ends when it uses a node again', async () => {
    let completions = 0;
    await testCluster(options, async (t) => {
      const ada = t.app.get('ada');
      await t.withCrashes(async () => {
        await ada.ask.send();
        await t.sleep(2_000);
        await ada.ask.balance();
        completions += 1;
      });
    });
    expect(completions).toBe(1);
  });

  test('a test that checks no crash fails', async () => {
    const outside = testCluster(options, (t) => t.app.get('ada').ask.send());
    await expect(outside).rejects.toThrow('Make the calls inside test.withCrashes()');
    await expect(testCluster({ ...options, crashes: false }, send)).rejects.toThrow(
      'needs the option crashes',
    );
  });

  test('it rejects a restart by the action', async () => {
    const run = testCluster(options, (t) => t.withCrashes(() => t.crash()));
    await expect(run).rejects.toThrow('Call crash() before or after withCrashes()');
  });
});

describe('a crash test with a second store', () => {
  const cache = durable(protocol('cache', {}), { state: () => ({}), on: {} });
  const hostWith = (other: StateStoreFactory) => (cluster: ClusterManager, store: StateStoreFactory) => {
    cluster.entities(cache, { store: other, stateLoss: 'accepted' });
    return cluster.entities(walletsWith('outbox'), { store });
  };
  const testWith = (host: ReturnType<typeof hostWith>, expectedErrors: RegExp[] = []) =>
    testCluster({ host, standalone: true, crashes: true, expectedErrors }, send);
  const problem = "can't crash at the writes to one of the application's stores";

  test('a durable one is rejected, even if that is expected', async () => {
    const database = () => Object.assign(memoryStateStore()(), { scope: 'cluster' });
    await expect(testWith(hostWith(database), [/can't crash/])).rejects.toThrow(problem);
  });

  test('a durable one is rejected inside a wrapper that also opens the given store', async () => {
    const host = (cluster: ClusterManager, store: StateStoreFactory) => {
      const mirrored: StateStoreFactory = (context) => {
        context.onCreated?.(Object.assign(memoryStateStore()(), { scope: 'cluster' }));
        return store(context);
      };
      return cluster.entities(walletsWith('outbox'), { store: mirrored });
    };
    await expect(testWith(host, [/can't crash/])).rejects.toThrow(problem);
  });

  test('one in memory fails the test, unless that is expected', async () => {
    await expect(testWith(hostWith(memoryStateStore()))).rejects.toThrow(problem);
    await testWith(hostWith(memoryStateStore()), [/can't crash/]);
  });
});
