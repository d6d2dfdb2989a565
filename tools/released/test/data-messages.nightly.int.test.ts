// Tests that the current code migrates the messages and reminders of da64e3d6, which has no message versions.
// In the data, the payload of `credit` is a number. The shop `open` has a reminder with 3, which is due after a minute.
// The payer's outbox has 1 for that shop, and 2 for the shop `closed`, with `refund` as its `onFailure`.

import { ClusterManager } from '@actor/cluster';
import { durable, protocol, refuse, silentLogger, systemRuntime, tell, type Undelivered } from '@actor/core';
import { lmdbStateStore } from '@actor/storage-lmdb';
import { memory, memoryFabric } from '@actor/transport-memory';
import { expect, test } from 'vitest';
import type { StoredData } from '../data/fixture.ts';
import { writtenMs } from '../data/nodes.ts';
import { describeFixtures, eventually, restore } from './data-copy.ts';

const Shop = protocol('shop', {
  credit: tell<{ amount: number }, { closed: void }>({
    version: 2,
    migrate: (amount: number) => ({ amount }),
  }),
});
const Payer = protocol('payer', { refund: tell<Undelivered<unknown, { closed: void }>>() });

function testMessages(fixture: StoredData): void {
  test('messages, the notices of their failures, and reminders are migrated', async () => {
    const calls: unknown[] = [];
    const shop = durable(Shop, {
      state: () => ({}),
      on: {
        credit(ctx, payload) {
          if (ctx.entityId === 'closed') throw refuse(Shop, 'closed');
          calls.push(['credit', payload]);
        },
      },
    });
    const payer = durable(Payer, {
      state: () => ({}),
      on: { refund: (_, { payload }) => void calls.push(['refund', payload]) },
    });
    const offsetMs = writtenMs + 120_000 - Date.now();
    await using cluster = new ClusterManager({
      clusterName: 'test',
      nodeName: 'a',
      logger: silentLogger,
      runtime: { ...systemRuntime(), wallMs: () => Date.now() + offsetMs },
      transport: memory({ fabric: memoryFabric() }),
    });
    const store = lmdbStateStore({ dir: await restore(fixture, true) });
    cluster.entities(shop, { store, stateLoss: 'accepted', shards: 1 });
    cluster.entities(payer, { store, stateLoss: 'accepted', shards: 1 });
    await cluster.start();
    await eventually(() => expect(calls).toHaveLength(3));
    expect(calls).toEqual(
      expect.arrayContaining([
        ['credit', { amount: 1 }],
        ['refund', { amount: 2 }],
        ['credit', { amount: 3 }],
      ]),
    );
  });
}

describeFixtures('two minutes later', testMessages, { apps: ['unversioned-messages'] });
