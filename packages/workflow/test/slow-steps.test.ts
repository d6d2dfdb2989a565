import { ClusterManager } from '@actor/cluster';
import { ask, memoryStateStore, protocol, silentLogger, systemRuntime } from '@actor/core';
import { memory } from '@actor/transport-memory';
import { expect, onTestFinished, test } from 'vitest';
import { workflow, workflows } from '../src/index.ts';

test('timers and I/O run between the slow steps of runs', async () => {
  let [nowMs, inThisTurn, mostInOneTurn] = [0, 0, 0];
  const compute = (): void => {
    if (inThisTurn === 0) setImmediate(() => (inThisTurn = 0));
    nowMs += 3;
    mostInOneTurn = Math.max(mostInOneTurn, (inThisTurn += 1));
  };
  const runtime = { ...systemRuntime(), monotonicMs: () => nowMs };
  const cluster = new ClusterManager({
    clusterName: 'test',
    nodeName: 'a',
    transport: memory(),
    logger: silentLogger,
    runtime,
  });
  onTestFinished(() => cluster.stop());
  const render = workflow(protocol('render', { run: ask() }), async (run) => run.step('compute', compute));
  const runs = workflows(cluster, render, { store: memoryStateStore(), stateLoss: 'accepted', shards: 1 });
  await cluster.start();
  await Promise.all(Array.from({ length: 30 }, (_, at) => runs.get(`r${at}`).run()));
  expect(mostInOneTurn).toBeLessThanOrEqual(5);
});
