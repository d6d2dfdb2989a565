// Queues and locks whose runs are not where they last saw them.
import { defineApp } from '@actor/cluster';
import { ask, protocol, reliable } from '@actor/core';
import { type TestCluster, testCluster } from '@actor/testkit';
import { workflow, workflows } from '@actor/workflow';
import { expect, test } from 'vitest';
import { mutex, oneAtATime } from '../src/index.ts';
import { queueProtocol } from '../src/queue-protocol.ts';
import { exportEntity } from './restore.ts';

type Input = { name: string; ms?: number; timeoutMs?: number };
const Job = protocol('job', { run: ask<Input>() });
const Other = protocol('other', { run: ask<Input>() });

const hostWith = (log: string[], { listsOther = true, hostsOther = true } = {}) =>
  defineApp((cluster) => {
    const Lock = mutex('lock', { workflows: listsOther ? [Job, Other] : [Job], waitingMax: 1 });
    const define = (Hosted: typeof Job) =>
      workflow(Hosted, async (run, { name, ms = 5_000, timeoutMs }) => {
        const work = () => run.sleep('work', ms).then(() => run.step('log', () => log.push(name)));
        await Lock.hold(run, 'lock', 'db', work, { timeoutMs }).catch(({ code }: { code: string }) =>
          run.step('log', () => log.push(`${name} ${code}`)),
        );
      });
    return {
      cluster,
      jobs: workflows(cluster, define(Job)),
      others: hostsOther ? workflows(cluster, define(Other)) : undefined,
      locks: Lock.host(cluster),
      queue: oneAtATime('queue', { workflow: Job, by: () => "Ada's" }).host(cluster),
    };
  });

function simulate(
  body: (sim: TestCluster<ReturnType<ReturnType<typeof hostWith>>>, log: string[]) => unknown,
  ...expectedErrors: RegExp[]
) {
  const log: string[] = [];
  return testCluster({ host: hostWith(log), standalone: true, expectedErrors }, (sim) => body(sim, log));
}

test('a restored queue continues after the runs that have ended, and repeats none', () =>
  simulate(async ({ app: { cluster, queue }, sleep }, log) => {
    for (const name of 'abc') await queue.add({ name });
    const restore = await exportEntity(cluster, 'queue', "Ada's");
    await sleep(7_000);
    await queue.clear("Ada's");
    await sleep(7_000);
    await restore();
    await sleep(70_000);
    expect(log).toEqual([...'abc']);
  }));

test('a restored queue reports a run that was deleted, until an operator releases its key', () =>
  simulate(async ({ app: { cluster, queue, jobs }, sleep }, log) => {
    const runId = await queue.add({ name: 'a' });
    const restore = await exportEntity(cluster, 'queue', "Ada's");
    await sleep(7_000);
    await jobs.get(runId).delete();
    await restore();
    await queue.add({ name: 'b' });
    await sleep(125_000);
    expect((await queue.status("Ada's").get()).unreachable).toMatch(/deleted/);
    expect(cluster.health().warnings?.join()).toContain(
      String.raw`entities call queue 'Ada'\''s' forceRelease`,
    );
    const command = { kind: 'queue', id: "Ada's", message: 'forceRelease', payload: runId, key: 'k' };
    expect(await cluster.askConsole('reliableCall', command)).toMatchObject({ kind: 'answered' });
    expect(await queue.forceRelease(runId)).toBe(false);
    await sleep(7_000);
    expect(log).toEqual([...'ab']);
    expect(cluster.health().warnings).toBeUndefined();
  }));

test.each([false, true])(
  'a lock reports a holder that no node hosts, until it is released (listed: %s)',
  (listsOther) =>
    simulate(async (sim, log) => {
      await sim.app.others?.get('o').start({ name: 'o', ms: 600_000 });
      await sim.sleep(1_000);
      const { app } = await sim.deploy(hostWith(log, { listsOther, hostsOther: false }));
      await app.jobs.get('a').start({ name: 'a' });
      await sim.sleep(150_000);
      expect(await app.locks.status('db').get()).toMatchObject({ waiting: 1, unreachable: [{ runId: 'o' }] });
      expect(app.cluster.health().warnings?.join()).toContain(`entities call lock 'db' forceRelease '"o"'`);
      expect(await app.locks.forceRelease('db', 'o')).toBe(true);
      await app.jobs.get('a').result();
      expect(app.cluster.health().warnings).toBeUndefined();
    }),
);

test('a queue refuses a restore while a later run is open', () =>
  simulate(async ({ app: { cluster, queue }, sleep }, log) => {
    for (const name of 'ab') await queue.add({ name });
    const restore = await exportEntity(cluster, 'queue', "Ada's");
    await restore();
    await sleep(7_000);
    await expect(restore()).rejects.toThrow(/the next run would not wait/);
    await sleep(7_000);
    expect(log).toEqual([...'ab']);
  }));

test('a lock refuses a restore if it is held, in the export or now', () =>
  simulate(async ({ app, sleep }) => {
    await app.jobs.get('a').start({ name: 'a' });
    await sleep(1_000);
    const restoreHeld = await exportEntity(app.cluster, 'lock', 'db');
    await app.jobs.get('a').result();
    await expect(restoreHeld()).rejects.toThrow(/runs hold its slots/);
    const restoreFree = await exportEntity(app.cluster, 'lock', 'db');
    await restoreFree();
    await app.jobs.get('b').start({ name: 'b' });
    await sleep(1_000);
    await expect(restoreFree()).rejects.toThrow(/runs hold its slots/);
  }));

test('a run asks again if its lock has lost the request', () =>
  simulate(async ({ app: { cluster, jobs }, sleep, skip }, log) => {
    for (const name of 'ab') {
      await jobs.get(name).start({ name });
      await sleep(1_000);
    }
    const [id, queued] = (await jobs.get('b').history()).entries.map(({ value = '0' }): unknown =>
      JSON.parse(value),
    );
    await cluster
      .entities(protocol('lock', { release: ask<object>() }))
      .get('db')
      .ask.release({ id, ...(queued as object) });
    await sleep(20_000);
    expect(log).toEqual(['a']);
    await skip(3_600_000);
    await jobs.get('b').result();
    expect(log).toEqual([...'ab']);
  }));

test('a queue continues at once after a run that is deleted as it ends', () =>
  simulate(async ({ app: { queue, jobs }, sleep }, log) => {
    const runId = await queue.add({ name: 'a', ms: 600_000 });
    await queue.add({ name: 'b' });
    await sleep(1_000);
    await jobs.get(runId).delete({ cancel: true });
    await sleep(6_000);
    expect(log).toEqual(['b']);
  }));

test('a notice of an end frees no key while the id has an open run', () =>
  simulate(async ({ app: { cluster, queue }, sleep }) => {
    const runId = await queue.add({ name: 'a' });
    await sleep(1_000);
    await reliable(cluster.entities(queueProtocol('queue', {})).get("Ada's")).tell.ended({
      id: runId,
      state: 'done',
      result: undefined,
    });
    expect(await queue.status("Ada's").get()).toMatchObject({ runId });
  }));

test("after its timeout, hold leaves the queue and doesn't call its body, also if the queue is full", () =>
  simulate(async ({ app, sleep }, log) => {
    for (const [name, timeoutMs] of Object.entries({ a: 1_000, b: 3_000, c: 2_000 })) {
      await app.jobs.get(name).start({ name, timeoutMs });
      await sleep(100);
    }
    await sleep(3_500);
    expect(await app.locks.status('db').get()).toEqual({ holders: ['a'], waiting: 0 });
    await app.jobs.get('d').run({ name: 'd', timeoutMs: 3_000 });
    expect(log).toEqual(['c HOLD_TIMEOUT', 'b HOLD_TIMEOUT', 'a', 'd']);
  }, /is full/));

test('a queue continues after a deleted run, although no node hosted its workflow when the notice arrived', () => {
  const log: string[] = [];
  const Queue = oneAtATime('queue', { workflow: Job, by: () => 'key' });
  const job = workflow(Job, (run, { name }) =>
    run.sleep('work', 5_000).then(() => run.step('log', () => void log.push(name))),
  );
  const hostOf = (...parts: ('queue' | 'job')[]) =>
    defineApp((cluster) => {
      if (parts.includes('job')) workflows(cluster, job, { keepMs: 0 });
      return parts.includes('queue') ? Queue.host(cluster) : Queue.connect(cluster);
    });
  return testCluster({ host: hostOf('queue', 'job'), standalone: true }, async (sim) => {
    for (const name of 'ab') await sim.app.add({ name });
    await sim.sleep(1_000);
    for (const host of [hostOf('job'), hostOf('queue'), hostOf('queue', 'job')]) {
      await sim.deploy(host);
      await sim.sleep(40_000);
    }
    expect(log).toEqual([...'ab']);
  });
});
