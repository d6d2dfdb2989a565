// Tests that a run which is interrupted in its calls or its undo continues after an upgrade, and after a rollback.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { memoryStateStore } from '@actor/core';
import { Simulation } from '@actor/core/testkit';
import { afterAll, describe, expect, test } from 'vitest';
import * as current from '../packages.mjs';
import { releasedPackages } from '../programs.mjs';

const folder = mkdtempSync(join(tmpdir(), 'workflow-undos-'));
const released = await releasedPackages('e2d6e482', folder);
afterAll(() => rmSync(folder, { recursive: true }));

const allEntries = [1, 2, 3, 4, 5, 6];

function createDeploys() {
  const simulation = new Simulation({ seed: 1 });
  const store = memoryStateStore()();
  store.stop = () => Promise.resolve();

  /** Kills the node, and starts one whose handler calls `fault` before it adds the entry `faultAt`. */
  return async function deploy(packages: typeof current, faultAt?: number, fault?: () => Promise<void>) {
    simulation.kill('a');
    const { ask, durable, protocol, refuse, silentLogger } = packages.core;
    const { memory, memoryFabric } = packages.transportMemory;
    const { workflow, workflows } = packages.workflow;
    const Till = protocol('till', {
      add: ask<number, number>(),
      close: ask<void, void, { busy: { cents: bigint } }>(),
      entries: ask<void, number[]>(),
    });
    const till = durable(Till, {
      state: () => ({ entries: [] as number[] }),
      on: {
        async add({ state }, entry) {
          if (entry === faultAt) await fault?.();
          return state.entries.push(entry);
        },
        close() {
          throw refuse(Till, 'busy', { cents: 1n });
        },
        entries: ({ state }) => [...state.entries].sort((a, b) => a - b),
      },
    });
    const job = workflow(
      protocol('job', { run: ask() }),
      async (run) => {
        const own = run.entities(Till).get('a').ask;
        await own.add(1, {
          retry: { max: 0 },
          async undo(count, { entities }) {
            const { add } = entities(Till).get('a').ask;
            const next = await add(count + 1);
            await Promise.all([1, 2, 3].map((more) => add(next + more)));
            await add(6);
          },
        });
        await own.close();
      },
      { strict: true },
    );
    const cluster = new packages.cluster.ClusterManager({
      clusterName: 'test',
      nodeName: 'a',
      logger: silentLogger,
      runtime: simulation.runtime('a'),
      transport: memory({ fabric: memoryFabric() }),
    });
    const options = { store: () => store, stateLoss: 'accepted', shards: 1 } as const;
    const [tills, run] = [cluster.entities(till, options), workflows(cluster, job, options).get('1')];
    await simulation.settle(cluster.start());
    await simulation.settle(run.start());
    if ((await simulation.settle(run.status())).state === 'stuck') await simulation.settle(run.retry());
    await simulation.advance(fault === undefined ? 60_000 : 2_000);
    const { state } = await simulation.settle(run.status());
    return fault === undefined ? [state, await simulation.settle(tills.get('a').ask.entries())] : state;
  };
}

describe.each([
  // e2d6e482 can't retry a call that failed while a later one with the same name succeeded.
  ['a rollback to', current, released, [1, 2, 5, 6]],
  ['an upgrade from', released, current, allEntries],
])('after %s e2d6e482', (_, before, after, retried) => {
  test.each(allEntries)('a run whose call %i was in flight makes each call once', async (entry) => {
    const deploy = createDeploys();
    expect(await deploy(before, entry, () => new Promise(() => {}))).toMatch(/running|waiting/);
    expect(await deploy(after)).toEqual(['cancelled', allEntries]);
  });

  test.each(retried)('a run whose call %i has failed makes each call once', async (entry) => {
    const deploy = createDeploys();
    expect(await deploy(before, entry, () => Promise.reject(new Error('jammed')))).toBe('stuck');
    expect(await deploy(after)).toEqual(['cancelled', allEntries]);
  });
});
