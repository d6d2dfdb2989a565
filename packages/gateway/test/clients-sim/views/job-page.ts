// A workflow, and a page that starts one run of it, watches the run across reloads, and may cancel it.
import type { Client, ClientRef } from '@actor/client';
import { live } from '@actor/client/live';
import { ask, isActorError, protocol, type Runtime, view, type ViewState } from '@actor/core';
import type { RandomStream, SimulatedRuntime } from '@actor/core/testkit';
import { runProtocol, type RunView, workflow } from '@actor/workflow';
import { z } from 'zod';
import type { Shared } from './shared.ts';
import { Uplink } from './uplink.ts';
import type { FeaturePages } from './watch.ts';

const Job = protocol('job', { run: ask(z.number(), z.string()), progress: view(undefined, z.number()) });
export const JobRun = runProtocol(Job);
const stepNames = ['pick', 'pack', 'ship'];

/** Results are lines, so the model can tell from the store's bytes which of them have been stored. */
const resultOf = (name: string, id: number): string => `<${name} job ${id}>`;

export const createJob = (runtime: Runtime) =>
  workflow(Job, async (run, id) => {
    for (const [at, name] of stepNames.entries()) {
      const work = () =>
        new Promise<string>((resolve) => runtime.after(700, () => resolve(resultOf(name, id))));
      await run.step(name, work);
      run.progress(at + 1);
      await run.sleep(`after ${name}`, 1_000);
    }
    return resultOf('result', id);
  });

const hasEnded = ({ state }: RunView): boolean => state === 'done' || state === 'cancelled';

export class JobPage implements FeaturePages {
  readonly #shared: Shared;
  readonly #id: number;
  readonly #runtime: SimulatedRuntime;
  readonly #random: RandomStream;
  #client!: Client;
  #state!: ViewState<RunView>;
  #unsubscribe = (): void => {};
  #newest: RunView = { state: 'new', steps: [] };
  #isStarted = false;
  #mayBeCancelled = false;

  constructor(shared: Shared, id: number) {
    this.#shared = shared;
    this.#id = id;
    this.#runtime = shared.simulation.runtime(`job-tab-${id}`);
    this.#random = shared.simulation.random(`job-tab-${id}`);
    this.#open();
    this.#runtime.after(this.#random.between(0, 7_000), () => this.#act());
  }

  findOutdated(): string[] {
    const { status, value } = this.#state;
    const isComplete =
      value?.result === resultOf('result', this.#id) && value.steps.join() === stepNames.join();
    const isCancelled = value?.state === 'cancelled' && this.#mayBeCancelled;
    this.#shared.findings.count('run-convergence');
    if (status === 'live' && (isCancelled || (value.state === 'done' && isComplete))) return [];
    return [`run-convergence: the view of run ${this.#id} is ${status} with ${JSON.stringify(value)}`];
  }

  close(): void {
    this.#unsubscribe();
    void this.#client.close();
  }

  get #run(): ClientRef<typeof JobRun> {
    return this.#client.ref<typeof JobRun>('job', String(this.#id));
  }

  #open(): void {
    this.#client = new Uplink(this.#shared, this.#runtime, 'jo').client;
    const status = live(this.#run).status();
    this.#unsubscribe = status.subscribe((state) => {
      this.#state = state;
      if (state.status === 'live') this.#checkValue(state.value);
    });
  }

  #act(): void {
    if (hasEnded(this.#newest)) return;
    const next = (): void => void this.#runtime.after(this.#random.between(500, 2_500), () => this.#act());
    this.#pickAction().then(next, (error: unknown) => {
      if (isActorError(error)) next();
      else this.#shared.findings.fail('survival', String(error));
    });
  }

  async #pickAction(): Promise<void> {
    const { findings } = this.#shared;
    if (!this.#isStarted) {
      await this.#run.ask.start(this.#id, { timeoutMs: 3_000 });
      this.#isStarted = true;
      const { status, value } = this.#state;
      findings.check(
        'run-own-write',
        status !== 'live' || value.state !== 'new',
        () => 'a started run is new',
      );
    } else if (this.#random.chance(0.15)) {
      this.#mayBeCancelled = true;
      await this.#run.ask.cancel(undefined, { timeoutMs: 3_000 });
      findings.count('run cancelled');
    } else {
      this.close();
      this.#open();
    }
  }

  #checkValue(value: RunView): void {
    const { findings } = this.#shared;
    const history = this.#shared.historyOf(`job/${this.#id}`);
    const shown = (): string => `run ${this.#id} has shown ${JSON.stringify(value)}`;
    const names = value.state === 'done' ? [...value.steps, 'result'] : value.steps;
    const areStored = names.every((name) => history.hasEverStored(resultOf(name, this.#id)));
    findings.check('run-committed', areStored, () => `${shown()}, which was not stored`);
    const before = this.#newest;
    const isMonotonic =
      value.steps.length >= before.steps.length &&
      Number(value.progress ?? 0) >= Number(before.progress ?? 0) &&
      (value.state !== 'new' || before.state === 'new') &&
      (value.state === before.state || !hasEnded(before));
    findings.check('run-monotonic', isMonotonic, () => `${shown()} after ${JSON.stringify(before)}`);
    this.#newest = value;
  }
}
