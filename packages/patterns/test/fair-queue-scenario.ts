// Runs a workflow that uses a fair queue on one simulated node, and logs its steps and writes.
import { type ClusterManager, defineApp } from '@actor/cluster';
import { ask, durable, protocol } from '@actor/core';
import { sleepOn, type TestCluster, testCluster } from '@actor/testkit';
import { limits, type Run, workflow, workflows } from '@actor/workflow';
import { fairQueue, type FairQueueOptions, mutex, type Semaphore } from '../src/index.ts';
import { withSlowWrites } from './faults.ts';

const Job = protocol('job', { run: ask<string, unknown>() });
export const Counter = protocol('counter', { add: ask() });
export const hour = 3_600_000;
export const Lock = mutex('lock', { workflows: [Job] });
export const Others = fairQueue('others', { workflows: [Job], atOnce: 1 });

interface Tools {
  readonly tenant: string;
  readonly Slots: Semaphore;
  readonly hold: <T>(body: () => T, name?: string) => Promise<Awaited<T>>;
  /** Returns the body of a step that logs its run and takes this long. */
  readonly work: (ms?: number) => () => Promise<void>;
}

/** A run's tenant is the first letter of its id. */
export function scenario(
  { stepsMax, ...options }: Partial<FairQueueOptions> & { stepsMax?: number },
  body: (run: Run, tools: Tools) => Promise<unknown>,
  check: (sim: TestCluster<App>, helpers: Helpers) => Promise<void>,
) {
  const Slots = fairQueue('slots', { workflows: [Job], atOnce: 2, ...options });
  const helpers: Helpers = {
    log: [],
    times: [],
    writes: 0,
    async start({ app, sleep }, ids) {
      for (const id of ids.split(' '))
        await app.runs
          .get(id)
          .start(id.slice(0, 1))
          .then(() => sleep(10));
    },
  };
  const job = workflow(Job, (run, tenant, cluster: ClusterManager) =>
    body(run, {
      tenant,
      Slots,
      hold: (inner, name = 'slot') => Slots.hold(run, name, tenant, inner),
      work:
        (ms = 0) =>
        async () => {
          helpers.log.push(run.id);
          helpers.times.push(cluster.system.runtime.wallMs());
          if (ms > 0) await sleepOn(cluster, ms);
        },
    }),
  );
  const counter = durable(Counter, { on: { add: (ctx) => void helpers.log.push(ctx.entityId) } });
  const app = defineApp((cluster) => {
    cluster.entities(counter);
    for (const semaphore of [Lock, Others]) semaphore.host(cluster);
    const runs = workflows(cluster, job, { stepsMax, args: () => cluster });
    return { runs, slots: Slots.host(cluster), limits: limits(cluster) };
  });
  // The delay is drawn twice for each write.
  const host = withSlowWrites(app, () => ((helpers.writes += 0.5), 1));
  return testCluster(
    { host, standalone: true, expectedErrors: [/is down/, /timeout|timed out/i], timeoutMs: 1e9 },
    (sim) => check(sim, helpers),
  );
}

type App = {
  runs: ReturnType<typeof workflows<typeof Job.messages>>;
  slots: ReturnType<Semaphore['host']>;
  limits: ReturnType<typeof limits>;
};
interface Helpers {
  readonly log: string[];
  readonly times: number[];
  writes: number;
  readonly start: (sim: TestCluster<App>, ids: string) => Promise<void>;
}

export const down = () => Promise.reject(new Error('the endpoint is down'));
