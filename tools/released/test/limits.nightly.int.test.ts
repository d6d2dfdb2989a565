// A concurrency limit with a queue, through a rolling deploy from the latest release, its rollback and a second deploy.

import type { ClusterManager } from '@actor/cluster';
import type { StateStoreFactory } from '@actor/core';
import { expect, test } from 'vitest';
import { seeds } from '../../../packages/testkit/test/seeds.ts';
import { deploySteps, RollingDeploy } from './rolling-deploy.ts';
import type { Packages } from './versions.int.ts';

test.each(seeds({ first: 1, count: 2 }))(
  'a limit runs all its steps, and never more than atOnce (seed %i)',
  { timeout: 900_000 },
  async (seed) => {
    const times: { fromMs: number; toMs: number }[] = [];
    function host({ core, workflow }: Packages, cluster: ClusterManager, store: StateStoreFactory) {
      const { runtime } = cluster.system;
      // An attempt has no length if its process has crashed.
      async function work(): Promise<void> {
        const time = { fromMs: runtime.wallMs(), toMs: 0 };
        times.push(time);
        await new Promise<void>((resolve) => runtime.after(3_000, resolve));
        time.toMs = runtime.wallMs();
      }
      const job = workflow.workflow(
        core.protocol('job', { run: core.ask() }),
        (run) => run.step('work', work, { limit: { name: 'limit', atOnce: 2 } }),
        { strict: true },
      );
      return { cluster, jobs: workflow.workflows(cluster, job, { store, shards: 4 }) };
    }
    const deploy = new RollingDeploy(seed, host);
    const ids: string[] = [];
    await deploy.start();
    for (const [name, packages] of deploySteps) {
      for (let left = 8; left > 0; left -= 1) {
        ids.push(`job-${ids.length}`);
        await deploy.settle(
          deploy
            .beside(name)
            .jobs.get(ids.at(-1) ?? '')
            .start(),
        );
      }
      await deploy.replace(name, packages, seed % 2 === 0 ? 'crash' : 'stop');
    }
    for (const id of ids) await deploy.settle(deploy.beside('a').jobs.get(id).result({ timeoutMs: 590_000 }));
    const counts = times.map(
      ({ fromMs }) => times.filter((one) => one.fromMs <= fromMs && fromMs < one.toMs).length,
    );
    expect(Math.max(...counts)).toBe(2);
  },
);
