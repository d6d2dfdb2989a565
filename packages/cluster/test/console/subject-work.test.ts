// Tests the search for a subject's work in stores that each node has for itself, and the erasure of a replaced reminder.

import { ask, durable, memoryStateStore, message, protocol, tell } from '@actor/core';
import { expect, test } from 'vitest';
import { remindersAfter } from '../../src/entity-engine/reminders/occurrence.ts';
import { createErasureChanges, type StoredReminder } from '../../src/entity-engine/reminders/reminder.ts';
import type { ClusterManager } from '../../src/index.ts';
import { World } from '../world.ts';

const Unhosted = protocol('unhosted', { note: tell() });
const desk = durable(protocol('desk', { file: ask<string>(), follow: tell() }), {
  on: {
    file(ctx, subject) {
      ctx.remind(subject, { afterMs: 3_600_000 }, message('follow'), { subject });
      ctx.outbox(Unhosted, 'u').tell.note(undefined, { subject });
    },
    follow() {},
  },
});

async function countWork(cluster: ClusterManager, subject: string): Promise<number> {
  const found = [];
  for await (const item of cluster.findWork(subject, { timeoutMs: 1_000 })) found.push(item);
  return found.length;
}

test('a search covers the store of every node, and fails while one of them is silent', async () => {
  const world = new World();
  const { simulation } = world;
  const [a, b, c] = (await world.of('abc')) as [ClusterManager, ClusterManager, ClusterManager];
  for (const node of [b, c])
    node.entities(desk, { store: memoryStateStore(), stateLoss: 'accepted', shards: 8 });
  await simulation.advance(5_000);
  for (let id = 0; id < 10; id += 1)
    for (const subject of ['ada', 'eve'])
      await simulation.settle(a.entities(desk.protocol).get(`${id}`).ask.file(subject));
  expect(await simulation.settle(countWork(a, 'ada'))).toBe(20);
  await simulation.settle(a.eraseWork('ada'));
  expect(await simulation.settle(Promise.all([countWork(b, 'ada'), countWork(b, 'eve')]))).toEqual([0, 20]);
  simulation.kill('c');
  await expect(simulation.settle(countWork(a, 'eve'))).rejects.toThrow('Node c');
});

test('a list of failed work that allows gaps names a silent node, and has the work of the others', async () => {
  const world = new World();
  const { simulation } = world;
  const nodes = (await world.of('abc')) as [ClusterManager, ClusterManager, ClusterManager];
  const [a] = nodes;
  const alarm = durable(protocol('alarm', { set: ask(), ring: tell() }), {
    on: {
      set: (ctx) => ctx.remind('ring', { afterMs: 1 }, message('ring')),
      ring: () => Promise.reject(new Error('The bell is broken')),
    },
  });
  for (const node of nodes)
    node.entities(alarm, { store: memoryStateStore(), stateLoss: 'accepted', shards: 9 });
  await simulation.advance(5_000);
  for (let id = 0; id < 12; id += 1)
    await simulation.settle(a.entities(alarm.protocol).get(`${id}`).ask.set());
  await simulation.advance(120_000);
  const list = async (allowsGaps: boolean) => {
    const found = { count: 0, gaps: [] as string[] };
    let after: string | undefined;
    do {
      const page = await a.askConsole('findWork', { isFailed: true, allowsGaps, timeoutMs: 1, after });
      found.count += page.items.length;
      found.gaps.push(...(page.gaps ?? []));
      after = page.next;
    } while (after !== undefined);
    return found;
  };
  expect(await simulation.settle(list(true))).toEqual({ count: 12, gaps: [] });
  simulation.kill('c');
  const [partial, strict] = await simulation.settle(Promise.all([list(true), list(false).catch(String)]));
  expect(strict).toContain('Node c');
  expect(partial.gaps).toEqual(['Node c is unavailable, so the work that only it can list is unknown.']);
  expect(partial.count).toBeGreaterThan(0);
  expect(partial.count).toBeLessThan(12);
});

test.each([
  ['ada', 'eve'],
  ['eve', 'ada'],
])(
  'of a due reminder of %s and its replacement of %s, an erasure keeps the other subject',
  (first, second) => {
    const reminderOf = (subject: string): StoredReminder => ({
      token: subject,
      subject,
      message: 'follow',
      bytes: 10,
      course: { dueMs: 1 },
    });
    const stored = new Map([['r', { ...reminderOf(first), next: reminderOf(second), bytes: 20 }]]);
    const left = remindersAfter(stored, createErasureChanges('id', stored, 'ada'));
    expect([...left.values()]).toEqual([reminderOf('eve')]);
    expect(remindersAfter(left, createErasureChanges('id', left, 'eve')).size).toBe(0);
  },
);
