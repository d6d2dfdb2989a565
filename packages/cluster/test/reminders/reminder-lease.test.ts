import { message, protocol, type ReminderTime, tell } from '@actor/core';
import { Simulation } from '@actor/core/testkit';
import { expect, test } from 'vitest';
import type { Delivery } from '../../src/entity-engine/reminders/delivery.ts';
import { ReminderList } from '../../src/entity-engine/reminders/reminder-list.ts';
import { Reminders } from '../../src/entity-engine/reminders/reminders.ts';
import { ownedShards } from '../shards/owned-shards.ts';
import { expiryWithoutPeers, typeContext } from '../type-context.ts';

function setUp() {
  const simulation = new Simulation({ seed: 1 });
  const table = new Map();
  const kept = {
    valueMaxBytes: 100_000,
    save: async () => {},
    restore: () => ({ state: table, receipts: [] }),
    record: async (_: unknown, __: unknown, happen: (event: unknown) => void) => happen(undefined),
  };
  const ownership = { isHeld: true, epoch: 1 };
  const shards = ownedShards(ownership);
  const sent: Delivery[] = [];
  const reminders = new Reminders({
    ...typeContext(protocol('bell', { ring: tell() }), { runtime: simulation.runtime('a'), shards }),
    store: { index: { isUpgraded: async () => false } } as never,
    expiry: expiryWithoutPeers,
    onOutcomeStored: () => {},
    mayActivate: () => ownership.isHeld,
    copy: (value) => ({ copy: value, bytes: 1 }),
    open: async () => new ReminderList(kept),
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
  return { simulation, table, ownership, sent, reminders, remind };
}

test('a queued reminder delivery is aborted while its node has no lease, and is sent again afterwards', async () => {
  const { simulation, ownership, sent, reminders, remind } = setUp();
  await remind({ afterMs: 1 });
  await simulation.advance(100);
  for (ownership.isHeld of [false, true]) reminders.handleOwnerChange(0);
  await simulation.advance(6_000);
  expect(sent.map(({ closed }) => closed)).toEqual([true, false]);
  reminders.stop();
});

test('the retry of an aborted delivery does not send the next occurrence early', async () => {
  const { simulation, table, ownership, sent, reminders, remind } = setUp();
  await remind({ cron: '* * * * *' });
  while (sent.length === 0) await simulation.advance(1_000);
  ownership.isHeld = false;
  reminders.handleOwnerChange(0);
  // Meanwhile, another owner handles the occurrence.
  const { course, ...reminder } = table.get('7').get('a');
  table.get('7').set('a', { ...reminder, course: { dueMs: course.dueMs + 60_000, lastMs: course.dueMs } });
  ownership.isHeld = true;
  reminders.handleOwnerChange(0);
  await simulation.advance(50_000);
  expect(sent).toHaveLength(1);
  await simulation.advance(11_000);
  expect(sent).toHaveLength(2);
  reminders.stop();
});
