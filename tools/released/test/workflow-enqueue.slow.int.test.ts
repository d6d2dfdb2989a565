// Tests `enqueue` between callers and workers of release a5a7a689 and current ones. Both engines run on the current cluster
// package, in virtual time.

import { ClusterManager } from '@actor/cluster';
import { ActorError, ask, memoryStateStore, protocol, silentLogger, type StateStore } from '@actor/core';
import { Simulation } from '@actor/core/testkit';
import { memory, memoryFabric } from '@actor/transport-memory';
import * as current from '@actor/workflow';
import { expect, test } from 'vitest';
import { simulatedTime } from '../../../packages/testkit/test/simulated-time.ts';
import { type Engine, importEngine } from './workflow-engines.ts';

const released = await importEngine('a5a7a689');
const Job = protocol('job', { run: ask<string, string>() });
const inputs = ['a', 'b', 'c'];

/** Starts a node that only enqueues, beside a worker that `deploy` replaces. */
async function startCaller(engine: Engine) {
  const [simulation, fabric, data] = [new Simulation(), memoryFabric(), memoryStateStore()()];
  const { settle } = simulatedTime(() => simulation, { withinMs: 600_000 });
  const node = (port: number): ClusterManager =>
    new ClusterManager({
      clusterName: 'test',
      nodeName: `node-${port}`,
      port,
      joinAddresses: ['127.0.0.1:7000'],
      logger: silentLogger,
      runtime: simulation.runtime(`node-${port}`),
      transport: memory({ fabric }),
    });
  const state = { ran: [] as string[], losesWrites: false };
  const save: StateStore['save'] = (key, ...rest) =>
    state.losesWrites && key.startsWith('job/')
      ? Promise.reject(new ActorError('ACTOR_STORAGE_IO', 'the connection was lost', { outcome: 'unknown' }))
      : data.save(key, ...rest);
  const overrides = { scope: 'cluster', save, stop: async () => {} };
  const store = (): StateStore =>
    new Proxy(data, {
      get(target, name) {
        const value: unknown = Reflect.get(overrides, name) ?? Reflect.get(target, name);
        return typeof value === 'function' ? (value.bind(target) as unknown) : value;
      },
    });
  const caller = node(7_000);
  const jobs = engine.workflows(caller, Job, { batched: true });
  await settle(caller.start());
  let worker: ClusterManager | undefined;
  let port = 7_000;
  async function deploy({ workflow, workflows }: Engine): Promise<void> {
    if (worker !== undefined) await settle(worker.stop({ leave: true }));
    worker = node((port += 1));
    const code = workflow(Job, (run, input) => run.step('work', () => (state.ran.push(input), input)), {
      strict: true,
    });
    workflows(worker, code, { store, shards: 1 });
    await settle(worker.start());
    await simulation.advance(5_000);
  }
  return { caller, jobs, state, settle, deploy };
}

test.each([
  ['a released caller and a current worker', released, current],
  ['a current caller and a released worker', current, released],
])('%s share a batch, whose jobs survive a change of the release', async (_, caller, worker) => {
  const { jobs, state, settle, deploy } = await startCaller(caller);
  await deploy(worker);
  const ids = await settle(Promise.all(inputs.map((input) => jobs.enqueue(input))));
  expect(new Set(ids.map((id) => id.split('/')[0])).size).toBe(1);
  expect(await settle(jobs.get(ids[0] ?? '').start('a'))).toMatchObject({ started: false });
  await deploy(caller);
  expect(await settle(Promise.all(ids.map((id) => jobs.get(id).result())))).toEqual(inputs);
  expect(state.ran.toSorted()).toEqual(inputs);
});

test('the start of a job whose batch was lost waits for a current worker, and a released one then rejects the batch', async () => {
  const { caller, jobs, state, settle, deploy } = await startCaller(current);
  await deploy(released);
  state.losesWrites = true;
  const error = await settle(jobs.enqueue('a', { timeoutMs: 500 }).catch((cause: unknown) => cause));
  const id = String((error as ActorError).details['id']);
  state.losesWrites = false;
  await expect(settle(jobs.get(id).start('a', { timeoutMs: 2_000 }))).rejects.toMatchObject({
    code: 'ACTOR_ASK_TIMEOUT',
  });
  await deploy(current);
  expect(await settle(jobs.get(id).run('a'))).toBe('a');
  await deploy(released);
  const batches = caller.entities(protocol('job', { 'workflow-batch': ask<{ inputs: string[] }, void>() }));
  const late = batches.get(id.replace(/\/0$/, '')).ask['workflow-batch']({ inputs: ['"a"'] });
  await expect(settle(late)).rejects.toMatchObject({ refusal: { name: 'WORKFLOW_ID_TAKEN' } });
  expect([await settle(jobs.get(id).result()), state.ran]).toEqual(['a', ['a']]);
});
