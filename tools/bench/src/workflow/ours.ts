// One node with the defaults of @actor/workflow, except for `keepMs`.
import { defineApp } from '@actor/cluster';
import { ask, protocol, type Runtime } from '@actor/core';
import { type Run, workflow, workflows } from '@actor/workflow';
import type { Database } from '../postgres/database.ts';
import { startSingleNode } from '../single-node.ts';
import { atOnce, connectionsMax, type Jobs, type JobOptions, type Runs, stepsOfRun } from './contender.ts';
import { skippingRuntime } from './skipping-runtime.ts';

const Count = protocol('count', { run: ask<number, number>() });
/** The clock skips this time. It is longer than any retry, which would need a tombstone, and shorter than the lease. */
const keepMs = 240_000;

async function host(
  connectionString: string,
  body: (run: Run, input: number) => Promise<number>,
  { runtime, batched }: { readonly runtime?: Runtime; readonly batched?: boolean } = {},
) {
  const app = defineApp((cluster) => workflows(cluster, workflow(Count, body, { batched }), { keepMs }));
  // One connection is reserved for the cluster.
  const postgres = { connectionsMax: connectionsMax + 1 };
  const { cluster, handles } = await startSingleNode(app, {
    store: 'postgres',
    dir: '',
    connectionString,
    postgres,
    runtime,
  });
  return { runs: handles, stop: () => cluster.stop() };
}

export async function ourRuns(connectionString: string): Promise<Runs> {
  const { runs, stop } = await host(connectionString, async (run, from) => {
    let count = from;
    for (let step = 0; step < stepsOfRun; step++) count = await run.step('add', () => count + 1);
    return count;
  });
  return { run: (from) => runs.get(crypto.randomUUID()).run(from), stop };
}

export async function ourJobs(
  database: Database,
  { isLimited, hasOwnId = true, work }: JobOptions,
): Promise<Jobs> {
  const limit = isLimited ? { name: 'all', atOnce } : undefined;
  const { runtime, skip } = skippingRuntime();
  const job = async (run: Run, number: number): Promise<number> => {
    await run.step('work', () => work(number), { limit });
    return number;
  };
  const { runs, stop } = await host(database.connectionString, job, {
    runtime,
    batched: !hasOwnId,
  });
  return {
    enqueue([first = 0, ...more]) {
      if (more.length > 0) return runs.startAll([first, ...more]);
      return hasOwnId ? runs.get(crypto.randomUUID()).start(first) : runs.enqueue(first);
    },
    areDone: async () => (await runs.find({ where: { state: 'running' }, limit: 1 })).items.length === 0,
    // Skip to just before the first run expires, so that runs are deleted at the pace at which they ended.
    startDeletion: (ageMs) => skip(keepMs - ageMs),
    // The view scans every row that was ever deleted, so polling it would add to the measured CPU time.
    areDeleted: async () =>
      (await runs.find({ limit: 1 })).items.length === 0 &&
      database.isEmpty(`actor.entity_index where kind = '${Count.name}'`),
    stop,
  };
}
