// Runs the warm-up on simulated nodes, whose handlers keep their event loops busy.

import { ClusterManager } from '@actor/cluster';
import { actor, ask, protocol, silentLogger } from '@actor/core';
import { Simulation } from '@actor/core/testkit';
import { memory, memoryFabric } from '@actor/transport-memory';
import { expect, test } from 'vitest';
import { warmUp } from '../src/warm-up.ts';

const Worker = protocol('worker', { work: ask() });

async function startNodes(handlerMs: number) {
  const simulation = new Simulation();
  const fabric = memoryFabric();
  async function start(nodeName: string, joinAddresses: string[]): Promise<ClusterManager> {
    const runtime = simulation.runtime(nodeName);
    const cluster = new ClusterManager({
      ...{ clusterName: 'shop', nodeName, runtime, joinAddresses, logger: silentLogger },
      transport: memory({ fabric }),
    });
    const workers = cluster.entities(actor(Worker, { on: { work: () => runtime.work(handlerMs) } }));
    await simulation.settle(cluster.start());
    const call = (count: number): void => {
      workers
        .get(`${count % 50}`)
        .ask.work()
        .catch(() => {});
      runtime.after(20, () => call(count + 1));
    };
    call(0);
    await simulation.advance(11_000);
    return cluster;
  }
  async function measureWarmUpMs(cluster: ClusterManager): Promise<number> {
    const startMs = simulation.nowMs;
    await simulation.settle(warmUp(cluster, 20_000));
    return simulation.nowMs - startMs;
  }
  const older = await start('older', []);
  return { older, newer: await start('newer', [older.address ?? '']), measureWarmUpMs };
}

test('in a busy cluster, every node but the oldest warms up for the given time', async () => {
  const { older, newer, measureWarmUpMs } = await startNodes(15);
  expect(await measureWarmUpMs(older)).toBeLessThan(500);
  expect(await measureWarmUpMs(newer)).toBeCloseTo(20_000, -3);
});

test('in a quiet cluster, a node is ready at once', async () => {
  const { newer, measureWarmUpMs } = await startNodes(1);
  expect(await measureWarmUpMs(newer)).toBeLessThan(500);
});

test('the warm-up ends while the last ready node drains', async () => {
  const { older, newer, measureWarmUpMs } = await startNodes(15);
  older.system.runtime.after(5_000, () => void older.stop({ drainMs: 5_000 }));
  const warmUpMs = await measureWarmUpMs(newer);
  expect(warmUpMs).toBeGreaterThan(5_000);
  expect(warmUpMs).toBeLessThan(7_500);
});
