// What queues and locks write while their runs wait, and for each message.
import { type ClusterManager, defineApp } from '@actor/cluster';
import { ask, protocol } from '@actor/core';
import { sleepOn, testCluster } from '@actor/testkit';
import { workflow, workflows } from '@actor/workflow';
import { expect, test } from 'vitest';
import { debounce, mutex, oneAtATime } from '../src/index.ts';

const [minute, hour] = [60_000, 3_600_000];
const range = (count: number) => [...Array(count).keys()];
const Job = protocol('job', { run: ask<{ key: string; sleepMs?: number; locks?: true }>() });
const by = ({ key }: { key: string }) => key;
const Lock = mutex('lock', { workflows: [Job], waitingMax: 1 });
const job = workflow(Job, (run, { key, sleepMs, locks }) => {
  const work = () => (sleepMs === undefined ? run.step('work', () => {}) : run.sleep('work', sleepMs));
  return locks ? Lock.hold(run, 'lock', key, work) : work();
});
const app = defineApp((cluster) => ({
  jobs: workflows(cluster, job),
  queue: oneAtATime('queue', { workflow: Job, by }).host(cluster),
  edits: debounce('edits', { workflow: Job, by, waitMs: 12 * hour }).host(cluster),
  locks: Lock.host(cluster),
}));

/** Returns the options of a test, and the key of each entity that it writes. */
function metered(writeMs = 0) {
  const writes: string[] = [];
  const host = ((cluster: ClusterManager, create: (context: unknown) => object) =>
    app(cluster, ((context: unknown) => {
      const store = create(context) as Record<string, (...args: unknown[]) => unknown>;
      const counted = ['save', 'append', 'delete'].map((name) => [
        name,
        async (key: string, ...rest: unknown[]) => {
          writes.push(key);
          if (writeMs > 0) await sleepOn(cluster, writeMs);
          return store[name]?.(key, ...rest);
        },
      ]);
      return { ...store, ...Object.fromEntries(counted) } as object;
    }) as never)) as typeof app;
  return { writes, options: { host, standalone: true, timeoutMs: 100 * hour } };
}

test('a day behind a sleeping run costs each queue, lock and waiting run fewer than 25 writes', () => {
  const { writes, options } = metered();
  const input = { key: 'a', sleepMs: 48 * hour };
  return testCluster(options, async ({ app: { queue, edits, jobs }, skip, sleep }) => {
    for (const id of ['holder', 'waiter']) {
      await Promise.all([queue.add(input), edits.add(input), jobs.get(id).start({ ...input, locks: true })]);
      await sleep(100);
    }
    writes.length = 0;
    // Each skip stops for the first tick of a poll.
    for (let hours = 0; hours < 24; hours++) await skip(hour);
    const countOf = (key: string) => writes.filter((one) => one.startsWith(key)).length;
    for (const key of ['queue/a', 'edits/a', 'lock/a', 'job/waiter']) {
      expect(countOf(key), key).toBeGreaterThan(0);
      expect(countOf(key), key).toBeLessThan(25);
    }
    expect(countOf('lock-wait')).toBe(0);
  });
});

test.each([
  { crashes: false, withinMs: 2 * minute },
  { crashes: true, withinMs: 2 * hour + minute },
])('a lock finds that a long holder has ended without its undo: %o', ({ crashes, withinMs }) =>
  testCluster(metered().options, async (sim) => {
    await sim.app.jobs.get('holder').start({ key: 'a', sleepMs: 48 * hour, locks: true });
    await sim.sleep(100);
    await sim.app.jobs.get('waiter').start({ key: 'a', locks: true });
    await sim.skip(8 * hour);
    if (crashes) await sim.crash();
    await sim.app.jobs.get('holder').cancel('now', { undo: false });
    await sim.skip(withinMs);
    expect((await sim.app.jobs.get('waiter').status()).state).toBe('done');
  }),
);

test('a run that finds a lock full for hours still gets it', () =>
  testCluster(
    { ...metered().options, expectedErrors: [/is full/] },
    async ({ app: { jobs }, skip, sleep }) => {
      for (const id of 'abc') {
        await jobs.get(id).start({ key: 'a', locks: true, ...(id === 'a' && { sleepMs: 2 * hour }) });
        await sleep(100);
      }
      await skip(125 * minute);
      expect((await jobs.get('c').status()).state).toBe('done');
    },
  ));

test('80 keys pass 3,000 messages a second, with at most 4 writes of 5 ms for each', () => {
  const { writes, options } = metered(5);
  return testCluster(options, async ({ app: { queue, jobs }, now }) => {
    await jobs.get(await queue.add({ key: 'first' })).result();
    const [startMs, before, count] = [now(), writes.length, 80 * 10];
    const send = async (key: string) => {
      let last = '';
      for (const _ of range(10)) last = await queue.add({ key });
      await jobs.get(last).result();
    };
    await Promise.all(range(80).map((key) => send(`${key}`)));
    expect((writes.length - before) / count).toBeLessThanOrEqual(4);
    expect((1_000 * count) / (now() - startMs)).toBeGreaterThanOrEqual(3_000);
  });
});
