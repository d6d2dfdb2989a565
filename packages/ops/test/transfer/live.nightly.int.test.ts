// Exports each built-in store while transfers run, and imports the file into each other store.

import { join } from 'node:path';
import { type ClusterConfig, ClusterManager, replicatedState } from '@actor/cluster';
import {
  ask,
  durable,
  memoryStateStore,
  protocol,
  silentLogger,
  type StateStoreFactory,
  tell,
} from '@actor/core';
import { postgres } from '@actor/postgres';
import { memoryStorage, raft } from '@actor/raft';
import { lmdbStateStore } from '@actor/storage-lmdb';
import { memory, memoryFabric } from '@actor/transport-memory';
import { afterAll, assert, beforeAll, expect, onTestFinished, test } from 'vitest';
import { hasPostgres, PostgresServer } from '../../../postgres/test/server.int.ts';
import { exportText, importText } from './files.ts';
import { createFolder } from './shop.int.ts';

const Account = protocol('account', { pay: ask<{ to: string; cents: number }>(), credit: tell<number>() });
const account = durable(Account, {
  state: () => ({ cents: 100 }),
  on: {
    pay(ctx, { to, cents }) {
      ctx.state.cents -= cents;
      ctx.outbox(Account, to).tell.credit(cents);
    },
    credit: ({ state }, cents) => void (state.cents += cents),
  },
});
const accountCount = 60;

const server = hasPostgres ? new PostgresServer() : undefined;
beforeAll(() => server?.start());
afterAll(() => server?.remove());

const backends: Record<string, () => readonly [StateStoreFactory, Partial<ClusterConfig>?]> = {
  memory: () => [memoryStateStore()],
  LMDB: () => [lmdbStateStore({ dir: join(createFolder(), 'state') })],
  Raft: () => [replicatedState(), { preset: 'fast', consensus: raft({ storage: memoryStorage() }) }],
  ...(server && {
    PostgreSQL: () => [
      postgres({ connectionString: server.connectionString }).state,
      { enableConsensus: false },
    ],
  }),
};

let clusters = 0;
async function start(backend: string, maintenance: boolean) {
  const create = backends[backend];
  assert(create !== undefined);
  const [store, config] = create();
  const cluster = new ClusterManager({
    ...{ clusterName: `bank-${(clusters += 1)}`, nodeName: 'a', logger: silentLogger, askTimeoutMs: 30_000 },
    transport: memory({ fabric: memoryFabric() }),
    maintenance,
    ...config,
  });
  onTestFinished(() => cluster.stop());
  const accounts = cluster.entities(account, { store, shards: 2, stateLoss: 'accepted' });
  await cluster.start();
  // The request fails until the entity type has started.
  await expect.poll(() => cluster.exportPage({}), { timeout: 30_000, interval: 10 }).toBeDefined();
  return { cluster, accounts };
}

/** Adds up the balances and the payments that are in flight. */
const totalOf = (text: string): number =>
  text
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line) as { state?: { value: { cents: number } }; value?: { payload: number } })
    .reduce((sum, { state, value }) => sum + (state?.value.cents ?? value?.payload ?? 0), 0);

test.each(Object.keys(backends))(
  'an export of %s under transfers has the exact total, in every other store',
  async (from) => {
    const { cluster, accounts } = await start(from, false);
    let payments = 0;
    const pay = (): Promise<void> => {
      payments += 1;
      const to = String((payments * 37) % accountCount);
      return accounts.get(String(payments % accountCount)).ask.pay({ to, cents: 1 + (payments % 9) });
    };
    await Promise.all(Array.from({ length: accountCount }, pay));
    const files: string[] = [];
    const targets = Object.keys(backends).filter((name) => name !== from);
    while (files.length < targets.length) {
      let pages = 0;
      const { text, consistent } = await exportText(cluster, {
        async fetchPage(request) {
          pages += 1;
          // Some payments are stored before each page, and the others while it is read.
          const paying = Array.from({ length: 6 }, pay);
          await paying[0];
          const [page] = await Promise.all([cluster.exportPage({ ...request, limit: 5 }), ...paying]);
          return page;
        },
      });
      expect([totalOf(text), consistent, pages > 10]).toEqual([100 * accountCount, true, true]);
      files.push(text);
    }
    await Promise.all(
      targets.map(async (to, at) => {
        const target = await start(to, true);
        await importText(target.cluster, files[at] ?? '');
        expect(totalOf((await exportText(target.cluster)).text)).toBe(100 * accountCount);
      }),
    );
  },
);
