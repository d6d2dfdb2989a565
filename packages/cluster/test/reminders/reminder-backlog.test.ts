// Tests that every reminder fires when more entities are due than a node holds in memory.
import { deserialize, serialize } from 'node:v8';

import { ActorError, memoryStateStore, message, protocol, type ReminderTime, tell } from '@actor/core';
import { Simulation } from '@actor/core/testkit';
import { afterEach, beforeEach, expect, test } from 'vitest';

import { ReminderNotes } from '../../src/entity-engine/reminders/reminder-notes.ts';
import { Reminders } from '../../src/entity-engine/reminders/reminders.ts';
import type { ShardSet } from '../../src/entity-engine/shards/shard-set.ts';
import { ownedShards } from '../shards/owned-shards.ts';
import { expiryWithoutPeers, typeContext } from '../type-context.ts';

let simulation: Simulation;
let reminders: Reminders;
let shards: ShardSet;
let fired: Map<string, number>;
let isBroken: boolean;
let queries: number;

beforeEach(async () => {
  [simulation, fired, isBroken, queries] = [new Simulation({ seed: 1 }), new Map(), true, 0];
  const store = memoryStateStore()();
  await store.start();
  const { index, valueMaxBytes } = store;
  shards = ownedShards();
  reminders = new Reminders({
    ...typeContext(protocol('bell', { ring: tell() }), { runtime: simulation.runtime('a'), shards }),
    soonMax: 40,
    expiry: expiryWithoutPeers,
    onOutcomeStored: () => {},
    mayActivate: () => true,
    copy: (value) => ({ copy: value, bytes: 1 }),
    mayHaveList: async () => false,
    open: (shard, _, reminderIndex) => reminderIndex.open(shard),
    store: {
      type: 'bell',
      valueMaxBytes,
      notes: new ReminderNotes({ encodePayload: serialize, decodeEvent: deserialize }, () => false),
      index: { ...index, due: (query) => ((queries += 1), index.due(query)) },
      claim: async ({ id }) => ({ epoch: 1, times: (await store.load(`bell/${id}`, 1)).times }),
      read: async (id) => (await store.read(`bell/${id}`)).times,
    },
    send(id, _, delivery) {
      if (isBroken && id.startsWith('bad'))
        return delivery.reject(new ActorError('ACTOR_STORAGE_UNAVAILABLE', 'The store is unavailable.'));
      fired.set(id, (fired.get(id) ?? 0) + 1);
      return delivery.resolve(undefined);
    },
  });
});
afterEach(() => reminders.stop());

async function remind(name: string, length: number, time: ReminderTime): Promise<void> {
  for (let at = 0; at < length; at += 1) {
    const request = { name: 'a', time, message: message('ring'), ...reminders.factory.createSetAttempt() };
    await simulation.settle(
      reminders.set({ id: `${name}${at}`, shard: shards.acquire(0, 1) }, request, undefined),
    );
  }
}

test('all reminders that are due at the same time fire promptly', async () => {
  await remind('', 150, { afterMs: 60_000 });
  await simulation.advance(61_000);
  expect([fired.size, new Set(fired.values())]).toEqual([150, new Set([1])]);
});

test('frequently recurring reminders do not starve the others', async () => {
  await remind('', 100, { cron: '*/10 * * * * *' });
  await simulation.advance(65_000);
  expect([fired.size, new Set(fired.values())]).toEqual([100, new Set([6])]);
});

test('reminders of entities that can’t start do not starve the others, and fire once they can start', async () => {
  await remind('bad', 100, { afterMs: 60_000 });
  await remind('good', 10, { afterMs: 90_000 });
  await simulation.advance(120_000);
  expect(fired.size).toBe(10);
  expect(queries).toBeLessThan(1_000);
  isBroken = false;
  await simulation.advance(30_000);
  expect([fired.size, new Set(fired.values())]).toEqual([110, new Set([1])]);
});
