// Tests one application on a node of a release and a current node in the same cluster. `releasedPackages` supplies the release.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Undelivered } from '@actor/core';
import { expect, onTestFinished, test, vi } from 'vitest';
import { hasPostgres, PostgresServer } from '../../../packages/postgres/test/server.int.ts';
import * as current from '../packages.mjs';
import { releasedPackages } from '../programs.mjs';
import { hostCheckout } from './checkout.ts';

type Packages = typeof current;

/** Each node builds the application from its own packages, as it does in a rolling deploy. */
function walletEntity(
  { core: { ask, collection, durable, message, protocol, refuse, tell } }: Packages,
  nodeName: string,
) {
  const Wallet = protocol('wallet', {
    pay: tell<{ to: string; amount: number }>(),
    credit: tell<number, { tooLarge: void }>(),
    bounced: tell<Undelivered<number, { tooLarge: void }>>(),
    creditLater: ask<number, void>(),
    read: ask<void, { balance: number; log: string[] }>(),
    owner: ask<void, string>(),
  });
  const Log = collection<string>('log');
  return durable(Wallet, {
    state: () => ({ balance: 0 }),
    apply: (state, amount: number) => void (state.balance += amount),
    on: {
      pay(ctx, { to, amount }) {
        ctx.outbox(Wallet, to).tell.credit(amount, { onFailure: 'bounced' });
        ctx.collection(Log).append(`paid ${amount}`);
        // Several events are stored differently from a lone one.
        ctx.record(-amount - 1);
        ctx.record(1);
      },
      credit(ctx, amount) {
        ctx.record(amount);
        if (amount > 100) throw refuse(Wallet, 'tooLarge');
      },
      bounced(ctx, { payload, failure }) {
        ctx.collection(Log).append(`${failure.reason} ${payload}`);
        ctx.record(payload);
      },
      creditLater: (ctx, amount) => ctx.remind('credit', { afterMs: 100 }, message('credit', amount)),
      read: async (ctx) => ({
        balance: ctx.state.balance,
        log: (await ctx.collection(Log).range()).items.map(({ value }) => value),
      }),
      owner: () => nodeName,
    },
  });
}

async function startNode(
  packages: Packages,
  nodeName: string,
  { connectionString, dir }: { connectionString: string | undefined; dir: string },
  joinAddress?: string,
) {
  const db =
    connectionString === undefined
      ? undefined
      : packages.postgres.postgres({ connectionString, keepEvents: true });
  const cluster = new packages.cluster.ClusterManager({
    clusterName: 'bank',
    nodeName,
    host: '127.0.0.1',
    port: 0,
    joinAddresses: joinAddress === undefined ? [] : [joinAddress],
    transport: packages.transportTcp.tcp({ insecure: true }),
    consensus:
      db?.consensus ??
      packages.raft.raft({ storage: packages.raft.fileStorage({ dir: join(dir, nodeName) }) }),
    ...(db && { discovery: db.discovery }),
    logger: packages.core.silentLogger,
  });
  onTestFinished(() => cluster.stop({ deadlineMs: 2_000 }));
  await cluster.start();
  const store = db?.state ?? packages.cluster.replicatedState();
  const host = () => cluster.entities(walletEntity(packages, nodeName), { store, shards: 6 });
  /** Replicates the store without hosting wallets. */
  const joinStore = () =>
    cluster.entities(
      packages.core.durable(packages.core.protocol('other', {}), { state: () => ({}), on: {} }),
      {
        store,
        shards: 1,
      },
    );
  return { cluster, host, joinStore, hostCheckout: () => hostCheckout(packages, cluster, store) };
}

async function startPostgres(): Promise<string> {
  const server = new PostgresServer();
  onTestFinished(() => server.remove());
  await server.start();
  return server.connectionString;
}

export function testPackages(release: string): void {
  test.for(['Raft', 'PostgreSQL'])(
    'a released and a current node work together on %s, and each takes over the data of the other',
    async (backend, { skip }) => {
      skip(backend === 'PostgreSQL' && !hasPostgres);
      const connectionString = backend === 'PostgreSQL' ? await startPostgres() : undefined;
      const root = mkdtempSync(join(tmpdir(), 'released-packages-'));
      onTestFinished(() => rmSync(root, { recursive: true }));
      const place = { connectionString, dir: mkdtempSync(join(root, 'logs-')) };
      const released = await releasedPackages(release, root);
      const old = await startNode(released, 'old', place);
      const fresh = await startNode(current, 'new', place, old.cluster.address);
      // Raft needs three voters to survive the loss of one.
      if (backend === 'Raft') (await startNode(current, 'third', place, old.cluster.address)).joinStore();
      old.host();
      let wallets = fresh.host();
      const [oldCheckout, freshCheckout] = [old.hostCheckout(), fresh.hostCheckout()];
      const waitFor = <T>(check: () => Promise<T>) => vi.waitFor(check, { timeout: 40_000, interval: 50 });
      const ids = await waitFor(async () => {
        const candidates = Array.from({ length: 24 }, (_, index) => `wallet-${index}`);
        const owners = await Promise.all(candidates.map((id) => wallets.get(id).ask.owner()));
        return ['old', 'new'].map((name) => candidates[owners.indexOf(name)] ?? expect.unreachable());
      });
      const pay = async ({ core }: Packages = current): Promise<void> => {
        for (const [index, id] of ids.entries())
          for (const amount of [index + 1, 500])
            await core
              .reliable(wallets.get(id))
              .tell.pay({ to: ids[1 - index] ?? '', amount }, { key: `pay-${amount}` });
      };
      const read = () => Promise.all(ids.map((id) => wallets.get(id).ask.read()));
      const expected = [
        { balance: 11, log: ['paid 1', 'paid 500', 'refused 500'] },
        { balance: 9, log: ['paid 2', 'paid 500', 'refused 500'] },
      ];

      await pay();
      for (const id of ids) await wallets.get(id).ask.creditLater(10);
      await waitFor(async () => expect(await read()).toEqual(expected));
      if (backend === 'Raft')
        await waitFor(async () =>
          expect(fresh.cluster.inspect().groups.map(({ voters }) => voters.length)).toEqual([3, 3]),
        );
      await freshCheckout.start('mixed');
      await oldCheckout.finish('mixed');
      await oldCheckout.start('upgraded');
      await old.cluster.stop();
      await freshCheckout.finish('upgraded');
      await freshCheckout.start('rolled-back');
      await pay();
      expect(await read()).toEqual(expected);

      const rolledBack = await startNode(released, 'old', place, fresh.cluster.address);
      wallets = rolledBack.host();
      const rolledBackCheckout = rolledBack.hostCheckout();
      await waitFor(read);
      await fresh.cluster.stop();
      await rolledBackCheckout.finish('rolled-back');
      await pay(released);
      expect(await read()).toEqual(expected);
    },
  );
}
