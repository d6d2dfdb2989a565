// Tests two workflows that share a limit while one of them has used up its `stepsMax`.
import { ask, protocol } from '@actor/core';
import { expect, test } from 'vitest';
import { workflow } from '../src/index.ts';
import { SlotAllocator } from '../src/limits/slot-allocator.ts';
import { ids, Job, World } from './world.ts';

const Reset = protocol('reset', { run: ask<number, number>() });

/**
 * Starts 20 mails of the workflow `job`, and then fills its `stepsMax` with reports that each take
 * `reportMs`.
 */
async function busyWorker(reports: number, reportMs: number) {
  const world = new World();
  const limit = { name: 'smtp', atOnce: 2 };
  const mails = { sent: [] as string[], running: 0, most: 0 };
  const send = async (name: string, ms: number): Promise<number> => {
    const startMs = world.nowMs;
    mails.most = Math.max(mails.most, (mails.running += 1));
    await world.sleep(ms);
    mails.running -= 1;
    mails.sent.push(name);
    return startMs;
  };
  const job = workflow(Job, (run, id) =>
    id.startsWith('report')
      ? run.step('render', () => world.sleep(reportMs))
      : run.step('mail', () => send(id, 1_000), { limit, priority: 1 }),
  );
  const jobs = await world.node('a', job, { stepsMax: 3 });
  const reset = workflow(Reset, (run, ms) => run.step('mail', () => send('reset', ms), { limit }));
  const resets = world.host('a', reset);
  const start = (all: string[]) => world.settle(Promise.all(all.map((id) => jobs.get(id).start(id))));
  await start(ids(20, 'mail'));
  await world.pass(1_500);
  await start(ids(reports, 'report'));
  return { world, jobs, resets, mails };
}

test('a workflow that has reached stepsMax does not block another workflow that shares its concurrency limit', async () => {
  const { world, jobs, resets, mails } = await busyWorker(3, 20_000);
  await world.pass(3_000);
  const startMs = world.nowMs;
  expect((await world.settle(resets.get('ann').run(10))) - startMs).toBeLessThan(500);
  expect(await world.settle(jobs.count({ where: { limit: 'smtp' } }))).toBeGreaterThanOrEqual(12);
  await world.until(() => mails.sent.length === 21, 40_000);
  expect([new Set(mails.sent).size, mails.most]).toEqual([21, 2]);
});

test('steps on a node that is at its step limit (stepsMax) are not starved by another workflow that shares their concurrency limit', async () => {
  const { world, resets, mails } = await busyWorker(60, 4_000);
  await world.settle(Promise.all(ids(20).map((id) => resets.get(id).start(12_000))));
  await world.pass(3_000);
  const before = mails.sent.length;
  await world.pass(37_000);
  expect(mails.sent.slice(before).filter((name) => name !== 'reset').length).toBeGreaterThanOrEqual(4);
  expect(mails.most).toBe(2);
});

test('a running step keeps its concurrency slot despite an outdated report that its node is too busy', () => {
  const allocator = new SlotAllocator();
  allocator.haveAllNodesReportedSlots = true;
  const acquire = (turn: string, isInvited: boolean) =>
    allocator.acquire({ turn, node: 'a', terms: { atOnce: 1 }, isInvited }, 0);
  acquire('0', false);
  allocator.release('0', 0);
  allocator.queue.addPage({ workflow: 'job', from: '' }, [{ workflow: 'job', id: '1', turn: '1' }]);
  allocator.nextAction(0);
  allocator.markAccepted('1', 'a');
  const answer = allocator.beginAudit('a');
  expect(acquire('1', true)).toBe(0);
  answer(['1'], 0, ['1']);
  expect(acquire('2', false)).toBe('soon');
});
