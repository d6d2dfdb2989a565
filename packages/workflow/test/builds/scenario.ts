// Runs the workflows of `application.ts` in two halves, on a simulated node. A checkpoint between the halves is plain data,
// so another build or another process can finish what one build has started.

import { ClusterManager } from '@actor/cluster';
import { memoryStateStore, silentLogger, type StateStore } from '@actor/core';
import { Simulation } from '@actor/core/testkit';
import { memory, memoryFabric } from '@actor/transport-memory';
import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import { type RunHistory, type RunStatus, workflows } from '../../src/index.ts';
import type * as application from './application.ts';

export type Application = typeof application;

interface StoreCall {
  readonly path: readonly string[];
  readonly given: unknown[];
}

interface Effect {
  readonly id: string;
  readonly name: string;
  readonly key: string;
}

export interface Checkpoint {
  /** Repeating these calls on an empty store restores its data. */
  readonly storeCalls: readonly StoreCall[];
  readonly effects: readonly Effect[];
}

/** What became of each run, by its id. */
export type Report = Record<string, { effects: Effect[]; status: RunStatus; history: RunHistory }>;

const startMs = 1_700_000_000_000;
const firstHalfMs = 7_000;
const outages = new Set(['ship', 'card', 'pay cy']);

function recordCalls<T extends object>(target: T, calls: StoreCall[], path: readonly string[] = []): T {
  return new Proxy(target, {
    get(_, name) {
      const value: unknown = Reflect.get(target, name);
      if (typeof name !== 'string' || Object(value) !== value) return value;
      if (typeof value !== 'function') return recordCalls(value as object, calls, [...path, name]);
      return (...given: unknown[]): unknown => {
        calls.push({ path: [...path, name], given: structuredClone(given) });
        return Reflect.apply(value, target, given);
      };
    },
  });
}

async function restoreStore(calls: readonly StoreCall[]): Promise<StateStore> {
  const store = memoryStateStore()();
  for (const { path, given } of calls) {
    const target = path.slice(0, -1).reduce<object>((parent, name) => Reflect.get(parent, name), store);
    await Reflect.apply(Reflect.get(target, path.at(-1)!), target, given);
  }
  return store;
}

async function startNode(
  code: ReturnType<Application['defineWorkflow']>,
  store: StateStore,
  epochMs: number,
) {
  const simulation = new Simulation({ epochMs, seed: code.version });
  const cluster = new ClusterManager({
    clusterName: 'test',
    nodeName: 'a',
    logger: silentLogger,
    runtime: simulation.runtime('a'),
    transport: memory({ fabric: memoryFabric() }),
  });
  const runs = workflows(cluster, code, { store: () => store, stateLoss: 'accepted', shards: 1 });
  await simulation.settle(cluster.start());
  return { simulation, runs };
}

/** Starts a run for each input with version 1, while some systems are down. Then the node crashes. */
export async function startRuns(app: Application, tracing: application.Tracing): Promise<Checkpoint> {
  const [storeCalls, effects]: [StoreCall[], Effect[]] = [[], []];
  const call = (id: string, name: string, key: string): string => {
    if (outages.has(name)) throw new Error('The provider is down.');
    effects.push({ id, name, key });
    return name;
  };
  const store = recordCalls(memoryStateStore()(), storeCalls);
  const { simulation, runs } = await startNode(app.defineWorkflow({ call }, 1, tracing), store, startMs);
  for (const input of app.inputs) await simulation.settle(runs.get(input).start(input));
  await simulation.advance(firstHalfMs);
  simulation.kill('a');
  return { storeCalls, effects };
}

/** Deploys version 2 with all systems up, retries the stuck runs, and approves the waiting ones. */
export async function finishRuns(
  app: Application,
  tracing: application.Tracing,
  checkpoint: Checkpoint,
): Promise<Report> {
  const effects = [...checkpoint.effects];
  const call = (id: string, name: string, key: string): string => (effects.push({ id, name, key }), name);
  const code = app.defineWorkflow({ call }, 2, tracing);
  const store = await restoreStore(checkpoint.storeCalls);
  const { simulation, runs } = await startNode(code, store, startMs + firstHalfMs + 1_000);
  const { settle } = simulatedTime(() => simulation);
  for (const { id } of (await settle(runs.find({ where: { state: 'stuck' } }))).items)
    await settle(runs.get(id).retry());
  for (const id of app.inputs.filter((input) => /reminders|losingHelper|versioned/.test(input)))
    await settle(runs.get(id).tell.approve('ada', { key: 'approval' }));
  await simulation.advance(20_000);

  const report: Report = {};
  for (const { id } of (await settle(runs.find({}))).items)
    report[id] = {
      effects: effects.filter((effect) => effect.id === id),
      status: await settle(runs.get(id).status()),
      history: await settle(runs.get(id).history()),
    };
  simulation.kill('a');
  return report;
}

/** Returns the reports for runs that this build has started itself, and for those of the checkpoint. */
export async function runBothWays(
  app: Application,
  tracing: application.Tracing,
  checkpoint: Checkpoint,
): Promise<{ own: Report; continued: Report }> {
  return {
    own: await finishRuns(app, tracing, await startRuns(app, tracing)),
    continued: await finishRuns(app, tracing, checkpoint),
  };
}
