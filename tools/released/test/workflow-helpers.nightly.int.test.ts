// Tests that history pages and paused limits pass between the latest release and the current code.

import { Simulation } from '@actor/core/testkit';
import { expect, test } from 'vitest';
import { current, type Packages, released } from './versions.int.ts';

const digits = '1234567';
const dayMs = 86_400_000;

class Deployment {
  readonly simulation = new Simulation({ seed: 1 });
  readonly #store = Object.assign(released.core.memoryStateStore()(), {
    scope: 'cluster',
    stop: () => Promise.resolve(),
  });
  #nodeCount = 0;
  #skippedMs = 0;

  /** Kills all nodes, and starts one for each version, `skipMs` later. Returns the handles of the last one. */
  async deploy(versions: readonly Packages[], skipMs = 0) {
    for (let at = 0; at < this.#nodeCount; at += 1) this.simulation.kill(`n${at}`);
    this.#nodeCount = versions.length;
    this.#skippedMs += skipMs;
    const fabric = current.transportMemory.memoryFabric();
    const nodes = versions.map((packages, at) => this.#start(packages, `n${at}`, fabric));
    const handles = await this.simulation.settle(Promise.all(nodes));
    await this.simulation.advance(30_000);
    return handles.at(-1)!;
  }

  async #start(
    packages: Packages,
    name: string,
    fabric: ReturnType<Packages['transportMemory']['memoryFabric']>,
  ) {
    const { ask, protocol, silentLogger, tell } = packages.core;
    const { limits, workflow, workflows } = packages.workflow;
    const runtime = this.simulation.runtime(name);
    runtime.jump(this.#skippedMs);
    const cluster = new packages.cluster.ClusterManager({
      enableConsensus: false,
      clusterName: 'test',
      nodeName: name,
      host: name,
      port: 1,
      joinAddresses: ['n0:1'],
      logger: silentLogger,
      runtime,
      transport: current.transportMemory.memory({ fabric }),
    });
    const job = workflow(protocol('job', { run: ask<void, string>(), finish: tell() }), async (run) => {
      let text = '';
      for (const digit of digits) text += await run.step('load', () => digit.repeat(90_000));
      await run.until('finish');
      return `${text.length} ${[...new Set(text)].join('')}`;
    });
    const runs = workflows(cluster, job, { store: () => this.#store, shards: 4 });
    await cluster.start();
    return { runs, limits: limits(cluster), pages: cluster.entities(protocol('workflow-pages-job', {})) };
  }
}

test('pages and pauses survive an upgrade, a mixed cluster and a rollback', async () => {
  const deployment = new Deployment();
  const { simulation } = deployment;
  const phases = [[released], [released, current], [current], [released], [current, released], [current]];
  let earlierIds: readonly string[] = [];
  for (const [phase, versions] of phases.entries()) {
    const { runs, limits, pages } = await deployment.deploy(versions, dayMs);
    expect(await simulation.settle(limits.paused())).toEqual(phase === 0 ? [] : [`limit-${phase - 1}`]);
    await simulation.settle(limits.get(`limit-${phase}`).pause());
    await simulation.settle(limits.get(`limit-${phase - 1}`).resume());

    for (const id of earlierIds) {
      await simulation.settle(runs.get(id).tell.finish());
      expect(await simulation.settle(runs.get(id).result())).toBe(`630000 ${digits}`);
      await simulation.settle(runs.get(id).delete());
    }
    await simulation.advance(5_000);
    expect(await simulation.settle(pages.count())).toBe(0);

    earlierIds = ['a', 'b', 'c'].map((id) => `${id}-${phase}`);
    for (const id of earlierIds) await simulation.settle(runs.get(id).start());
    await simulation.advance(5_000);
    expect(await simulation.settle(pages.count())).toBeGreaterThanOrEqual(earlierIds.length);
  }
});
