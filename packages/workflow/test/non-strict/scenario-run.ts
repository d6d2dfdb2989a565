// Runs one scenario in a simulated cluster, and copies its stored state in and out. It works on this code and on commit
// 4187d223, where a workflow without options is non-strict.

import { FinalError, limits, type Run, type RunHandle, type RunStatus, workflow } from '../../src/index.ts';
import { WalletWorld } from '../wallet-world.ts';
import { Job } from '../world.ts';

export interface ScenarioContext {
  readonly run: Run<typeof Job.messages>;
  readonly input: string;
  readonly world: WalletWorld;
  /** Runs a step that returns `effect`. During the outage, it fails if that starts with "!", and finally with "!!". */
  readonly step: (name: string, effect?: string, durationMs?: number) => Promise<string>;
  /** Returns true if the code has version 2, and `run.version` is 2 here. */
  readonly isNew: () => boolean;
  /** Records an effect outside `step`, and throws like it. */
  readonly perform: (effect: string) => string;
}

export type ScenarioBody = (context: ScenarioContext) => Promise<unknown>;

/** The run's id, the simulated time and the version of the code, with the value and the events of each key in the store. */
export interface StoredRun {
  readonly id: string;
  readonly atMs: number;
  readonly version: number;
  readonly states: Readonly<Record<string, { readonly value?: string; readonly events: readonly string[] }>>;
}

const toText = (bytes: Uint8Array): string => Buffer.from(bytes).toString('base64');
const toBytes = (text: string): Uint8Array => Buffer.from(text, 'base64');

export class ScenarioRun {
  readonly world: WalletWorld = new WalletWorld();
  readonly effects: string[] = [];
  readonly undone: string[] = [];
  /** The steps that have received the result of another step. */
  readonly mixedUp: Set<string> = new Set();
  isDown = true;
  id = '1';
  body: ScenarioBody;
  #version = 1;
  #jobs: Awaited<ReturnType<WalletWorld['boot']>> | undefined;

  constructor(body: ScenarioBody) {
    this.body = body;
  }

  /** Returns a cluster whose store holds a copy of the run, after the outage. */
  static async open(body: ScenarioBody, { id, atMs, version, states }: StoredRun): Promise<ScenarioRun> {
    const copy = Object.assign(new ScenarioRun(body), { id, isDown: false });
    const { world } = copy;
    await world.pass(atMs - world.nowMs);
    await copy.deploy(version);
    const store = world.store('a')();
    for (const [key, { value, events }] of Object.entries(states)) {
      let { version: last } = (await world.settle(store.load(key, 1))).fence;
      const nextFence = () => ({ epoch: 1, version: (last += 1) });
      if (value !== undefined) await world.settle(store.save(key, toBytes(value), nextFence()));
      for (const event of events) await world.settle(store.append(key, toBytes(event), nextFence()));
    }
    return copy;
  }

  get jobs(): Awaited<ReturnType<WalletWorld['boot']>> {
    return this.#jobs!;
  }

  get code(): Parameters<WalletWorld['boot']>[0] {
    const { world } = this;
    const version = this.#version;
    const perform = (effect: string): string => {
      if (this.isDown && effect.startsWith('!')) throw new (effect[1] === '!' ? FinalError : Error)('down');
      this.effects.push(effect);
      return effect;
    };
    const body = (run: ScenarioContext['run'], input: string): Promise<unknown> => {
      const step: ScenarioContext['step'] = (name, effect = name, durationMs = 0) =>
        run
          .step(
            name,
            () =>
              durationMs > 0 ? world.sleepAt('a', durationMs).then(() => perform(effect)) : perform(effect),
            {
              retry: { max: 0, exhausted: 'throw' },
              undo: () => void this.undone.push(effect),
            },
          )
          .then((result) => {
            if (result !== effect) this.mixedUp.add(effect);
            return result;
          });
      return this.body({ run, input, world, step, perform, isNew: () => version > 1 && run.version > 1 });
    };
    return workflow(Job, body, { version });
  }

  /** Kills the node, and starts it again with this version of the code. */
  async deploy(version: number = this.#version): Promise<void> {
    this.#version = version;
    if (this.#jobs !== undefined) this.world.kill('a');
    this.#jobs = await this.world.boot(this.code);
  }

  /** Calls the run, and returns its status after `waitMs`. */
  async call(
    send: (run: RunHandle<typeof Job.messages>) => Promise<unknown>,
    waitMs = 6_000,
  ): Promise<RunStatus> {
    await this.world.settle(send(this.jobs.get(this.id)));
    await this.world.pass(waitMs);
    return this.status();
  }

  start(waitMs?: number): Promise<RunStatus> {
    return this.call((run) => run.start(''), waitMs);
  }

  status(): Promise<RunStatus> {
    return this.world.settle(this.jobs.get(this.id).status());
  }

  pauseLimit(name: string): Promise<unknown> {
    return this.world.settle(limits(this.world.cluster('a')).get(name).pause());
  }

  async copyOut(): Promise<StoredRun> {
    const { world, id } = this;
    const states: Record<string, StoredRun['states'][string]> = {};
    for (const key of new Set(world.writes)) {
      const { value, events } = await world.settle(world.store('a')().read(key));
      states[key] = { ...(value && { value: toText(value) }), events: events.map(toText) };
    }
    return { id, atMs: world.nowMs, version: this.#version, states };
  }
}
