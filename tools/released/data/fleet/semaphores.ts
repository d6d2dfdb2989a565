// Repairs that hold or wait for a lock, or for a slot of a fair queue. The id of a run is `KEY-NUMBER`.

import type { ClusterManager } from '@actor/cluster';
import { ask, protocol, tell } from '@actor/core';
import { fairQueue, mutex } from '@actor/patterns';
import { workflow, workflows } from '@actor/workflow';
import { type Environment, stepBody } from '../application.ts';
import { waitFor, waitUntil } from '../wait-until.ts';

type Kind = 'locks' | 'crews';
type Semaphores = ReturnType<typeof hostSemaphores>;

const Repair = protocol('repair', { run: ask<Kind, string>(), approve: tell() });
const semaphores = {
  locks: mutex('locks', { workflows: [Repair] }),
  crews: fairQueue('crews', { workflows: [Repair], atOnce: 2, perTenant: 2 }),
};

const keyOf = (runId: string): string => runId.replace(/-\d+$/, '');

export function hostSemaphores(cluster: ClusterManager, environment: Environment) {
  const hosting = { shards: 2 };
  const repair = workflow(Repair, (run, kind) =>
    semaphores[kind].hold(run, 'slot', keyOf(run.id), async () => {
      await run.step('enter', stepBody(environment, keyOf(run.id), run.id));
      await run.until('approve');
      return 'repaired';
    }),
  );
  return {
    repairs: workflows(cluster, repair, hosting),
    locks: semaphores.locks.host(cluster, hosting),
    crews: semaphores.crews.host(cluster, hosting),
  };
}

/** Starts the runs, so that they request their slots in this order. */
export async function startRepairs(app: Semaphores, kind: Kind, ids: readonly string[]): Promise<void> {
  for (const id of ids) {
    const countRequests = async (): Promise<number> => {
      const { holders, waiting } = await app[kind].status(keyOf(id)).get();
      return holders.length + waiting;
    };
    const before = await countRequests();
    await app.repairs.get(id).start(kind);
    await waitUntil(`the request of ${id}`, async () => (await countRequests()) > before);
  }
}

export async function writeSemaphores(app: Semaphores): Promise<void> {
  const { repairs } = app;
  await startRepairs(app, 'locks', ['held-1', 'held-2', 'held-3', 'held-4', 'held-5']);
  await startRepairs(app, 'locks', ['free-1', 'abandoned-1', 'abandoned-2']);
  await startRepairs(app, 'crews', ['large-1', 'large-2', 'large-3', 'large-4', 'small-1']);
  // So `held-2` has waited for the lock that it holds.
  for (const id of ['held-1', 'free-1']) {
    await repairs.get(id).tell.approve();
    await waitFor(repairs.get(id), 'done', id);
  }
  await waitUntil('the next holder', async () => (await repairs.get('held-2').status()).step === 'approve');
}

/** Ends a holder without releasing its lock, which only a reminder will notice. */
export async function abandonLock({ repairs }: Semaphores): Promise<void> {
  await repairs.get('abandoned-1').cancel('given up', { undo: false });
}
