// Tests the times of a schedule, and the tags of runs, across a deploy over the latest release, a rollback and a mixed cluster, in virtual time.

import { Simulation } from '@actor/core/testkit';
import { memory, memoryFabric } from '@actor/transport-memory';
import { expect, test } from 'vitest';
import { simulatedTime } from '../../../packages/testkit/test/simulated-time.ts';
import { current, type Packages, released } from './versions.int.ts';

const everyMinute = { cron: '* * * * *' };

function createCluster() {
  const [simulation, fabric] = [new Simulation(), memoryFabric()];
  const store = Object.assign(released.core.memoryStateStore()(), { scope: 'cluster', stop: async () => {} });
  const { settle } = simulatedTime(() => simulation, { withinMs: 600_000 });
  const times = new Map<string, number | undefined>();
  let port = 7_000;
  async function start(nodeName: string, packages: Packages, joinAddresses: string[] = []) {
    const { ask, protocol, silentLogger, tell } = packages.core;
    const Job = protocol('job', { run: ask<string, unknown>(), go: tell() });
    const [runtime, transport] = [simulation.runtime(nodeName), memory({ fabric })];
    const config = { clusterName: 'test', nodeName, port: (port += 1), joinAddresses, logger: silentLogger };
    const cluster = new packages.cluster.ClusterManager({
      enableConsensus: false,
      ...config,
      runtime,
      transport,
    });
    const code = packages.workflow.workflow(Job, async (run, input) => {
      if (input === 'first') await run.step('report', () => void times.set(run.id, run.scheduledMs));
      await run.until('go');
      return input === 'first' ? run.again('second') : run.scheduledMs;
    });
    const runs = packages.workflow.workflows(cluster, code, { store: () => store, shards: 8 });
    await settle(cluster.start());
    await simulation.advance(2_000);
    return runs;
  }
  const deploy = (packages: Packages) => (simulation.kill('a'), start('a', packages));
  return { simulation, settle, times, start, deploy };
}

test('a run keeps the time of its schedule through a round after a rollback', async () => {
  const { simulation, settle, times, start, deploy } = createCluster();
  await settle((await start('a', released)).get('s').every(everyMinute, 'first'));
  const { input, dueMs = NaN } = await settle((await deploy(current)).get('s').status());
  expect([input, dueMs % 60_000]).toEqual(['first', 0]);
  await simulation.advance(60_000);
  const [id = ''] = times.keys();
  await settle((await deploy(released)).get(id).tell.go());
  await simulation.advance(60_000);
  const one = (await deploy(current)).get(id);
  await settle(one.tell.go());
  expect(await settle(one.result())).toBe(dueMs);
  await simulation.advance(60_000);
  expect([...times.values()]).toEqual([dueMs, dueMs + 60_000, dueMs + 120_000]);
});

test('a mixed cluster starts every run, with the right time', async () => {
  const { simulation, settle, times, start } = createCluster();
  await start('a', released);
  const runs = await start('b', current, ['127.0.0.1:7001']);
  const announced = new Set<number | undefined>();
  for (let id = 0; id < 30; id += 1) {
    await settle(runs.get(`s${id}`).every(everyMinute, 'first'));
    announced.add((await settle(runs.get(`s${id}`).status())).dueMs);
  }
  await simulation.advance(60_000);
  expect(announced).toEqual(new Set([expect.any(Number)]));
  expect([times.size, new Set(times.values())]).toEqual([30, announced]);
});

test('a mixed cluster stores the user and the label of every start, replacement and schedule', async () => {
  const { simulation, settle, start } = createCluster();
  const callers = [await start('a', released), await start('b', current, ['127.0.0.1:7001'])];
  for (const [at, runs] of callers.entries()) {
    const tags = { subject: `user-${at}`, label: `label-${at}` };
    for (let id = 0; id < 10; id += 1) {
      await settle(runs.get(`started-${at}-${id}`).start('', tags));
      await settle(runs.get(`replaced-${at}-${id}`).start('', { ...tags, replace: true }));
      await settle(runs.get(`scheduled-${at}-${id}`).every({ cron: '0 0 1 6 *' }, '', tags));
      await settle(runs.get(`started-${at}-${id}`).tell.go(undefined, { subject: tags.subject }));
      const { entries } = await settle(runs.get(`started-${at}-${id}`).history());
      expect(entries.at(-1)).toMatchObject({ sentBy: tags.subject });
    }
    await simulation.advance(1_000);
    const { items } = await settle(runs.find({ where: { label: tags.label } }));
    expect(items.map(({ startedBy }) => startedBy)).toEqual(Array.from({ length: 30 }, () => tags.subject));
  }
});
