// Tests the times of a schedule across an upgrade, a rollback and a mixed cluster. The engine of each release runs on the
// current cluster package, in virtual time.

import { ClusterManager } from '@actor/cluster';
import { ask, memoryStateStore, protocol, silentLogger, tell } from '@actor/core';
import { Simulation } from '@actor/core/testkit';
import { memory, memoryFabric } from '@actor/transport-memory';
import * as current from '@actor/workflow';
import { describe, expect, test } from 'vitest';
import { simulatedTime } from '../../../packages/testkit/test/simulated-time.ts';
import { releases } from '../programs.mjs';
import { type Engine, tonightsEngines } from './workflow-engines.ts';

const Job = protocol('job', { run: ask<string, unknown>(), go: tell() });
const everyMinute = { cron: '* * * * *' };

function createCluster() {
  const [simulation, fabric] = [new Simulation(), memoryFabric()];
  const store = Object.assign(memoryStateStore()(), { scope: 'cluster', stop: async () => {} });
  const { settle } = simulatedTime(() => simulation, { withinMs: 600_000 });
  const times = new Map<string, number | undefined>();
  let port = 7_000;
  async function start(nodeName: string, engine: Engine, joinAddresses: string[] = []) {
    const [runtime, transport] = [simulation.runtime(nodeName), memory({ fabric })];
    const config = { clusterName: 'test', nodeName, port: (port += 1), joinAddresses, logger: silentLogger };
    const cluster = new ClusterManager({ ...config, runtime, transport });
    const code = engine.workflow(Job, async (run, input) => {
      if (input === 'first') await run.step('report', () => void times.set(run.id, run.scheduledMs));
      await run.until('go');
      return input === 'first' ? run.again('second') : run.scheduledMs;
    });
    const runs = engine.workflows(cluster, code, { store: () => store, shards: 8 });
    await settle(cluster.start());
    await simulation.advance(2_000);
    return runs;
  }
  const deploy = (engine: Engine) => (simulation.kill('a'), start('a', engine));
  return { simulation, settle, times, start, deploy };
}

describe.each(tonightsEngines)('with release %s', (release, released) => {
  const hasTimes = releases().indexOf(release) >= releases().indexOf('df220638');

  test('its schedule has a time after the upgrade, which a run keeps through a round after a rollback', async () => {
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
    expect([...times.values()]).toEqual([dueMs, hasTimes ? dueMs + 60_000 : undefined, dueMs + 120_000]);
  });

  test('a mixed cluster starts every run, with the right time or none', async () => {
    const { simulation, settle, times, start } = createCluster();
    await start('a', released);
    const runs = await start('b', current, ['127.0.0.1:7001']);
    const announced = new Set<number | undefined>();
    for (let id = 0; id < 30; id += 1) {
      await settle(runs.get(`s${id}`).every(everyMinute, 'first'));
      announced.add((await settle(runs.get(`s${id}`).status())).dueMs);
    }
    await simulation.advance(60_000);
    expect(announced).toEqual(new Set([...(hasTimes ? [] : [undefined]), expect.any(Number)]));
    expect([times.size, new Set(times.values())]).toEqual([30, announced]);
  });
});
