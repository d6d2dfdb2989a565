// An application with one workflow, on one simulated node that runs the latest release or the current code.

import { Simulation } from '@actor/core/testkit';
import { memory, memoryFabric } from '@actor/transport-memory';
import type * as engine from '@actor/workflow';
import { type Packages, released } from './versions.int.ts';

const protocolOf = ({ core: { ask, protocol, tell } }: Packages) =>
  protocol('job', { run: ask<string, unknown>(), note: tell<string>() });

type Job = ReturnType<typeof protocolOf>;
type Run = engine.Run<Job['messages']>;
type StepOptions = engine.StepOptions<unknown>;

interface Tools {
  readonly run: Run;
  readonly Job: Job;
  readonly input: string;
  /** The version of the deployed code. */
  readonly version: number;
  /** Runs a step that has one attempt and an undo, and that returns its name. */
  readonly step: (name: string, options?: StepOptions) => Promise<unknown>;
  /** Returns the arguments of such a step, for a function that must call `run.step` itself. */
  readonly argumentsOf: (name: string, options?: StepOptions) => Parameters<Run['step']>;
  /** Records a call outside of any step. */
  readonly record: (name: string) => void;
}

export type Body = (tools: Tools) => unknown;
export type Faults = Readonly<Record<string, 'hangs' | 'fails'>>;

export const minuteMs = 60_000;
const withinMs = 10 * minuteMs;

export class App {
  readonly simulation = new Simulation({ seed: 1 });
  /** How the steps and undos with these names misbehave. */
  faults: Faults = {};
  /** The runs, as the running node sees them. */
  runs!: engine.Workflows<Job['messages']>;
  limits!: ReturnType<typeof engine.limits>;
  /** The run that the test is about. */
  id = '1';
  /** The names of the steps and undos whose bodies have been called, in order. */
  calls: string[] = [];
  readonly #keys = new Map<string, Set<string>>();
  readonly #store = Object.assign(released.core.memoryStateStore()(), {
    scope: 'cluster',
    stop: async () => {},
  });
  readonly #body: Body;

  constructor(body: Body) {
    this.#body = body;
  }

  get run(): engine.RunHandle<Job['messages']> {
    return this.runs.get(this.id);
  }

  /** The steps and undos that were attempted under more than one idempotency key. */
  get repeatedEffects(): string[] {
    return [...this.#keys].filter(([, keys]) => keys.size > 1).map(([effect]) => effect);
  }

  /** Ends all faults, and forgets the calls so far. */
  reset(): void {
    this.faults = {};
    this.calls = [];
  }

  /** Kills the node, and restarts it with these packages. */
  async deploy(packages: Packages, options: engine.WorkflowOptions = {}): Promise<void> {
    this.simulation.kill('a');
    const cluster = new packages.cluster.ClusterManager({
      enableConsensus: false,
      clusterName: 'test',
      nodeName: 'a',
      logger: packages.core.silentLogger,
      runtime: this.simulation.runtime('a'),
      transport: memory({ fabric: memoryFabric() }),
    });
    const Job = protocolOf(packages);
    const code = packages.workflow.workflow(
      Job,
      (run, input) => {
        const argumentsOf: Tools['argumentsOf'] = (name, stepOptions) => [
          name,
          ({ key }) => this.#act(run.id, name, key),
          {
            retry: { max: 0 },
            undo: (_, { undoKey }) => this.#act(run.id, `undo ${name}`, undoKey),
            ...stepOptions,
          },
        ];
        const step: Tools['step'] = (...given) => run.step(...argumentsOf(...given));
        const record = (name: string): void => void this.calls.push(name);
        return this.#body({ run, Job, input, version: options.version ?? 1, step, argumentsOf, record });
      },
      options,
    );
    this.runs = packages.workflow.workflows(cluster, code, { store: () => this.#store, shards: 4 });
    this.limits = packages.workflow.limits(cluster);
    await this.#wait(cluster.start());
  }

  /** Returns everything that is stored for the run, as text. */
  async stored(): Promise<string> {
    const { value = new Uint8Array(), events } = await this.#store.read(`job/${this.id}`);
    return Buffer.concat([value, ...events]).toString('latin1');
  }

  /** Waits for the call, and then for a second in which the runs react to it. */
  async settle<T>(call: Promise<T>): Promise<T> {
    const result = await this.#wait(call);
    await this.simulation.advance(1_000);
    return result;
  }

  status(): Promise<engine.RunStatus> {
    return this.#wait(this.run.status());
  }

  /** Returns the result of the run, or the error with which `result()` rejects. */
  outcome(): Promise<unknown> {
    return this.#wait(this.run.result().catch((error: unknown) => error));
  }

  async isStrict(): Promise<boolean> {
    return (await this.#wait(this.run.history())).strict === true;
  }

  /** Waits until that many bodies have been called. It sends nothing to a run, so the run has to wake by itself. */
  waitForCalls(count: number): Promise<void> {
    return this.simulation.runUntil(() => this.calls.length >= count, { withinMs });
  }

  #wait<T>(promise: PromiseLike<T>): Promise<T> {
    return this.simulation.settle(promise, { withinMs });
  }

  #act(id: string, name: string, key: string): unknown {
    const effect = `${name} of ${id}`;
    this.#keys.set(effect, (this.#keys.get(effect) ?? new Set<string>()).add(key));
    this.calls.push(name);
    const fault = this.faults[name];
    if (fault === 'fails') throw new Error('The provider is down.');
    return fault === 'hangs' ? new Promise(() => {}) : name;
  }
}
