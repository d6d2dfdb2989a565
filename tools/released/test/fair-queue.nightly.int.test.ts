// A fair queue with holders and waiters, through a rolling deploy from the latest release, its rollback, a second deploy
// and the upgrade, after which the scheduler grants its slots.

import type { ClusterManager } from '@actor/cluster';
import type { StateStoreFactory } from '@actor/core';
import { expect, test } from 'vitest';
import { seeds } from '../../../packages/testkit/test/seeds.ts';
import { deploySteps, RollingDeploy } from './rolling-deploy.ts';
import type { Packages } from './versions.int.ts';

test.each(seeds({ first: 1, count: 2 }))(
  'a fair queue never exceeds its slots (seed %i)',
  { timeout: 900_000 },
  async (seed) => {
    const [inside, left] = [new Set<string>(), new Set<string>()];
    let mostInside = 0;
    function host(packages: Packages, cluster: ClusterManager, store: StateStoreFactory) {
      const { core, patterns, workflow } = packages;
      const Job = core.protocol('job', { run: core.ask<string>() });
      const Slots = patterns.fairQueue('slots', { workflows: [Job], atOnce: 2, perTenant: 2 });
      const job = workflow.workflow(
        Job,
        (run, tenant) =>
          Slots.hold(run, 'slot', tenant, async () => {
            await run.step('enter', () => void (mostInside = Math.max(mostInside, inside.add(run.id).size)));
            await run.sleep('work', 40_000);
            await run.step('leave', () => void (inside.delete(run.id), left.add(run.id)));
          }),
        { strict: true },
      );
      const hosting = { store, shards: 4 };
      return {
        cluster,
        slots: Slots.host(cluster, hosting),
        jobs: workflow.workflows(cluster, job, hosting),
      };
    }
    const deploy = new RollingDeploy(seed, host);
    const ids: string[] = [];
    async function startJobs(app: ReturnType<typeof host>): Promise<void> {
      for (const tenant of ['x', 'y']) {
        ids.push(`${tenant}${ids.length}`);
        await deploy.settle(app.jobs.get(ids.at(-1) ?? '').start(tenant));
      }
    }
    await deploy.start();
    for (const [name, packages] of deploySteps) {
      await startJobs(deploy.beside(name));
      await deploy.replace(name, packages, seed % 2 === 0 ? 'crash' : 'stop');
    }
    const app = deploy.beside('a');
    const warnings = () => (app.cluster.health().warnings ?? []).filter((one) => one.includes('fair queue'));
    await startJobs(app);
    await deploy.simulation.advance(2_000);
    expect((await deploy.settle(app.slots.status('y').get())).waiting).toBeGreaterThan(0);
    expect(warnings()).toEqual([expect.stringContaining('"upgrade"')]);

    await deploy.settle(app.cluster.upgrade());
    await deploy.simulation.advance(1_000);
    for (const one of deploy.apps) await startJobs(one);
    expect(warnings()).toEqual([]);
    for (const id of ids) await deploy.settle(app.jobs.get(id).result({ timeoutMs: 590_000 }));
    expect([left.size, mostInside]).toEqual([ids.length, 2]);
    const stepsOf = async (id = '') =>
      (await deploy.settle(app.jobs.get(id).history())).entries.map(({ name }) => name);
    expect(await stepsOf(ids.at(-1))).toEqual(['enter', 'work', 'work', 'leave']);
    expect(await deploy.settle(app.slots.status('x').get())).toEqual({ holders: [], waiting: 0 });
  },
);
