import { expect, test } from 'vitest';
import { durable, type Labels, memoryStateStore, message, type Metrics, protocol, tell } from '@actor/core';
import { World } from '../world.ts';

const fail = (): never => {
  throw new Error('no');
};

test('a node updates its member, send queue and reminder gauges when its metrics are read', async () => {
  const values = new Map<string, number>();
  const updates = new Set<() => void>();
  const metrics: Metrics = {
    counter: () => ({ add: () => {} }),
    histogram: () => ({ record: () => {} }),
    gauge: (name) => ({
      set: (value, labels?: Labels) =>
        void values.set([name, ...Object.values(labels ?? {})].join(' '), value),
    }),
    beforeRead: (update) => (updates.add(update), () => updates.delete(update)),
  };
  const read = (name: string): number | undefined => {
    for (const update of updates) update();
    return values.get(name);
  };
  const world = new World();
  const node = world.make('a', { metrics });
  await world.simulation.settle(node.start());
  await world.start('b');
  await world.agree('ab');
  const store = memoryStateStore();
  const jobs = node.entities(durable(protocol('job', { run: tell() }), { on: { run: fail } }), {
    store,
    stateLoss: 'accepted',
  });
  expect(read('actor_reminders_failed job')).toBe(0);
  await world.simulation.settle(jobs.remind('a', 'x', { afterMs: 1 }, message('run')));
  await world.simulation.advance(3_600_000);
  expect(read('actor_reminders_failed job')).toBe(1);
  expect(read('actor_members alive')).toBe(2);
  expect(read('actor_send_queue_bytes b')).toBe(0);
  expect(read('actor_raft_leader_known')).toBeUndefined();
  world.crash('b');
  await world.waitForEvent('a', 'dead b');
  expect(read('actor_members alive')).toBe(1);
  await world.stop();
  expect(updates.size).toBe(0);
});
