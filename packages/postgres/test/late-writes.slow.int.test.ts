// The write with which a load fences an unconfirmed one must change nothing that the database shows.

import { ClusterManager } from '@actor/cluster';
import { ActorError, ask, durable, protocol, silentLogger, type StateStoreFactory } from '@actor/core';
import { memory, memoryFabric } from '@actor/transport-memory';
import { expect, onTestFinished, test } from 'vitest';

import { postgres } from '../src/index.ts';
import { hasPostgres, PostgresServer } from './server.int.ts';

const wallet = durable(protocol('wallet', { add: ask<number, void>(), cents: ask<void, number>() }), {
  state: () => ({ cents: 0 }),
  apply: (state, cents: number) => void (state.cents += cents),
  on: { add: (ctx, cents) => ctx.record(cents), cents: (ctx) => ctx.state.cents },
});

test.skipIf(!hasPostgres)(
  'a late write is rejected after nothing, a snapshot or events',
  async () => {
    const server = new PostgresServer();
    onTestFinished(() => server.remove());
    await server.start();
    const db = postgres({ connectionString: server.connectionString });
    let holdsNext = false;
    let held = async (): Promise<void> => {};
    const delay =
      <A extends unknown[]>(write: (...all: A) => Promise<void>) =>
      async (...all: A) => {
        if (!holdsNext || !String(all[0]).startsWith('wallet/')) return write(...all);
        [holdsNext, held] = [false, () => write(...all)];
        throw new ActorError('ACTOR_STORAGE_IO', 'no reply', { outcome: 'unknown' });
      };
    const store: StateStoreFactory = (context) => {
      const inner = db.state(context);
      return Object.assign(inner, {
        save: delay(inner.save.bind(inner)),
        append: delay(inner.append.bind(inner)),
      });
    };
    const cluster = new ClusterManager({
      clusterName: 'shop',
      nodeName: 'a',
      host: 'a',
      port: 1,
      transport: memory({ fabric: memoryFabric() }),
      logger: silentLogger,
      discovery: db.discovery,
      consensus: db.consensus,
    });
    onTestFinished(() => cluster.stop());
    const wallets = cluster.entities(wallet, {
      store,
      shards: 1,
      index: { fields: ({ cents }) => ({ cents }), lists: [['cents']] },
    });
    await cluster.start();
    await expect.poll(() => cluster.health().ready, { timeout: 30_000 }).toBe(true);
    for (const cents of [0, 1, 3]) {
      const ref = wallets.get(`with-${cents}`);
      for (let left = cents; left > 0; left -= 1) await ref.ask.add(1);
      holdsNext = true;
      await expect(ref.ask.add(100)).rejects.toMatchObject({ outcome: 'unknown' });
      expect(await ref.ask.cents()).toBe(cents);
      await expect(held()).rejects.toMatchObject({ code: 'ACTOR_LEASE_LOST' });
      expect(await wallets.count({ where: { cents } })).toBe(Math.sign(cents));
      await ref.ask.add(10);
      expect(await wallets.count({ where: { cents: cents + 10 } })).toBe(1);
    }
    // Nor does a late write revive a deleted entity, such as a workflow run.
    for (const cents of [0, 1, 3]) {
      const ref = wallets.get(`deleted-${cents}`);
      for (let left = cents; left > 0; left -= 1) await ref.ask.add(1);
      holdsNext = true;
      await expect(ref.ask.add(100)).rejects.toMatchObject({ outcome: 'unknown' });
      await ref.ask.add(1);
      await wallets.delete(`deleted-${cents}`);
      await expect(held()).rejects.toMatchObject({ code: 'ACTOR_LEASE_LOST' });
      expect(await wallets.exists(`deleted-${cents}`)).toBe(false);
    }
  },
  60_000,
);
