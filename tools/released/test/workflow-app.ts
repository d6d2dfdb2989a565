// An application with one workflow, on a simulated cluster whose nodes may each run the engine of a different release.

import * as currentEngine from '@actor/workflow';
import { Job, never, World } from '../../../packages/workflow/test/world.ts';
import type { Engine } from './workflow-engines.ts';

type Run = currentEngine.Run<typeof Job.messages>;
type StepOptions = currentEngine.StepOptions<unknown>;

interface Tools {
  readonly run: Run;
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
export type Faults = Readonly<Record<string, 'hangs' | 'fails' | 'is declined'>>;

export const minuteMs = 60_000;

export class App {
  readonly world = new World();
  /** How the steps and undos with these names misbehave. */
  faults: Faults = {};
  /** The runs, as the node that started last sees them. */
  runs!: currentEngine.Workflows<typeof Job.messages>;
  /** The run that the test is about. */
  id = '1';
  /** The names of the steps and undos whose bodies have been called, in order. */
  calls: string[] = [];
  readonly #keys = new Map<string, Set<string>>();
  readonly #body: Body;

  constructor(body: Body) {
    this.#body = body;
  }

  get run(): currentEngine.RunHandle<typeof Job.messages> {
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

  /** Kills the node "a", and restarts it with this engine. */
  async deploy(engine: Engine, options?: currentEngine.WorkflowOptions): Promise<void> {
    this.world.kill('a');
    await this.world.start('a', () => this.host('a', engine, options));
  }

  /** Makes a node execute runs. */
  host(node: string, engine: Engine, options: currentEngine.WorkflowOptions = {}): void {
    const code = engine.workflow(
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
        return this.#body({ run, input, version: options.version ?? 1, step, argumentsOf, record });
      },
      options,
    );
    this.runs = engine.workflows(this.world.cluster(node), code, {
      store: this.world.store(node),
      shards: 4,
    });
  }

  /** Waits for the call, and then for a second in which the runs react to it. */
  async settle<T>(call: Promise<T>): Promise<T> {
    const result = await this.world.settle(call);
    await this.world.pass(1_000);
    return result;
  }

  status(): Promise<currentEngine.RunStatus> {
    return this.world.settle(this.run.status());
  }

  /** Returns the result of the run, or the error with which `result()` rejects. */
  outcome(): Promise<unknown> {
    return this.world.settle(this.run.result().catch((error: unknown) => error));
  }

  async isStrict(): Promise<boolean> {
    return (await this.world.settle(this.run.history())).strict === true;
  }

  /** Waits until that many bodies have been called. It sends nothing to a run, so the run has to wake by itself. */
  waitForCalls(count: number): Promise<void> {
    return this.world.until(() => this.calls.length >= count);
  }

  #act(id: string, name: string, key: string): unknown {
    const effect = `${name} of ${id}`;
    this.#keys.set(effect, (this.#keys.get(effect) ?? new Set<string>()).add(key));
    this.calls.push(name);
    const fault = this.faults[name];
    if (fault === 'fails') throw new Error('The provider is down.');
    if (fault === 'is declined')
      throw new currentEngine.FinalError('The card was declined.', { code: 'declined' });
    return fault === 'hangs' ? never() : name;
  }
}
