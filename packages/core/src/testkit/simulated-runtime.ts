// The runtime seam of one simulated process: a clock that may drift and jump, timers on the simulation's agenda, seeded
// randomness. A process can stall, be suspended and be killed, as real ones are.

import { assert } from '../errors.ts';
import type { AsyncContext, Runtime, Timer } from '../runtime/runtime.ts';
import * as rules from '../options/rules.ts';
import { OptionTable } from '../options/table.ts';
import type { Agenda, Owner, Phase } from './agenda.ts';
import type { RandomStream } from './random-stream.ts';
import { SimulatedContext } from './simulated-context.ts';
import { reaction } from './system-turn.ts';

export interface ClockOptions {
  /**
   * How far the wall clock is ahead of true time at the start, in milliseconds.
   * @defaultValue 0
   */
  readonly offsetMs?: number | undefined;
  /**
   * How fast both clocks of the node run; real ones stay within 0.95 and 1.05.
   * @defaultValue 1
   */
  readonly rate?: number | undefined;
}

const clockOptions = new OptionTable<ClockOptions>(
  { offsetMs: { rule: rules.finite, default: 0 }, rate: { rule: rules.finite, default: 1 } },
  { others: 'any', takesNull: true },
);

export interface PauseOptions {
  /**
   * The machine sleeps: the monotonic clock stands still meanwhile, the wall clock goes on.
   * @defaultValue false
   */
  readonly suspended?: boolean | undefined;
}

const pauseOptions = new OptionTable<PauseOptions>(
  { suspended: { rule: rules.flag, default: false } },
  { others: 'any', takesNull: true },
);

/** What a process needs of the simulation that it is in. */
export interface SimulatedProcess {
  readonly node: string;
  readonly index: number;
  readonly agenda: Agenda;
  readonly random: RandomStream;
  /** The wall clock at true time 0. */
  readonly epochMs: number;
}

interface Stall {
  readonly endMs: number;
  readonly forMs: number;
}

const delayWindowMs = 10_000;

export class SimulatedRuntime implements Runtime, Owner {
  readonly node: string;
  readonly index: number;
  readonly #agenda: Agenda;
  readonly #random: RandomStream;
  readonly #epochMs: number;
  #offsetMs: number;
  #rate: number;
  // The monotonic clock read `anchorMs` when true time was `anchorUs`.
  #anchorUs: number;
  #anchorMs = 0;
  /** The latest moment that a timer was for. */
  #reachedMs = 0;
  #heldUntilUs = 0;
  #busyMs = 0;
  #speed = 1;
  #isDead = false;
  #stalls: Stall[] = [];
  /** Moves each timer that is set to where it is due when the clock runs at another rate. */
  readonly #timers = new Set<() => void>();
  /** Around all that the process does. */
  #around: ((body: () => void) => void) | undefined;
  /** The contexts that have been used, which timers and macrotasks carry on. */
  readonly #contexts: SimulatedContext<unknown>[] = [];

  constructor(process: SimulatedProcess, clock: ClockOptions = {}) {
    const { offsetMs, rate } = clockOptions.read(clock);
    this.node = process.node;
    this.index = process.index;
    this.#agenda = process.agenda;
    this.#random = process.random;
    this.#epochMs = process.epochMs;
    this.#anchorUs = process.agenda.nowUs;
    this.#offsetMs = process.agenda.nowUs / 1_000 + offsetMs;
    this.#rate = rate;
    assert(this.#rate > 0, 'a clock runs forward');
  }

  get isDead(): boolean {
    return this.#isDead;
  }

  get heldUntilUs(): number {
    return this.#heldUntilUs;
  }

  monotonicMs(): number {
    const elapsedUs = Math.max(0, this.#agenda.nowUs - this.#anchorUs);
    return Math.max(this.#reachedMs, this.#anchorMs + (elapsedUs * this.#rate) / 1_000);
  }

  wallMs(): number {
    return Math.floor(this.#epochMs + this.#offsetMs + this.monotonicMs());
  }

  after(ms: number, body: () => void): Timer {
    // As on Node, a timer takes a millisecond at least.
    const delayMs = Math.max(1, ms);
    const dueMs = this.monotonicMs() + delayMs;
    const bound = this.#bind(body);
    const agenda = this.#agenda;
    const timers = this.#timers;
    const wake = (): void => {
      // The clock may have stood still since the timer was set.
      const restMs = dueMs - this.monotonicMs();
      if (restMs > 0.000_5) {
        event = this.#schedule(restMs / this.#rate, 'timer', wake);
        return;
      }
      timers.delete(retime);
      // Rounded, the clock may be a trifle behind. Whoever has set the timer finds that its time has come.
      this.#reachedMs = Math.max(this.#reachedMs, dueMs);
      bound();
    };
    const retime = (): void => {
      agenda.cancel(event);
      event = this.#schedule(Math.max(0, dueMs - this.monotonicMs()) / this.#rate, 'timer', wake);
    };
    let event = this.#schedule(delayMs / this.#rate, 'timer', wake);
    timers.add(retime);
    return {
      cancel: () => {
        timers.delete(retime);
        agenda.cancel(event);
      },
    };
  }

  microtask(body: () => void): void {
    reaction(() => {
      if (!this.#isDead) this.#run(body);
    });
  }

  /** Takes a microsecond, so that a process that is busy for ever does not stop time. */
  macrotask(body: () => void): void {
    this.#schedule(0.001, 'macrotask', this.#bind(body));
  }

  /** Something from outside reaches the process after `ms` of true time: a packet, the end of a disk's work. */
  input(ms: number, body: () => void): Timer {
    const event = this.#schedule(ms, 'input', body);
    return { cancel: () => this.#agenda.cancel(event) };
  }

  random(): number {
    return this.#random.next();
  }

  randomBytes(length: number): Uint8Array {
    return this.#random.bytes(length);
  }

  loopDelay(): number {
    const sinceMs = this.monotonicMs() - delayWindowMs;
    this.#stalls = this.#stalls.filter((stall) => stall.endMs >= sinceMs);
    return Math.max(0, ...this.#stalls.map((stall) => stall.forMs));
  }

  busyMs(): number {
    return this.#busyMs;
  }

  /** The code that calls this computes for so long at the usual speed. Whatever the process does next waits for that. */
  work(ms: number): void {
    assert(ms >= 0 && ms < Infinity, 'work takes a finite time of at least 0 milliseconds');
    const tookMs = ms / this.#speed;
    this.#busyMs += tookMs * this.#rate;
    this.#heldUntilUs = Math.max(this.#heldUntilUs, this.#agenda.nowUs) + Math.round(tookMs * 1_000);
  }

  /** From now on the processor has this speed: at 0.5, `work` takes twice as long. */
  setSpeed(speed: number): void {
    assert(speed > 0, 'a processor has a speed above 0');
    this.#speed = speed;
  }

  asyncContext<T>(): AsyncContext<T> {
    return new SimulatedContext<T>((context) => this.#contexts.push(context));
  }

  /** The process does nothing for this long, then everything that is due at once: a blocked event loop, a stopped process. */
  pause(ms: number, options: PauseOptions = {}): void {
    const { suspended } = pauseOptions.read(options);
    const nowUs = this.#agenda.nowUs;
    const untilUs = nowUs + Math.ceil(ms * 1_000);
    if (untilUs <= this.#heldUntilUs) return;
    if (suspended) {
      this.#anchorMs = this.monotonicMs();
      this.#anchorUs = untilUs;
      this.#offsetMs += ms;
    } else {
      this.#stalls.push({ endMs: this.monotonicMs() + ms * this.#rate, forMs: ms * this.#rate });
    }
    this.#heldUntilUs = untilUs;
  }

  /** Moves the wall clock, as an operator or a time server does. The monotonic clock does not notice. */
  jump(ms: number): void {
    this.#offsetMs += ms;
  }

  /** From now on both clocks run at this rate. */
  drift(rate: number): void {
    assert(rate > 0, 'a clock runs forward');
    this.#anchorMs = this.monotonicMs();
    this.#anchorUs = Math.max(this.#anchorUs, this.#agenda.nowUs);
    this.#rate = rate;
    for (const retime of this.#timers) retime();
  }

  /** The process is gone: none of its timers, tasks and inputs ever happens. */
  kill(): void {
    this.#isDead = true;
  }

  /** From now on, all that the process does runs inside of this: so it can be told from what others do. */
  surround(around: (body: () => void) => void): void {
    this.#around = around;
  }

  enterHandler<R>(body: () => R): R {
    if (this.#around === undefined) return body();
    let result: R | undefined;
    this.#around(() => void (result = body()));
    return result as R;
  }

  #schedule(trueMs: number, phase: Phase, body: () => void): ReturnType<Agenda['schedule']> {
    return this.#agenda.schedule(this, this.#agenda.nowUs + trueMs * 1_000, phase, () => this.#run(body));
  }

  #run(body: () => void): void {
    if (this.#around === undefined) body();
    else this.#around(body);
  }

  // Node's timers run in the context of whoever set them. `AsyncLocalStorage.snapshot` would carry all contexts on, but
  // costs more than ten times what the event itself does on Node 20, so only those of this runtime are.
  #bind(body: () => void): () => void {
    return SimulatedContext.bind(this.#contexts, body);
  }
}
