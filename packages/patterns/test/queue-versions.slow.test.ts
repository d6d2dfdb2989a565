import { defineApp } from '@actor/cluster';
import { ask, protocol } from '@actor/core';
import { testCluster } from '@actor/testkit';
import { workflow, workflows } from '@actor/workflow';
import { expect, test } from 'vitest';
import { oneAtATime, type Versioned } from '../src/index.ts';

const Pay = protocol('pay', { run: ask<number, number>() });
const pay = workflow(Pay, (_, amount) => amount);
const define = (options?: Versioned<number>) =>
  oneAtATime('payments', { workflow: Pay, by: () => 'all', ...options });

test('an input from a node with older code is migrated', () => {
  const old = defineApp((cluster) => ({
    queue: define().connect(cluster),
    runs: workflows(cluster, Pay),
  }));
  const next = defineApp((cluster) => {
    define({ version: 2, migrate: (euros: number) => euros * 100 }).host(cluster);
    workflows(cluster, pay);
  });
  return testCluster({ host: old }, async (sim) => {
    await sim.deploy(next, { nodes: ['node-1'] });
    expect(await sim.app.runs.get(await sim.app.queue.add(3)).result()).toBe(300);
  });
});
