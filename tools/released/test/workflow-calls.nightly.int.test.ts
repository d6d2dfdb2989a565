// Tests a run's calls to entities with a release that doesn't know them. Both use the same store, in virtual time.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { memoryStateStore } from '@actor/core';
import { Simulation } from '@actor/core/testkit';
import { afterAll, expect, test } from 'vitest';
import * as current from '../packages.mjs';
import { releasedPackages } from '../programs.mjs';

const folder = mkdtempSync(join(tmpdir(), 'workflow-calls-'));
const released = await releasedPackages('da64e3d6', folder);
afterAll(() => rmSync(folder, { recursive: true }));

function createDeploys() {
  const simulation = new Simulation({ seed: 1 });
  const store = memoryStateStore()();
  store.stop = () => Promise.resolve();
  const payments: number[] = [];
  let running: { stop(): Promise<unknown> } | undefined;

  async function deploy(packages: typeof current, hosted: readonly ('wallet' | 'job')[]) {
    if (running !== undefined) {
      await simulation.settle(running.stop());
      simulation.kill('a');
    }
    const { ask, durable, entity, protocol, silentLogger } = packages.core;
    const { memory, memoryFabric } = packages.transportMemory;
    const { workflow, workflows } = packages.workflow;
    const Wallet = protocol('wallet', { pay: ask<number, number>() });
    const Job = protocol('job', { run: ask<number, number>() });
    const definition = { on: { pay: (_: unknown, cents: number) => payments.push(cents) } };
    const isCurrent = packages === current;
    const job = isCurrent
      ? workflow(Job, (run, cents) => run.entities(Wallet).get('ann').ask.pay(cents), { strict: true })
      : workflow(Job, (run) => run.step('pay', () => payments.push(-1)));
    const cluster = new packages.cluster.ClusterManager({
      clusterName: 'test',
      nodeName: 'a',
      logger: silentLogger,
      runtime: simulation.runtime('a'),
      transport: memory({ fabric: memoryFabric() }),
    });
    running = cluster;
    const options = { store: () => store, stateLoss: 'accepted', shards: 1 } as const;
    if (hosted.includes('wallet'))
      cluster.entities(isCurrent ? durable(Wallet, definition) : entity(Wallet, definition), options);
    const runs = hosted.includes('job') ? workflows(cluster, job, options) : workflows(cluster, Job);
    await simulation.settle(cluster.start());
    await simulation.advance(5_000);
    return runs.get('1');
  }
  return { simulation, store, payments, deploy };
}

test.each([
  ['request', 1, 0],
  ['request', 60, 0],
  ['request', 100, 1],
  ['reply', 1, 0],
  ['reply', 60, 1],
])(
  'a call whose %s waits during a rollback of %i minutes takes effect once, without an operator',
  async (waiting, minutes, deadLetters) => {
    const { simulation, store, payments, deploy } = createDeploys();
    await simulation.settle((await deploy(current, ['job'])).start(7));
    if (waiting === 'reply') await deploy(current, ['wallet']);

    await deploy(released, ['wallet', 'job']);
    await simulation.advance(minutes * 60_000);
    expect([payments, await store.queue.count('$dead')]).toEqual([
      waiting === 'reply' ? [7] : [],
      deadLetters,
    ]);

    const run = await deploy(current, ['wallet', 'job']);
    const hourMs = 3_600_000;
    expect(await simulation.settle(run.result({ timeoutMs: hourMs }), { withinMs: hourMs })).toBe(1);
    expect([payments, await store.queue.count('$dead')]).toEqual([[7], 0]);
  },
);
