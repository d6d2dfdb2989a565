import { deserialize, serialize } from 'node:v8';

import { memoryStateStore, message, protocol, type ReminderTime, tell } from '@actor/core';
import { Simulation } from '@actor/core/testkit';
import { expect, test } from 'vitest';
import type { Delivery } from '../../src/entity-engine/reminders/delivery.ts';
import { ReminderNotes } from '../../src/entity-engine/reminders/reminder-notes.ts';
import { Reminders } from '../../src/entity-engine/reminders/reminders.ts';
import { ownedShards } from '../shards/owned-shards.ts';
import { expiryWithoutPeers, typeContext } from '../type-context.ts';

async function setUp() {
  const simulation = new Simulation({ seed: 1 });
  const store = memoryStateStore()();
  await store.start();
  const ownership = { isHeld: true, epoch: 1 };
  const shards = ownedShards(ownership);
  const sent: Delivery[] = [];
  const reminders = new Reminders({
    ...typeContext(protocol('bell', { ring: tell() }), { runtime: simulation.runtime('a'), shards }),
    store: {
      type: 'bell',
      index: store.index,
      valueMaxBytes: store.valueMaxBytes,
      notes: new ReminderNotes({ encodePayload: serialize, decodeEvent: deserialize }, () => false),
      claim: async ({ id }) => ({ epoch: 1, times: (await store.load(`bell/${id}`, 1)).times }),
      read: async (id) => (await store.read(`bell/${id}`)).times,
    },
    expiry: expiryWithoutPeers,
    onOutcomeStored: () => {},
    mayActivate: () => ownership.isHeld,
    copy: (value) => ({ copy: value, bytes: 1 }),
    mayHaveList: async () => false,
    open: (shard, _, index) => index.open(shard),
    send: (_, __, delivery) => void sent.push(delivery),
  });
  const remind = (time: ReminderTime) =>
    simulation.settle(
      reminders.set(
        { id: '7', shard: shards.acquire(0, 1) },
        { name: 'a', time, message: message('ring'), ...reminders.factory.createSetAttempt() },
        undefined,
      ),
    );
  return { simulation, store, ownership, sent, reminders, remind };
}

test('a queued reminder delivery is aborted while its node has no lease, and is sent again afterwards', async () => {
  const { simulation, ownership, sent, reminders, remind } = await setUp();
  await remind({ afterMs: 1 });
  await simulation.advance(100);
  for (ownership.isHeld of [false, true]) reminders.handleOwnerChange(0);
  await simulation.advance(6_000);
  expect(sent.map(({ closed }) => closed)).toEqual([true, false]);
  reminders.stop();
});

test('the retry of an aborted delivery does not send the next occurrence early', async () => {
  const { simulation, store, ownership, sent, reminders, remind } = await setUp();
  await remind({ cron: '* * * * *' });
  while (sent.length === 0) await simulation.advance(1_000);
  ownership.isHeld = false;
  reminders.handleOwnerChange(0);
  // Meanwhile, another owner handles the occurrence.
  const { revision, wake } = (await store.read('bell/7')).times!;
  const [[name, { course, ...reminder }]] = deserialize(wake!.notes);
  const dueMs = course.dueMs + 60_000;
  const notes = serialize([[name, { ...reminder, course: { dueMs, lastMs: course.dueMs } }]]);
  await store.index.putTimes('bell/7', { revision: revision + 1, wake: { ...wake!, dueMs, notes } }, 1);
  ownership.isHeld = true;
  reminders.handleOwnerChange(0);
  await simulation.advance(50_000);
  expect(sent).toHaveLength(1);
  await simulation.advance(11_000);
  expect(sent).toHaveLength(2);
  reminders.stop();
});
