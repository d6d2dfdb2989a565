import { type ClusterManager, defineApp } from '@actor/cluster';
import { ActorError, ask, protocol, type StateStoreFactory } from '@actor/core';
import { testCluster } from '@actor/testkit';
import { FinalError, workflow, workflows } from '@actor/workflow';
import { expect, test } from 'vitest';
import { fairQueue, mutex, type Semaphore } from '../src/index.ts';
import { withSlowWrites } from './faults.ts';

const Job = protocol('job', { run: ask<{ key: string; ms?: number; end?: 'fail' | 'again' }>() });
const Lock = mutex('lock', { workflows: [Job] });

function setUp(Slots: Semaphore) {
  const log: string[] = [];
  const job = workflow(Job, (run, { key, ms = 3_000, end }) =>
    Slots.hold(run, 'slot', key, async () => {
      await run.step('enter', () => void log.push(`+${run.id}`), {
        undo: () => void log.push(`undo ${run.id}`),
      });
      await run.sleep('work', ms);
      await run.step('leave', () => void log.push(`-${run.id}`));
      if (end === 'fail') throw new FinalError('failed');
      if (end === 'again') await run.again({ key });
    }),
  );
  const host = defineApp((cluster) => {
    const [slots, runs] = [Slots.host(cluster), workflows(cluster, job)];
    const end = (id: string) => runs.get(id).result({ timeoutMs: 600_000 });
    return { slots, runs, end };
  });
  return { log, options: { host, standalone: true } };
}

test('a lock passes on in order, after the undo of a cancelled holder, and skips a cancelled waiter', async () => {
  const { log, options } = setUp(Lock);
  await testCluster(options, async ({ app, sleep }) => {
    for (const id of 'abcd')
      await app.runs
        .get(id)
        .start({ key: 'db' })
        .then(() => sleep(100));
    expect(await app.slots.status('db').get()).toEqual({ holders: ['a'], waiting: 3 });
    await Promise.all([...'ac'].map((id) => app.runs.get(id).cancel()));
    await app.end('d');
    expect(log).toEqual(['+a', 'undo a', '+b', '-b', '+d', '-d']);
    expect(await app.slots.status('db').get()).toEqual({ holders: [], waiting: 0 });
  });
});

test('a run keeps its lock for hours, and through a crash', async () => {
  const { log, options } = setUp(Lock);
  await testCluster(options, async (sim) => {
    await sim.app.runs.get('a').start({ key: 'db', ms: 7_200_000 });
    await sim.sleep(100);
    await sim.app.runs.get('b').start({ key: 'db' });
    await sim.sleep(200_000);
    await sim.crash();
    await sim.skip(7_200_000);
    await sim.app.end('b');
    expect(log).toEqual(['+a', '-a', '+b', '-b']);
  });
});

test.each(['fail', 'again', 'be cancelled without an undo'] as const)(
  'a lock is freed if its holder should %s',
  async (end) => {
    const { log, options } = setUp(Lock);
    await testCluster(options, async ({ app, sleep }) => {
      const isCancelled = end === 'be cancelled without an undo';
      await app.runs.get('a').start(isCancelled ? { key: 'db' } : { key: 'db', end });
      await sleep(100);
      await app.runs.get('b').start({ key: 'db' });
      if (isCancelled) await app.runs.get('a').cancel('now', { undo: false });
      await app.end('b');
      expect(log).toContain('-b');
    });
  },
);

test('a run that has started over loses its lock, even if one of its steps returns the ticket', async () => {
  let ticket: unknown;
  const job = workflow(Job, async (run, { key, end }) => {
    if (end === 'again')
      await Lock.hold(run, 'slot', key, () => run.sleep('work', 1_000).then(() => run.again({ key })));
    await run.step('read', () => ticket);
    await run.sleep('rest', 3_600_000);
  });
  const host = defineApp((cluster) => ({ slots: Lock.host(cluster), runs: workflows(cluster, job) }));
  await testCluster({ host, standalone: true }, async ({ app, sleep }) => {
    await app.runs.get('a').start({ key: 'db', end: 'again' });
    await sleep(500);
    const { entries } = await app.runs.get('a').history();
    ticket = JSON.parse(entries.find(({ name }) => name === 'slot: ticket')!.value!);
    await sleep(150_000);
    expect(await app.slots.status('db').get()).toEqual({ holders: [], waiting: 0 });
  });
});

test('a run whose workflow the lock does not list is stuck, and continues after a fix', async () => {
  const [{ options }, fixed] = [setUp(mutex('lock', { workflows: [] })), setUp(Lock)];
  await testCluster({ ...options, expectedErrors: [/must include/] }, async (sim) => {
    await sim.app.runs.get('a').start({ key: 'db' });
    await sim.sleep(1_000);
    expect(await sim.app.runs.get('a').status()).toMatchObject({
      state: 'stuck',
      error: { message: expect.stringContaining('of "lock" must include "job"') },
    });
    await sim.deploy(fixed.options.host);
    await sim.app.runs.get('a').retry();
    await sim.app.end('a');
    expect(fixed.log).toEqual(['+a', '-a']);
  });
});

test("a tenant's backlog leaves slots free, and a free slot goes to the tenant that holds the fewest", async () => {
  const { log, options } = setUp(fairQueue('fair', { workflows: [Job], atOnce: 4 }));
  await testCluster(options, async ({ app, sleep }) => {
    for (const key of 'ab')
      for (let n = 0; n < 6; n++)
        await app.runs
          .get(`${key}${n}`)
          .start({ key })
          .then(() => sleep(100));
    await app.runs.get('c0').start({ key: 'c' });
    await app.end('c0');
    expect(log.slice(0, 6)).toEqual(['+a0', '+a1', '+b0', '+b1', '-a0', '+c0']);
  });
});

test('a run that finds the queue full tries again', async () => {
  const { log, options } = setUp(mutex('lock', { workflows: [Job], waitingMax: 1 }));
  await testCluster({ ...options, expectedErrors: [/is full/] }, async ({ app, sleep }) => {
    for (const id of 'abc')
      await app.runs
        .get(id)
        .start({ key: 'acme' })
        .then(() => sleep(100));
    expect((await app.slots.status('acme').get()).waiting).toBe(1);
    await app.end('c');
    expect(log).toEqual(['+a', '-a', '+b', '-b', '+c', '-c']);
  });
});

test('a tenant keeps its turn when one of its waiting runs is cancelled', async () => {
  const { log, options } = setUp(fairQueue('fair', { workflows: [Job], atOnce: 1 }));
  await testCluster(options, async ({ app, sleep }) => {
    for (const id of ['a0', 'b0', 'b1', 'c0']) {
      await app.runs.get(id).start({ key: id.slice(0, 1) });
      await sleep(100);
    }
    await app.runs.get('b1').cancel();
    await app.end('c0');
    expect(log).toEqual(['+a0', '-a0', '+b0', '-b0', '+c0', '-c0']);
  });
});

test.each([
  ['lock', Lock],
  ['fair queue', fairQueue('fair', { workflows: [Job], atOnce: 1 })],
])('with timeoutMs 0 and slow writes, a %s is taken only if it is free', async (_, Slots) => {
  const job = workflow(Job, (run, { key }) =>
    Slots.hold(run, 'slot', key, () => run.sleep('work', 5_000), { timeoutMs: 0 }).catch(
      (error: { code: string }) => run.step('report', () => void log.push(`${run.id} ${error.code}`)),
    ),
  );
  const log: string[] = [];
  const app = defineApp((cluster) => (Slots.host(cluster), workflows(cluster, job)));
  await testCluster(
    { host: withSlowWrites(app, () => 10), standalone: true },
    async ({ app: runs, sleep }) => {
      await runs.get('a').start({ key: 'db' });
      await sleep(1_000);
      await runs.get('b').run({ key: 'db' });
      expect((await runs.get('a').status()).state).toBe('sleeping');
      await runs.get('a').result();
      await runs.get('c').run({ key: 'db' });
      expect(log).toEqual(['b HOLD_TIMEOUT']);
    },
  );
});

test("a free lock doesn't time out while its store rejects writes", async () => {
  let isDown = true;
  const job = workflow(Job, (run, { key }) => Lock.hold(run, 'slot', key, () => {}, { timeoutMs: 0 }));
  const app = defineApp((cluster) => (Lock.host(cluster), workflows(cluster, job)));
  const error = () => new ActorError('ACTOR_STORAGE_UNAVAILABLE', 'The store is down.', { outcome: 'none' });
  const host = (cluster: ClusterManager, createStore: StateStoreFactory) =>
    app(cluster, (context) => {
      const store = createStore(context);
      const save: typeof store.save = (key, ...rest) =>
        isDown && key === 'lock/db' ? Promise.reject(error()) : store.save(key, ...rest);
      return { ...store, save };
    });
  await testCluster({ host, standalone: true, expectedErrors: [/is down/] }, async ({ app: runs, sleep }) => {
    await runs.get('a').start({ key: 'db' });
    await sleep(90_000);
    expect((await runs.get('a').status()).state).not.toMatch(/done|cancelled/);
    isDown = false;
    await runs.get('a').result({ timeoutMs: 600_000 });
  });
});
