// Tests which failures the writer repeats for an entity that asks for it.

import { ActorError, memoryStateStore } from '@actor/core';
import { Simulation } from '@actor/core/testkit';
import { expect, test, vi } from 'vitest';
import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import type { ReminderWriteWrapper } from '../../src/entity-engine/persistence/contributors.ts';
import { FencedWriter } from '../../src/entity-engine/persistence/fenced-writer.ts';
import { StoreAdapter } from '../../src/entity-engine/persistence/store-adapter.ts';

const down = new ActorError('ACTOR_STORAGE_UNAVAILABLE', 'restarting', { outcome: 'none' });
const cut = new ActorError('ACTOR_STORAGE_IO', 'cut', { outcome: 'unknown', retryable: true });

function createWriter() {
  const simulation = new Simulation();
  const runtime = simulation.runtime('a');
  const entity = { needsWrite: true, isActive: true };
  const writeRepeater = { mustRepeat: () => entity.needsWrite, stopped: new AbortController().signal };
  const holder = { writeRepeater, isActive: () => entity.isActive };
  const target = {
    store: new StoreAdapter(memoryStateStore()(), runtime),
    key: 'run/1',
    runtime,
    holder,
  };
  const writer = new FencedWriter(
    target,
    { epoch: 1, version: 4 },
    { onLost() {}, reclaimEmptyKey: async () => false },
  );
  /** Returns a store call that fails with `error` for the next minute. */
  const failing = (error: unknown) => {
    const untilMs = simulation.nowMs + 60_000;
    return vi.fn(async (..._: unknown[]) => {
      if (simulation.nowMs < untilMs) throw error;
    });
  };
  const { settle } = simulatedTime(() => simulation, { withinMs: 120_000 });
  return { simulation, entity, writer, failing, settle };
}

test('a write waits through an outage for the reminders that it must read first', async () => {
  const { writer, failing, settle } = createWriter();
  const [read, save] = [failing(down), vi.fn(async () => {})];
  const withReminders: ReminderWriteWrapper = (write) => read().then(() => write(undefined));
  await settle(writer.write(save, { withReminders }));
  expect(save).toHaveBeenCalledOnce();
});

test('every repeat has the same fence and reminders', async () => {
  const { writer, failing, settle } = createWriter();
  const save = failing(cut);
  let revision = 0;
  const withReminders: ReminderWriteWrapper = (write) =>
    write({ revision: (revision += 1), wake: undefined });
  await settle(writer.write(save, { withReminders }));
  expect(save.mock.calls.length).toBeGreaterThan(6);
  for (const [, fence, times] of save.mock.calls)
    expect([fence, times]).toMatchObject([{ epoch: 1, version: 5 }, { revision: 1 }]);
});

test.each(['needsWrite', 'isActive'] as const)(
  'the repeats end with an unknown outcome once %s is false, if any attempt may have been applied',
  async (condition) => {
    const { simulation, entity, writer, settle } = createWriter();
    const save = vi.fn().mockRejectedValueOnce(cut).mockRejectedValue(down);
    simulation.after(30_000, () => (entity[condition] = false));
    await expect(settle(writer.write(save))).rejects.toMatchObject({ code: down.code, outcome: 'unknown' });
    expect(writer.isStateUnknown).toBe(true);
  },
);

test.each([
  new ActorError('ACTOR_STORAGE_FULL', 'too large', { details: { isValueTooLarge: true } }),
  new ActorError('ACTOR_LEASE_LOST', 'another owner'),
])('a write is not repeated after "$message"', async (error) => {
  const { writer, failing, settle } = createWriter();
  const save = failing(error);
  await expect(settle(writer.write(save))).rejects.toBe(error);
  expect(save).toHaveBeenCalledOnce();
});
