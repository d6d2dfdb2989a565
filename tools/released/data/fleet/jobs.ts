// Jobs that were enqueued in a plain workflow, and in a batched one.

import type { ClusterManager } from '@actor/cluster';
import { ask, protocol } from '@actor/core';
import { type RunState, workflow, workflows } from '@actor/workflow';
import { type Environment, fail, never, noRetry, stepBody } from '../application.ts';
import { waitFor } from '../wait-until.ts';

const faults: Record<string, () => Promise<never>> = { hanging: never, failing: fail };

export function hostJobs(cluster: ClusterManager, environment: Environment) {
  function host(form: string, batched: boolean) {
    const job = workflow(
      protocol(`${form}-job`, { run: ask<string, string>() }),
      (run, input) => run.step('work', stepBody(environment, form, input, faults[input]), noRetry),
      { batched },
    );
    return workflows(cluster, job, { shards: 2 });
  }
  return { plain: host('plain', false), batched: host('batched', true) };
}

/** Enqueues the jobs of each group concurrently, and returns their ids by input. */
export async function writeJobs(jobs: ReturnType<typeof hostJobs>['plain']): Promise<Record<string, string>> {
  const groups: Record<string, RunState>[] = [
    { alone: 'done' },
    { first: 'done', second: 'done', third: 'done' },
    { fourth: 'done', hanging: 'running', failing: 'stuck' },
  ];
  const ids: Record<string, string> = {};
  async function enqueue([input, state]: [string, RunState]): Promise<void> {
    const id = await jobs.enqueue(input);
    ids[input] = id;
    await waitFor(jobs.get(id), state, input);
  }
  for (const group of groups) await Promise.all(Object.entries(group).map(enqueue));
  return ids;
}
