// The queues, the locks and the feeds at their limits through faults, and with a crash at every write.
import { defineApp } from '@actor/cluster';
import { ask, protocol, reliable } from '@actor/core';
import { sleepOn, testCluster } from '@actor/testkit';
import { FinalError, workflow, workflows } from '@actor/workflow';
import { expect, test, vi } from 'vitest';
import { isFullSizeOn } from '../../testkit/test/rotation.mjs';
import { fairQueue, feed, mutex, oneAtATime } from '../src/index.ts';
import { inBatches, withFaults } from './faults.ts';

vi.setConfig({ testTimeout: 1_800_000 });

const isFullSize = isFullSizeOn('Wednesday');
const size = isFullSize ? 10_000 : 500;
/** The full size is the default of each limit. */
const limit = isFullSize ? undefined : size;
const numbers = Array.from({ length: size }, (_, number) => number);
const patient = { timeoutMs: 120_000 };
const Job = protocol('job', { run: ask<number>() });
const options = { seed: 1, writeMeanMs: 2 };

/** Makes a call for each number, and returns the numbers in the order of the counters with which the replies end. */
async function sendAll(send: (number: number) => Promise<string>): Promise<number[]> {
  const replies = await inBatches(numbers, send);
  const counters = replies.map((reply) => Number(reply.split('-').at(-1)));
  return numbers.toSorted((a, b) => (counters[a] ?? 0) - (counters[b] ?? 0));
}

test(`${size} waiting inputs run in order`, () => {
  const Queue = oneAtATime('queue', { workflow: Job, by: () => 'key', waitingMax: limit });
  const ran: number[] = [];
  const job = workflow(Job, (run, number) =>
    number < 0
      ? run.sleep('block', 3_600_000)
      : run.step('work', () => void (ran.at(-1) === number || ran.push(number))),
  );
  const host = defineApp((cluster) => ({
    queue: Queue.host(cluster),
    runs: workflows(cluster, job),
  }));
  return withFaults({ ...options, host }, async ({ call, disrupt, until }) => {
    const blocker = await call((app) => app.queue.add(-1));
    const order = await sendAll((number) => call((app) => app.queue.add(number)));
    await expect(call((app) => app.queue.add(0))).rejects.toMatchObject({ code: 'ACTOR_MAILBOX_FULL' });
    await call((app) => app.queue.cancel(blocker));
    await disrupt(3, 2 * size);
    await until(() => ran.length >= size);
    expect(ran).toEqual(order);
  });
});

test(`${size} waiting runs of one tenant all get a slot, and do not delay another tenant`, () => {
  const Slots = fairQueue('slots', { workflows: [Job], atOnce: 2 });
  const ran = new Set<number>();
  const job = workflow(Job, (run, number) =>
    Slots.hold(run, 'slot', number === size ? 'light' : 'heavy', () =>
      number < 0 ? run.sleep('block', 3_600_000) : run.step('work', () => void ran.add(number)),
    ),
  );
  const host = defineApp((cluster) => ({
    slots: Slots.host(cluster),
    runs: workflows(cluster, job),
  }));
  return withFaults({ ...options, host }, async ({ call, disrupt, until, now }) => {
    const status = () => call((app) => app.slots.status('heavy').get(patient));
    await call((app) => app.runs.get('blocker').start(-1));
    await until(async () => (await status()).holders.length === 1);
    await call((app) => app.runs.startAll(numbers, patient));
    await until(async () => (await status()).waiting === size);
    await call((app) => app.runs.get('blocker').cancel());
    const startMs = now();
    await call((app) => app.runs.get('light').run(size));
    expect(now() - startMs).toBeLessThan(1_000);
    await disrupt(3, 2 * size);
    await until(() => ran.size === size + 1);
    await until(async () => (await status()).holders.length === 0);
    expect((await status()).waiting).toBe(0);
  });
});

test(`a reader gets ${size} items in order, and then they expire`, () => {
  const host = defineApp((cluster) => ({
    cluster,
    feeds: feed<number>('numbers', { itemsMax: limit }).host(cluster),
  }));
  return withFaults({ ...options, host }, async ({ call, disrupt, skip, sleep }) => {
    const values: number[] = [];
    const positions: string[] = [];
    const read = () =>
      call(async ({ feeds, cluster }) => {
        for await (const { value, position } of feeds.read('f', { after: positions.at(-1) })) {
          positions.push(position);
          if (values.push(value) >= size) return;
          await sleepOn(cluster, 4);
        }
      });
    const append = (number: number) =>
      call((app, key) => reliable(app.feeds.get('f')).ask.append(number, { key, ...patient }));
    const [order] = await Promise.all([sendAll(append), read(), disrupt(3, size / 2)]);
    expect(values).toEqual(order);
    await skip(86_400_000);
    await sleep(120_000);
    positions.pop();
    await expect(read()).rejects.toMatchObject({ refusal: { name: 'expired' } });
  });
});

test('after a crash at any write, queued runs that fail or are cancelled hold a lock one at a time', async () => {
  const Queue = oneAtATime('queue', { workflow: Job, by: (number) => `${number % 2}` });
  const Lock = mutex('lock', { workflows: [Job] });
  let log: number[] = [];
  const job = workflow(Job, (run, number) =>
    Lock.hold(run, 'lock', 'db', async () => {
      const record = () => void (log.at(-1) === number || log.push(number));
      await run.step('enter', record, { undo: record });
      await run.sleep('work', number === 0 ? 3_600_000 : 1_000);
      if (number === 1) throw new FinalError('failed');
      await run.step('leave', record);
    }),
  );
  const host = defineApp((cluster) => ({
    cluster,
    queue: Queue.host(cluster),
    locks: Lock.host(cluster),
    runs: workflows(cluster, job),
  }));
  await testCluster({ host, standalone: true, crashes: true }, async (t) => {
    log = [];
    const action = async () => {
      const { queue, runs, cluster } = t.app;
      const add = (number: number) => queue.add(number, { key: `${number}` });
      const [first, , last] = [await add(0), await add(1), await add(3)];
      await sleepOn(cluster, 500);
      await queue.cancel(first, { key: 'cancel' });
      await runs.get(last).result({ timeoutMs: 600_000 });
    };
    await t.withCrashes(action, { rerun: true });
    expect(log.join('')).toMatch(/^(0?13|103)$/);
    expect(await t.app.locks.status('db').get()).toEqual({ holders: [], waiting: 0 });
  });
});
