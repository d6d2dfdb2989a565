// A deterministic simulation of processes on one virtual clock. All randomness comes from one seed, and all
// microtasks of an event finish before the next event, so a run is fully determined by its seed.

import { OptionTable } from '../options/table.ts';
import { ActorError, assert } from '../errors.ts';
import type { Timer } from '../runtime/runtime.ts';
import { Agenda } from './agenda.ts';
import { RandomStream } from './random-stream.ts';
import { type ClockOptions, type PauseOptions, SimulatedRuntime } from './simulated-runtime.ts';
import { stepOnImmediatesUntilDone } from './system-turn.ts';
import * as rules from '../options/rules.ts';

export interface SimulationOptions {
  /**
   * The random seed, an integer. The same seed gives the same run.
   * @defaultValue 1
   */
  readonly seed?: number | undefined;
  /**
   * The wall clock time at the start, in milliseconds since 1970.
   * @defaultValue 1_700_000_000_000
   */
  readonly epochMs?: number | undefined;
}

const simulationOptions = new OptionTable<SimulationOptions>({
  seed: { rule: rules.finite, default: 1 },
  epochMs: { rule: rules.finite, default: 1_700_000_000_000 },
});

const runOptions = new OptionTable<{
  /** The virtual time at which to stop, in milliseconds. */
  untilMs: number;
}>({ untilMs: { rule: rules.number, required: true } }, { others: 'any', takesNull: true });

const waitOptions = new OptionTable<{
  /** How long to wait, in virtual milliseconds. */
  withinMs?: number | undefined;
  /** The name of the condition in the timeout error. */
  what?: string | undefined;
}>(
  {
    withinMs: { rule: rules.number, default: 60_000 },
    what: { rule: rules.string, default: 'the condition' },
  },
  { others: 'any', takesNull: true },
);

/**
 * Runs simulated processes deterministically on a virtual clock.
 *
 * @example
 * const simulation = new Simulation({ seed: 7 });
 * const system = new ActorSystem({ runtime: simulation.runtime('a') });
 * await simulation.advance(60_000);
 * await simulation.settle(system.stop());
 */
export class Simulation {
  readonly seed: number;
  readonly #agenda: Agenda;
  readonly #random: RandomStream;
  readonly #epochMs: number;
  readonly #trace = new TraceHash();
  readonly #processes = new Map<string, SimulatedRuntime>();
  #startedProcessCount = 0;
  #eventCount = 0;
  #isRunning = false;

  constructor(options: SimulationOptions = {}) {
    const { seed, epochMs } = simulationOptions.read(options);
    this.seed = seed;
    this.#agenda = new Agenda(this.seed);
    this.#random = new RandomStream(this.seed);
    this.#epochMs = epochMs;
  }

  /**
   * The simulation's virtual time since its start, in milliseconds. Simulated processes can't read it; they
   * only see their own clocks.
   */
  get nowMs(): number {
    return this.#agenda.nowUs / 1_000;
  }

  /** The number of events that have run. */
  get events(): number {
    return this.#eventCount;
  }

  /**
   * Starts a new process on the node and returns its runtime. Any previous process of the node must have been
   * killed.
   */
  runtime(node: string, clock?: ClockOptions): SimulatedRuntime {
    assert(
      this.#processes.get(node)?.isDead !== false,
      `"${node}" already has a running process; kill it first`,
    );
    const index = (this.#startedProcessCount += 1);
    const random = this.#random.fork(`${node}#${index}`);
    const process = { node, index, agenda: this.#agenda, random, epochMs: this.#epochMs };
    const runtime = new SimulatedRuntime(process, clock);
    this.#processes.set(node, runtime);
    return runtime;
  }

  /** Returns a random stream that belongs to no process. The same label always gives the same stream. */
  random(label: string): RandomStream {
    return this.#random.fork(`world/${label}`);
  }

  /**
   * Schedules an event outside any process, such as a fault or a scenario step, after `ms` of virtual time.
   */
  after(ms: number, body: () => void): Timer {
    const event = this.#agenda.schedule(undefined, this.#agenda.nowUs + ms * 1_000, 'timer', body);
    return { cancel: () => this.#agenda.cancel(event) };
  }

  /** See {@link SimulatedRuntime.pause}. */
  pause(node: string, ms: number, options?: PauseOptions): void {
    this.#getProcess(node).pause(ms, options);
  }

  /** See {@link SimulatedRuntime.kill}. Killing a node that has no process does nothing. */
  kill(node: string): void {
    this.#processes.get(node)?.kill();
  }

  /** Adds an observation to the trace hash, so that it is included when two runs are compared. */
  note(observation: string | number | Uint8Array): void {
    if (typeof observation === 'number') this.#trace.number(observation);
    else if (typeof observation === 'string') this.#trace.text(observation);
    else this.#trace.bytes(observation);
  }

  /** Returns a hash of all events and observations so far. */
  traceHash(): string {
    return this.#trace.toString();
  }

  /** Runs all events that are due by the virtual time `untilMs`. Rejects if an event throws. */
  async run(options: { readonly untilMs: number }): Promise<void> {
    const untilUs = Math.ceil(runOptions.read(options).untilMs * 1_000);
    await this.#runEvents(untilUs, () => false);
    this.#agenda.rest(untilUs);
  }

  /** Runs all events that are due within the next `ms`. */
  async advance(ms: number): Promise<void> {
    await this.run({ untilMs: this.nowMs + ms });
  }

  /**
   * Runs events until the predicate, which is checked after each event, is true.
   * @throws {@link ActorError} ACTOR_ASSERTION if it is not true within `withinMs` (default 60,000) of
   * virtual time.
   */
  async runUntil(
    predicate: () => boolean,
    options: { readonly withinMs?: number | undefined; readonly what?: string | undefined } = {},
  ): Promise<void> {
    const { withinMs, what } = waitOptions.read(options);
    const untilUs = this.#agenda.nowUs + Math.ceil(withinMs * 1_000);
    await this.#runEvents(untilUs, predicate);
    if (predicate()) return;
    this.#agenda.rest(untilUs);
    throw new ActorError(
      'ACTOR_ASSERTION',
      `Timed out after ${withinMs} virtual ms waiting for: ${what} (seed ${this.seed}, now ${this.nowMs} ms).`,
    );
  }

  /** Runs the simulation until the promise settles, and returns its result. */
  async settle<T>(
    promise: PromiseLike<T>,
    options: { readonly withinMs?: number | undefined } = {},
  ): Promise<T> {
    let isSettled = false;
    const settled = (): void => void (isSettled = true);
    promise.then(settled, settled);
    await this.runUntil(() => isSettled, { ...waitOptions.read(options), what: 'a promise' });
    return promise;
  }

  async #runEvents(untilUs: number, isDone: () => boolean): Promise<void> {
    assert(!this.#isRunning, 'the simulation is already running; await the previous run first');
    this.#isRunning = true;
    try {
      await stepOnImmediatesUntilDone(() => !isDone() && this.#runNextEvent(untilUs));
    } finally {
      this.#isRunning = false;
    }
  }

  #runNextEvent(untilUs: number): boolean {
    const taken = this.#agenda.take(untilUs);
    if (taken === undefined) return false;
    this.#eventCount += 1;
    this.#trace.number(taken.event.timeUs);
    this.#trace.number((taken.event.owner?.index ?? 0) * 4 + taken.event.phase);
    taken.body();
    return true;
  }

  #getProcess(node: string): SimulatedRuntime {
    const process = this.#processes.get(node);
    assert(process !== undefined, `"${node}" has no process`);
    return process;
  }
}

/** A running hash of all events in order. Two runs with the same seed must end with the same hash. */
class TraceHash {
  #highBits = 0x6a09e667;
  #lowBits = 0x3c6ef372;

  number(value: number): void {
    const low = value | 0;
    const high = Math.floor(value / 4_294_967_296) | 0;
    this.#lowBits = Math.imul(this.#lowBits ^ low, 0x9e3779b1) ^ (this.#highBits >>> 13);
    this.#highBits = Math.imul(this.#highBits ^ high ^ (this.#lowBits >>> 16), 0x85ebca77);
  }

  text(value: string): void {
    let sum = 0x811c9dc5;
    for (let i = 0; i < value.length; i += 1) sum = Math.imul(sum ^ value.charCodeAt(i), 0x01000193);
    this.number(sum);
    this.number(value.length);
  }

  bytes(value: Uint8Array): void {
    let sum = 0x811c9dc5;
    for (let i = 0; i < value.length; i += 1) sum = Math.imul(sum ^ (value[i] as number), 0x01000193);
    this.number(sum);
    this.number(value.length);
  }

  /** Returns the hash as 16 hexadecimal digits. */
  toString(): string {
    return [this.#highBits, this.#lowBits].map((half) => (half >>> 0).toString(16).padStart(8, '0')).join('');
  }
}
