// Tests failed reminders and stuck schedules across a rollback to the latest release, and beside it, in virtual time.

import { Simulation } from '@actor/core/testkit';
import { memory, memoryFabric } from '@actor/transport-memory';
import { expect, test } from 'vitest';
import { simulatedTime } from '../../../packages/testkit/test/simulated-time.ts';
import { current, type Packages, released } from './versions.int.ts';

const [minuteMs, dayMs] = [60_000, 86_400_000];
const everyMinute = { cron: '* * * * *' };
const renew = current.core.message('renew');

function createCluster() {
  const [simulation, fabric] = [new Simulation(), memoryFabric()];
  const store = Object.assign(released.core.memoryStateStore()(), { scope: 'cluster', stop: async () => {} });
  const { settle } = simulatedTime(() => simulation, { withinMs: 600_000 });
  const code = { isBroken: false };
  /** The due times that each entity, or the schedule, has handled. */
  const handled: Record<string, number[]> = {};
  const record = (id: string, dueMs = NaN): void => void (handled[id] ??= []).push(dueMs);
  let port = 7_000;
  async function start(nodeName: string, packages: Packages, aheadMs = 0) {
    const { ask, durable, protocol, silentLogger, tell } = packages.core;
    const [runtime, transport] = [simulation.runtime(nodeName), memory({ fabric })];
    runtime.jump(aheadMs);
    const joinAddresses = nodeName === 'a' ? [] : [`127.0.0.1:${port}`];
    const config = { clusterName: 'test', nodeName, port: (port += 1), joinAddresses, logger: silentLogger };
    const cluster = new packages.cluster.ClusterManager({
      ...config,
      runtime,
      transport,
      enableConsensus: false,
    });
    const hosting = { store: () => store, shards: 8 };
    // It changes no state, so no deduplication key hides a repeated delivery.
    const plan = durable(protocol('plan', { renew: tell() }), {
      on: {
        async renew(ctx) {
          if (code.isBroken) throw new Error('a bug in the prices');
          record(ctx.entityId, (await ctx.reminders())[0]?.dueMs);
        },
      },
    });
    const plans = cluster.entities(plan, { ...hosting, exclusive: false });
    const validate = (value: unknown) =>
      code.isBroken ? { issues: [{ message: 'no good' }] } : { value: value as string };
    const Job = protocol('job', {
      run: ask<string, void>({ '~standard': { version: 1, vendor: 'test', validate } }),
    });
    const job = packages.workflow.workflow(Job, async (run) => {
      await run.step('report', () => record('schedule', run.scheduledMs));
    });
    const runs = packages.workflow.workflows(cluster, job, hosting);
    await settle(cluster.start());
    await simulation.advance(15_000);
    return { plans, runs };
  }
  const deploy = (packages: Packages, aheadMs = 0) => (simulation.kill('a'), start('a', packages, aheadMs));
  return { simulation, settle, code, handled, start, deploy };
}

test('after a rollback, the failed occurrence is handled, the waiting ones are merged, and none is repeated', async () => {
  const { simulation, settle, code, handled, start, deploy } = createCluster();
  const { plans } = await start('a', current);
  code.isBroken = true;
  await settle(plans.remind('ann', 'renew', everyMinute, renew));
  const [{ dueMs = NaN } = {}] = await settle(plans.reminders('ann'));
  await simulation.advance(5 * minuteMs);
  simulation.kill('a');
  code.isBroken = false;
  await start('a', released);
  await simulation.advance(minuteMs);
  await deploy(current);
  await simulation.advance(2 * minuteMs);
  expect(handled['ann']?.map((ms) => (ms - dueMs) / minuteMs)).toEqual([0, 5, 6, 7, 8]);
});

test('in a mixed cluster, no occurrence of a failing reminder is repeated, and every reminder recovers', async () => {
  const { simulation, settle, code, handled, start } = createCluster();
  const { plans } = await start('a', current);
  code.isBroken = true;
  for (let id = 0; id < 20; id += 1) await settle(plans.remind(`${id}`, 'renew', everyMinute, renew));
  await simulation.advance(3 * minuteMs);
  await start('b', released);
  await simulation.advance(2 * minuteMs);
  code.isBroken = false;
  await simulation.advance(2 * minuteMs);
  const all = Object.values(handled);
  expect(all).toHaveLength(20);
  for (const times of all) expect(times).toEqual([...new Set(times)].toSorted((a, b) => a - b));
  expect(new Set(all.map((times) => times.at(-1))).size).toBe(1);
  // This release has kept the first occurrences, and the other has dropped them.
  expect(new Set(all.map(([first]) => first)).size).toBe(2);
});

test("an occurrence that the release has handled, without knowing the day 31L, isn't repeated by the next deploy", async () => {
  const { settle, handled, start, deploy } = createCluster();
  const { plans } = await start('a', current);
  await settle(plans.remind('ann', 'renew', { cron: '0 0 31L * *' }, renew));
  await deploy(released, 20 * dayMs);
  await deploy(current, 50 * dayMs);
  expect(handled['ann']).toEqual(['2023-11-30', '2023-12-31'].map((day) => Date.parse(day)));
});

test('the occurrences that wait behind a stuck schedule get their runs after a rollback and the next deploy', async () => {
  const { simulation, settle, code, handled, start, deploy } = createCluster();
  const { runs } = await start('a', current);
  await settle(runs.get('s').every(everyMinute, ''));
  const { dueMs = NaN } = await settle(runs.get('s').status());
  code.isBroken = true;
  // Both deploys end before the fourth occurrence.
  await simulation.advance(3 * minuteMs - 20_000);
  simulation.kill('a');
  code.isBroken = false;
  await settle((await start('a', released)).runs.get('s').retry());
  await settle((await deploy(current)).runs.get('s').every(everyMinute, ''));
  await simulation.advance(minuteMs);
  const minutes = handled['schedule']?.map((ms) => (ms - dueMs) / minuteMs);
  expect(minutes?.toSorted((a, b) => a - b)).toEqual([0, 1, 2, 3]);
});
