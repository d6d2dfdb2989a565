// A random workload for a fair queue whose steps also have limits, and the model that its runs must match. Two tenants
// have a backlog, one tenant's limit is paused, and a fourth starts one run at a time.
import type { ClusterManager } from '@actor/cluster';
import { ask, protocol } from '@actor/core';
import type { RandomStream } from '@actor/core/testkit';
import { sleepOn } from '@actor/testkit';
import { FinalError, limits, type Run, workflow, workflows } from '@actor/workflow';
import { expect } from 'vitest';
import { fairQueue } from '../src/index.ts';
import type { Faults } from './faults.ts';
import { failSometimes, fewShards, retryStuckRuns } from './work-log.ts';

const shapes = ['step', 'step', 'sleep', 'sleep', 'two holds', 'two steps', 'prepared', 'timeout'] as const;
type Input = { tenant: string; endpoint: string; shape: (typeof shapes)[number] };
/** One attempt of a step. It has no length if its process has crashed. */
type Attempt = Input & { hold: string; step: string; fromMs: number; toMs: number };

const [atOnce, perTenant, backlog, perSecond] = [4, 2, 10, 2];
const limitOf = (endpoint: string) =>
  endpoint.endsWith('rate') ? { name: endpoint, perSecond } : { name: endpoint, atOnce: 1 };

export function fairQueueModel(random: RandomStream) {
  const Job = protocol('fair-job', { run: ask<Input>() });
  const Slots = fairQueue('fair', { workflows: [Job], atOnce });
  const attempts: Attempt[] = [];

  async function work(run: Run, input: Input, hold: string, cluster: ClusterManager): Promise<void> {
    const nowMs = () => cluster.system.runtime.wallMs();
    const attempt = (step: string) => async () => {
      const record = { ...input, hold: `${run.id} ${hold}`, step, fromMs: nowMs(), toMs: nowMs() };
      attempts.push(record);
      await sleepOn(cluster, random.below(600));
      record.toMs = nowMs();
      if (step === 'leave' && random.chance(0.2)) throw new FinalError('failed');
      failSometimes(random);
    };
    const options = { retry: { max: 2 }, limit: limitOf(input.endpoint) };
    if (input.shape === 'prepared') await run.step('prepare', attempt('prepare'));
    if (input.shape === 'step') return run.step('enter', attempt('enter'), options);
    if (input.shape === 'two steps')
      return void (await Promise.all([
        run.step('enter', attempt('enter'), options),
        run.step('other', attempt('other')),
      ]));
    await run.step(`enter ${hold}`, attempt('enter'), { ...options, undo: attempt('undo') });
    await run.sleep(`work ${hold}`, 1_500);
    await run.step(`leave ${hold}`, attempt('leave'));
  }

  const job = workflow(Job, async (run, input, cluster: ClusterManager) => {
    const options = { timeoutMs: input.shape === 'timeout' ? 3_000 : undefined };
    const hold = (name: string) =>
      Slots.hold(run, name, input.tenant, () => work(run, input, name, cluster), options);
    if (input.shape === 'two holds') await Promise.allSettled([hold('first'), hold('second')]);
    else await hold('slot');
  });
  const host = (cluster: ClusterManager) => ({
    slots: Slots.host(cluster, fewShards),
    runs: workflows(cluster, job, { ...fewShards, stepsMax: 4, args: () => cluster }),
    limits: limits(cluster),
  });
  type Sim = Omit<Faults<ReturnType<typeof host>>, 'deploy'>;
  const patience = { timeoutMs: 120_000 };
  const hasEntered = (id: string): boolean => attempts.some(({ hold }) => hold.startsWith(`${id} `));

  const awaitEnd = ({ call, until }: Sim, id: string): Promise<void> =>
    until(async () => {
      if (/done|cancelled/.test((await call((app) => app.runs.get(id).status(patience))).state)) return true;
      await call((app) => retryStuckRuns(app.runs));
      return false;
    }, 3_000);

  /** Starts a tenant's runs, cancels some, and returns a function that waits for their end. */
  async function addBacklog(
    sim: Sim,
    tenant: string,
    endpoints: readonly string[],
  ): Promise<() => Promise<void>> {
    const ids = Array.from({ length: backlog }, (_, number) => `${tenant}-${number}`);
    const mustEnter = await Promise.all(
      ids.map(async (id) => {
        const input = { tenant, endpoint: random.pick(endpoints), shape: random.pick(shapes) };
        await sim.sleep(random.below(2_000));
        await sim.call((app) => app.runs.get(id).start(input, patience));
        if (random.chance(0.8)) return input.shape === 'timeout' ? [] : [id];
        await sim.sleep(random.below(random.pick([400, 10_000])));
        const undo = random.chance(0.8);
        await sim.call((app) => app.runs.get(id).cancel('test', { undo, ...patience }));
        return [];
      }),
    );
    return async () => {
      for (const id of ids) await awaitEnd(sim, id);
      expect(
        mustEnter.flat().filter((id) => !hasEntered(id)),
        'every run gets a slot',
      ).toEqual([]);
    };
  }

  /** While this tenant waits, only the holders may enter, and one more hold of each other tenant. */
  async function checkFairness(sim: Sim): Promise<void> {
    const countHolds = () => new Set(attempts.map(({ hold }) => hold)).size;
    for (const id of ['light-1', 'light-2']) {
      await sim.sleep(2_000);
      await sim.call((app) =>
        app.runs.get(id).start({ tenant: 'light', endpoint: 'light', shape: 'step' }, patience),
      );
      let enteredBefore: number | undefined;
      await sim.until(async () => {
        const entered = countHolds();
        const { waiting } = await sim.call((app) => app.slots.status('light').get(patience));
        if (waiting === 0 || hasEntered(id)) return hasEntered(id);
        enteredBefore ??= countHolds();
        expect(entered - enteredBefore, 'a backlog does not overtake').toBeLessThanOrEqual(atOnce + 3);
        return false;
      });
      await awaitEnd(sim, id);
    }
  }

  /** Returns the attempts, and the times between a hold's last `enter` and its first `leave`. */
  function listBusyTimes(): Attempt[] {
    const sleeps = attempts.flatMap((leave, at) => {
      const before = attempts.slice(0, at).findLast(({ hold }) => hold === leave.hold);
      return leave.step === 'leave' && before?.step === 'enter'
        ? { ...before, step: 'sleep', toMs: leave.fromMs }
        : [];
    });
    return [...attempts, ...sleeps];
  }

  function checkLimits(resumedMs: number): void {
    const times = listBusyTimes();
    const countHolds = (some: readonly Attempt[]) => new Set(some.map(({ hold }) => hold)).size;
    for (const { hold, tenant, endpoint, step, fromMs } of attempts) {
      const others = times.filter((one) => one.hold !== hold && one.fromMs <= fromMs && fromMs < one.toMs);
      expect(countHolds(others), `the total limit at ${hold}`).toBeLessThan(atOnce);
      const own = others.filter((one) => one.tenant === tenant);
      expect(countHolds(own), `the tenant's limit at ${hold}`).toBeLessThan(perTenant);
      if (step !== 'enter') continue;
      if (endpoint === 'paused')
        expect(fromMs, 'a paused limit starts nothing').toBeGreaterThanOrEqual(resumedMs);
      const same = attempts.filter(
        (one) => one.endpoint === endpoint && one.step === 'enter' && one.hold !== hold,
      );
      if ('atOnce' in limitOf(endpoint))
        expect(
          same.filter((one) => one.fromMs <= fromMs && fromMs < one.toMs),
          `the limit ${endpoint}`,
        ).toEqual([]);
      // A limit that has moved may exceed its rate for a second.
      else
        expect(same.filter((one) => one.fromMs <= fromMs && fromMs < one.fromMs + 1_000).length).toBeLessThan(
          2 * perSecond,
        );
    }
  }

  async function run(sim: Sim): Promise<void> {
    await sim.call((app) => app.limits.get('paused').pause(patience));
    const [awaitPaused, awaitA, awaitB] = await Promise.all([
      addBacklog(sim, 'paused', ['paused']),
      addBacklog(sim, 'a', ['a one', 'a rate', 'shared']),
      addBacklog(sim, 'b', ['b one', 'shared rate', 'shared']),
      checkFairness(sim),
    ]);
    await Promise.all([awaitA(), awaitB()]);
    const resumedMs = sim.now();
    await sim.call((app) => app.limits.get('paused').resume(patience));
    await awaitPaused();
    checkLimits(resumedMs);
    for (const tenant of ['a', 'b', 'paused', 'light'])
      await sim.until(async () => {
        const { holders, waiting } = await sim.call((app) => app.slots.status(tenant).get(patience));
        return holders.length === 0 && waiting === 0;
      }, 5_000);
    await sim.until(
      async () => (await sim.call((app) => app.limits.get('fairQueue/fair').status(patience))).running === 0,
    );
  }

  return { host, run };
}
