// Visits that run one at a time for each site, or are debounced.

import type { ClusterManager } from '@actor/cluster';
import { ask, durable, protocol, tell, withHeaders } from '@actor/core';
import { debounce, oneAtATime } from '@actor/patterns';
import { workflow, workflows } from '@actor/workflow';
import { type Environment, fail, never, stepBody } from '../application.ts';
import { waitFor, waitUntil } from '../wait-until.ts';

type Input = { site: string; task: string };
type Queues = ReturnType<typeof hostQueues>;
/** The ids of the runs, by `SITE TASK`. */
export type VisitIds = Record<string, string>;

const Visit = protocol('visit', { run: ask<Input, string>(), approve: tell() });
const Planner = protocol('planner', { plan: ask<string>(), request: ask<Input>() });

const visitWorkflow = (environment: Environment) =>
  workflow(Visit, async (run, { site, task }) => {
    const name = run.startedBy === undefined ? task : `${task} for ${run.startedBy}`;
    await run.step('work', stepBody(environment, site, name, task === 'hanging' ? never : undefined));
    if (task === 'waiting') await run.until('approve');
    return task;
  });

export function hostQueues(cluster: ClusterManager, environment: Environment) {
  const { version } = environment;
  const hosting = { shards: 2 };
  const bySite = { workflow: Visit, by: ({ site }: Input) => site };
  // Version 2 can't start an input of version 1.
  const migrate = (old: Input): Input => (version === 2 ? fail() : { ...old, task: `migrated ${old.task}` });
  const Ordered = oneAtATime('ordered', { ...bySite, ...(version > 1 && { version: 2, migrate }) });
  const Debounced = debounce('debounced', { ...bySite, waitMs: version === 2 ? 90_000 : 0 });

  // No node hosts these before version 3, so their inputs wait in the planner's outbox.
  const LateOrdered = oneAtATime('late-ordered', bySite);
  const LateDebounced = debounce('late-debounced', { ...bySite, waitMs: 0 });
  if (version === 3) for (const Queue of [LateOrdered, LateDebounced]) Queue.host(cluster, hosting);
  const planner = durable(Planner, {
    state: () => ({}),
    on: {
      request: (ctx, input) => Ordered.add(ctx, input),
      plan(ctx, task) {
        LateOrdered.add(ctx, { site: 'late-ordered', task });
        LateDebounced.add(ctx, { site: 'late-debounced', task });
      },
    },
  });
  return {
    visits: workflows(cluster, visitWorkflow(environment), hosting),
    ordered: Ordered.host(cluster, hosting),
    debounced: Debounced.host(cluster, hosting),
    planners: cluster.entities(planner, hosting),
  };
}

/** The idempotency key of each input is its task. */
async function addAll(queue: Queues['ordered'], tasksBySite: Record<string, string[]>): Promise<VisitIds> {
  const ids: VisitIds = {};
  for (const [site, tasks] of Object.entries(tasksBySite))
    for (const task of tasks) ids[`${site} ${task}`] = await queue.add({ site, task }, { key: task });
  return ids;
}

export async function writeFirstQueuesVersion({ visits, ordered, debounced }: Queues): Promise<VisitIds> {
  const ids = {
    ...(await addAll(ordered, { unstarted: ['waiting', 'first', 'second'] })),
    ...(await addAll(debounced, { behind: ['waiting'], replaced: ['waiting'] })),
  };
  for (const [name, id] of Object.entries(ids))
    if (name.endsWith('waiting')) await waitFor(visits.get(id), 'waiting', name);
  return ids;
}

export async function writeQueues(
  { visits, ordered, debounced, planners }: Queues,
  earlier: VisitIds,
): Promise<VisitIds> {
  const ids = {
    ...earlier,
    ...(await addAll(ordered, {
      busy: ['hanging', 'first', 'cancelled', 'second'],
      blocked: ['waiting', 'first', 'second'],
      cleared: ['waiting', 'first'],
      idle: ['first'],
      personal: ['waiting'],
    })),
    ...(await addAll(debounced, {
      due: ['first', 'second'],
      behind: ['first', 'second'],
      replaced: ['first'],
    })),
  };
  const visit = (name: string) => visits.get(ids[name] ?? '');
  await ordered.cancel(visit('busy cancelled').id);
  await ordered.clear('cleared');
  for (const task of ['first', 'second']) await planners.get('ada').ask.plan(task);
  for (const subject of ['ann', 'bob'])
    await withHeaders(planners.get(subject), { subject }).ask.request({ site: 'personal', task: 'first' });
  await waitUntil('the requests', async () => (await ordered.status('personal').get()).waiting === 2);
  await visit('unstarted waiting').tell.approve();
  await waitUntil(
    'a failed start',
    async () => (await ordered.status('unstarted').get()).startError !== undefined,
  );
  const states = {
    'busy hanging': 'running',
    'blocked waiting': 'waiting',
    'cleared waiting': 'waiting',
    'personal waiting': 'waiting',
    'idle first': 'done',
  } as const;
  for (const [name, state] of Object.entries(states)) await waitFor(visit(name), state, name);
  return ids;
}
