// Runs with a retry window and failed attempts, through a rolling deploy from the latest release, its rollback and a second
// deploy. The release knows neither field, and retries without a window.

import type { ClusterManager } from '@actor/cluster';
import type { StateStoreFactory } from '@actor/core';
import { expect, test } from 'vitest';
import { deploySteps, RollingDeploy } from './rolling-deploy.ts';
import { current, type Packages } from './versions.int.ts';

test.each(['stop', 'crash'] as const)(
  'both versions continue the runs and full queues that the other has stored (%s)',
  { timeout: 900_000 },
  async (ending) => {
    let isDown = true;
    const sent: string[] = [];
    const versionsById = new Map<string, Set<Packages>>();
    function host(packages: Packages, cluster: ClusterManager, store: StateStoreFactory) {
      const { core, patterns, workflow } = packages;
      const Job = core.protocol('job', { run: core.ask<string>() });
      const Queue = patterns.oneAtATime('queue', { workflow: Job, by: () => 'key', waitingMax: 1 });
      const retry = {
        maxMs: 2_000,
        ...(packages === current ? { withinMs: 86_400_000 } : { max: Infinity }),
      };
      function send(id: string): void {
        versionsById.set(id, (versionsById.get(id) ?? new Set<Packages>()).add(packages));
        if (isDown) throw new Error('down');
        sent.push(id);
      }
      const job = workflow.workflow(Job, (run, id) => run.step('send', () => send(id), { retry }), {
        strict: true,
      });
      const hosting = { store, shards: 4 };
      const jobs = workflow.workflows(cluster, job, hosting);
      return { isCurrent: packages === current, jobs, queue: Queue.host(cluster, hosting) };
    }
    const deploy = new RollingDeploy(1, host);
    await deploy.start();
    const ids = ['first', 'second'];
    const runIds: string[] = [];
    for (const id of ids) runIds.push(await deploy.settle(deploy.beside('a').queue.add(id)));
    for (const [name, packages] of deploySteps) {
      const id = `job-${ids.length}`;
      ids.push(id);
      runIds.push(id);
      await deploy.settle(deploy.beside(name).jobs.get(id).start(id));
      await deploy.replace(name, packages, ending);
      await deploy.simulation.advance(10_000);
      for (const { isCurrent, jobs, queue } of deploy.apps) {
        expect((await deploy.settle(jobs.get(id).history())).entries).toEqual([]);
        const error: unknown = await deploy.settle(queue.add('third').catch((thrown: unknown) => thrown));
        expect(error).toMatchObject(
          isCurrent ? { code: 'ACTOR_MAILBOX_FULL', retryable: true } : { outcome: 'none' },
        );
      }
    }
    const { jobs } = deploy.beside('a');
    expect(versionsById.get('job-5')?.size).toBe(2);
    const { failedAttempts } = await deploy.settle(jobs.get('job-5').history());
    expect(failedAttempts?.at(-1)).toMatchObject({ name: 'send', error: { message: 'down' } });
    isDown = false;
    for (const id of runIds) await deploy.settle(jobs.get(id).result({ timeoutMs: 300_000 }));
    expect(sent.toSorted()).toEqual(ids.toSorted());
  },
);
