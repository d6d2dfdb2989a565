// A random workload for `mutex`, and the model that its runs must match. Two keys have a backlog, and a
// third starts one run at a time, which takes the lock only if it is free.
import type { ClusterManager } from '@actor/cluster';
import { ask, protocol } from '@actor/core';
import type { RandomStream } from '@actor/core/testkit';
import { workflow, workflows } from '@actor/workflow';
import { expect } from 'vitest';
import { mutex } from '../src/index.ts';
import type { Faults } from './faults.ts';
import { fewShards, retryStuckRuns, WorkLog } from './work-log.ts';

const styles = ['plain', 'plain', 'plain', 'catch', 'race', 'try'] as const;
type Input = { key: string; style: (typeof styles)[number] };

const backlog = 4;

export function mutexModel(random: RandomStream) {
  const Job = protocol('mutex-job', { run: ask<Input>() });
  const Slots = mutex('mutex', { workflows: [Job] });
  const log = new WorkLog<Input>(random);
  /** For each run, the times between which its request has reached the queue. */
  const requests = new Map<string, { fromMs: number; toMs: number }>();
  const job = workflow(Job, (run, input) => {
    const timeoutMs = input.style === 'try' ? 0 : undefined;
    const held = Slots.hold(run, 'slot', input.key, () => log.work(run, input), { timeoutMs });
    if (input.style === 'race') return Promise.race([held, run.sleep('give up', 2_000)]);
    return input.style === 'catch' ? held.catch(() => {}) : held;
  });
  const host = (cluster: ClusterManager) => ({
    slots: Slots.host(cluster, fewShards),
    runs: workflows(cluster, job, fewShards),
  });
  type Sim = Omit<Faults<ReturnType<typeof host>>, 'deploy'>;
  const statusOf = ({ call }: Sim, key: string) =>
    call((app) => app.slots.status(key).get({ timeoutMs: 120_000 }));
  const hasEntered = (id: string): boolean => log.spans().some(({ runId }) => runId === id);

  async function awaitEnd({ call, until }: Sim, id: string): Promise<void> {
    await until(async () => {
      if (/done|cancelled/.test((await call((app) => app.runs.get(id).status())).state)) return true;
      await call((app) => retryStuckRuns(app.runs));
      return false;
    }, 3_000);
    const { beganMs, entries } = await call((app) => app.runs.get(id).history());
    requests.set(id, {
      fromMs: beganMs,
      toMs: entries.find(({ kind: one }) => one === 'call')?.atMs ?? Infinity,
    });
  }

  async function addBacklog(sim: Sim, key: string): Promise<void> {
    const ids = Array.from({ length: backlog }, (_, number) => `${key}-${number}`);
    const mustEnter = await Promise.all(
      ids.map(async (id) => {
        const [style, undo] = [random.pick(styles), random.chance(0.8)];
        await sim.sleep(random.below(2_000));
        await sim.call((app) => app.runs.get(id).start({ key, style }));
        if (random.chance(0.75)) return style === 'race' || style === 'try' ? [] : [id];
        await sim.sleep(random.below(random.pick([400, 10_000])));
        await sim.call((app) => app.runs.get(id).cancel('test', { undo }));
        return [];
      }),
    );
    for (const id of ids) await awaitEnd(sim, id);
    expect(
      mustEnter.flat().filter((id) => !hasEntered(id)),
      'every run gets a slot',
    ).toEqual([]);
  }

  async function checkFreeLock(sim: Sim): Promise<void> {
    await sim.sleep(2_000);
    for (const id of ['light-1', 'light-2']) {
      await sim.call((app) =>
        app.runs.get(id).start({ key: 'light', style: id === 'light-1' ? 'try' : 'plain' }),
      );
      await sim.until(async () => {
        expect((await statusOf(sim, 'light')).waiting, 'a free lock has no queue').toBe(0);
        return hasEntered(id);
      });
      await awaitEnd(sim, id);
    }
  }

  async function run(sim: Sim): Promise<void> {
    await Promise.all([addBacklog(sim, 'a'), addBacklog(sim, 'b'), checkFreeLock(sim)]);
    const spans = log.spans();
    for (const [position, { key, first, runId }] of spans.entries()) {
      const earlier = spans.slice(0, position);
      const inside = earlier.filter(({ lastInside }) => lastInside > first);
      expect(
        inside.filter((one) => one.key === key),
        'a lock has one holder',
      ).toEqual([]);
      const askedMs = earlier
        .filter((one) => one.key === key)
        .map((one) => requests.get(one.runId)?.fromMs ?? 0);
      expect(requests.get(runId)?.toMs, 'the order of a lock').toBeGreaterThanOrEqual(Math.max(...askedMs));
    }
    for (const key of ['a', 'b', 'light'])
      await sim.until(async () => {
        const { holders, waiting } = await statusOf(sim, key);
        return holders.length === 0 && waiting === 0;
      }, 5_000);
  }

  return { host, run };
}
