// Tests work with a `subject` in a cluster that is shared with the latest release, and across a rollback, in virtual time.

import { Simulation } from '@actor/core/testkit';
import { memory, memoryFabric } from '@actor/transport-memory';
import { expect, test } from 'vitest';
import { simulatedTime } from '../../../packages/testkit/test/simulated-time.ts';
import { current, type Packages, released } from './versions.int.ts';

function createCluster() {
  const [simulation, fabric] = [new Simulation(), memoryFabric()];
  const shared = Object.assign(released.core.memoryStateStore()(), {
    scope: 'cluster',
    stop: async () => {},
  });
  const { settle } = simulatedTime(() => simulation, { withinMs: 600_000 });
  const handled: string[] = [];
  let port = 7_000;
  function createNode(nodeName: string, packages: Packages, joinAddresses: string[]) {
    const [runtime, transport, logger] = [
      simulation.runtime(nodeName),
      memory({ fabric }),
      packages.core.silentLogger,
    ];
    const config = { clusterName: 'test', nodeName, port: (port += 1), joinAddresses, logger };
    return new packages.cluster.ClusterManager({ ...config, runtime, transport, enableConsensus: false });
  }
  async function start(nodeName: string, packages: Packages, joinAddresses: string[] = []) {
    const { ask, durable, message, protocol, tell } = packages.core;
    const cluster = createNode(nodeName, packages, joinAddresses);
    const hosting = { store: () => shared, shards: 8, exclusive: false as const };
    const Job = protocol('job', { run: ask<string, void>() });
    const job = packages.workflow.workflow(Job, async (run, input) => {
      const undo = () => Promise.reject(new Error('the refund fails'));
      if (input === 'pay') await run.step('pay', () => {}, { undo, retry: { max: 0 } });
      await run.sleep('wait', 3_600_000);
    });
    const runs = packages.workflow.workflows(cluster, job, { store: hosting.store, shards: 8 });
    const Queue = packages.patterns.oneAtATime('queue', { workflow: Job, by: (key) => key });
    const queue = Queue.host(cluster, { store: hosting.store, shards: 8 });
    const Desk = protocol('desk', { file: ask<string>(), follow: tell<string>(), pass: tell<string>() });
    const desk = durable(Desk, {
      on: {
        file(ctx, subject) {
          ctx.remind(subject, { afterMs: 120_000 }, message('follow', subject), { subject });
          ctx.outbox(Desk, subject).tell.pass(subject, { subject });
        },
        follow: (_, subject) => void handled.push(`reminder ${subject}`),
        pass(_, subject) {
          if (packages === current) throw new Error('only the other release handles this');
          handled.push(`message ${subject}`);
        },
      },
    });
    const desks = cluster.entities(desk, hosting);
    await settle(cluster.start());
    await simulation.advance(2_000);
    return { cluster, runs, queue, desks };
  }
  const deploy = (packages: Packages) => (simulation.kill('a'), start('a', packages));
  return { simulation, settle, handled, createNode, start, deploy };
}

test('a mixed cluster keeps the subject of each queued input, and erases only once all nodes can', async () => {
  const { simulation, settle, start, deploy } = createCluster();
  const nodes = [await start('a', released), await start('b', current, ['127.0.0.1:7001'])] as const;
  for (const [at, { queue }] of nodes.entries())
    for (let key = 0; key < 20; key += 1) await settle(queue.add(`${key % 10}-${at}`, { subject: 'ada' }));
  await simulation.advance(5_000);
  const { cluster, runs } = nodes[1];
  expect(await settle(runs.count({ where: { startedBy: 'ada' } }))).toBe(20);
  await expect(settle(cluster.eraseWork('ada'))).rejects.toMatchObject({ code: 'ACTOR_PROTOCOL_MISMATCH' });
  simulation.kill('b');
  const upgraded = await deploy(current);
  await settle(upgraded.cluster.eraseWork('ada'));
  expect(await settle(upgraded.runs.count())).toBe(0);
  expect(await settle(upgraded.queue.count({ where: { waiting: 0 } }))).toBe(20);
});

test('after a rollback, a reminder and a message with a subject are delivered', async () => {
  const { simulation, settle, handled, start, deploy } = createCluster();
  const { cluster, desks } = await start('a', current);
  for (const subject of ['ada', 'bob']) await settle(desks.get('d').ask.file(subject));
  await settle(cluster.eraseWork('ada'));
  await deploy(released);
  await simulation.advance(180_000);
  expect(handled).toEqual(['message bob', 'reminder bob']);
});

test('in a mixed cluster, the console lists failed work, and learns which runs are undoing unless it must ask the release', async () => {
  const { simulation, settle, start, createNode } = createCluster();
  await start('a', released);
  const { cluster, runs } = await start('b', current, ['127.0.0.1:7001']);
  await simulation.advance(10_000);
  const ids = Array.from({ length: 8 }, (_, id) => `${id}`);
  for (const id of ids) await settle(runs.get(id).start('pay'));
  await simulation.advance(1_000);
  for (const id of ids) await settle(runs.get(id).cancel('late'));
  await simulation.advance(5_000);
  expect(await settle(cluster.askConsole('undoingRuns', { kind: 'job', ids }))).toEqual(ids);
  const { items, gaps } = await settle(cluster.askConsole('findWork', { isFailed: true, allowsGaps: true }));
  expect(items.map((item) => ('id' in item ? item.id : '')).toSorted()).toEqual(ids);
  expect(gaps).toEqual([expect.stringContaining('Node a runs the previous release')]);
  // A node that doesn't host the workflow forwards the request, which only the previous release can't serve.
  simulation.kill('b');
  const guest = createNode('c', current, ['127.0.0.1:7001']);
  await settle(guest.start());
  await simulation.advance(120_000);
  await expect(settle(guest.askConsole('undoingRuns', { kind: 'job', ids }))).rejects.toThrow(
    'Unknown console request',
  );
  expect(await settle(guest.askConsole('count', { kind: 'job', where: { state: 'stuck' } }))).toBe(8);
});
