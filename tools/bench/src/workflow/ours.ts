// One node with the defaults of @actor/workflow.
import { ask, protocol, type Runtime } from '@actor/core';
import { postgres } from '@actor/postgres';
import { type Run, workflow, workflows } from '@actor/workflow';
import type { Database } from '../postgres/database.ts';
import { startSingleNode } from '../postgres/node.ts';
import { atOnce, connectionsMax, type Jobs, type JobOptions, type Runs, stepsOfRun } from './contender.ts';
import { skippingRuntime } from './skipping-runtime.ts';

const Count = protocol('count', { run: ask<number, number>() });
/** The default retention of a finished run. */
const keepMs = 86_400_000;

async function host(
  connectionString: string,
  body: (run: Run, input: number) => Promise<number>,
  { runtime, batched }: { readonly runtime?: Runtime; readonly batched?: boolean } = {},
) {
  const cluster = await startSingleNode(runtime);
  // One connection is reserved for the cluster.
  const { state: store } = postgres({ connectionString, connectionsMax: connectionsMax + 1 });
  return {
    runs: workflows(cluster, workflow(Count, body, { batched }), { store, keepMs }),
    areUnloaded: () => cluster.inspect().entities.find(({ kind }) => kind === Count.name)?.count === 0,
    stop: () => cluster.stop(),
  };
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
): Promise<Jobs & { areUnloaded(): boolean }> {
  const limit = isLimited ? { name: 'all', atOnce } : undefined;
  const { runtime, skip } = skippingRuntime();
  const job = async (run: Run, number: number): Promise<number> => {
    await run.step('work', () => work(number), { limit });
    return number;
  };
  const { runs, areUnloaded, stop } = await host(database.connectionString, job, {
    runtime,
    batched: !hasOwnId,
  });
  return {
    enqueue([first = 0, ...more]) {
      if (more.length > 0) return runs.startAll([first, ...more]);
      return hasOwnId ? runs.get(crypto.randomUUID()).start(first) : runs.enqueue(first);
    },
    areDone: async () => (await runs.find({ where: { state: 'running' }, limit: 1 })).items.length === 0,
    // Skip to just before the first run expires, so that runs are deleted at the pace at which they ended. A
    // shorter `keepMs` would measure something else, because it needs an extra write for a tombstone.
    startDeletion: (ageMs) => skip(keepMs - ageMs),
    // The view scans every row that was ever deleted, so polling it would add to the measured CPU time.
    areDeleted: async () =>
      (await runs.find({ limit: 1 })).items.length === 0 &&
      database.isEmpty(`actor.entity_index where kind = '${Count.name}'`),
    areUnloaded,
    stop,
  };
}
