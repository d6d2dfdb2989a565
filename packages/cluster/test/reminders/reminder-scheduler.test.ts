import { silentLogger } from '@actor/core';
import { pause } from '@actor/core/plugin';
import { Simulation } from '@actor/core/testkit';
import { expect, test } from 'vitest';
import {
  ReminderScheduler,
  type ReminderSchedulerOptions,
} from '../../src/entity-engine/reminders/scheduler.ts';
import type { ScheduleState } from '../../src/entity-engine/reminders/schedule-state.ts';
import type { ReminderStore } from '../../src/entity-engine/reminders/reminder-store.ts';

test('an interrupted reminder delivery is retried even if the clock was set back in the meantime', async () => {
  const simulation = new Simulation({ seed: 1 });
  const runtime = simulation.runtime('a');
  const setMs = runtime.wallMs();
  let course: ScheduleState | undefined = { dueMs: setMs + 1_000, setMs };
  const reminder = () => course && { token: 'one', message: 'ring', course };
  const list = {
    isIdle: false,
    quietUntilMs: 0,
    all: () => (course === undefined ? [] : [['7', 'ring', reminder()]]),
    of: () => new Map([['ring', reminder()]]),
    subscribe() {},
    async *remindersToRecheck() {},
    runMaintenance: async () => {},
    change: async (change: { course: ScheduleState }) => void (course = change.course),
  };
  const stores = {
    index: { fetchDueReminders() {} },
    get: () => list,
    listOpenStores: () => [[0, list]],
    findReminder: reminder,
  };
  let deliveries = 0;
  const dispatcher = {
    async dispatch() {
      deliveries += 1;
      // The first delivery outlasts the next clock check, and then loses its shard.
      if (deliveries === 1) await pause(runtime, 15_000);
      else course = undefined;
    },
  };
  const options = {
    stores,
    dispatcher,
    runtime,
    logger: silentLogger,
    whyUnknown: () => undefined,
    mayActivate: () => true,
  };
  const clock = new ReminderScheduler(options as unknown as ReminderSchedulerOptions);
  clock.watchShard(0, list as unknown as ReminderStore);
  await simulation.advance(2_000);
  runtime.jump(-86_400_000);
  await simulation.advance(60_000);
  clock.stop();
  expect(deliveries).toBe(2);
});
