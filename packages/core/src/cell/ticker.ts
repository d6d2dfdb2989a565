// Implements the async iterator of `ctx.every(ms)`. Ticks are aligned to the start time, so they don't drift,
// and are produced on demand, so they don't pile up. The iterator ends when its signal aborts or the actor's
// timers are cancelled.

import { onAbort } from '../abort.ts';
import type { Runtime, Timer } from '../runtime/runtime.ts';
import { applicationClockOf, type TimerClock } from '../runtime/time-skipping.ts';
import type { Timers } from './timers.ts';

export interface TickerOptions {
  readonly runtime: Runtime;
  readonly everyMs: number;
  readonly signal: AbortSignal;
  readonly timers?: Timers | undefined;
}

const doneResult: IteratorResult<number> = { value: undefined, done: true };

export class Ticker implements AsyncIterableIterator<number>, Timer {
  readonly #clock: TimerClock;
  readonly #everyMs: number;
  readonly #timers: Timers | undefined;
  readonly #startMs: number;
  #removeAbortListener: (() => void) | undefined;
  #tickNumber = 0;
  #timer: Timer | undefined;
  #pendingReads: ((result: IteratorResult<number>) => void)[] = [];
  #hasEnded: boolean;

  /** @throws {@link ActorError} ACTOR_TIMERS_FULL if the actor already has `timersMax` timers. */
  constructor({ runtime, everyMs, signal, timers }: TickerOptions) {
    this.#clock = applicationClockOf(runtime);
    this.#everyMs = everyMs;
    this.#timers = timers;
    this.#startMs = this.#clock.monotonicMs();
    this.#hasEnded = signal.aborted;
    if (this.#hasEnded) return;
    timers?.add(this);
    this.#removeAbortListener = onAbort(signal, () => this.cancel());
  }

  next(): Promise<IteratorResult<number>> {
    if (this.#hasEnded) return Promise.resolve(doneResult);
    return new Promise((resolve) => {
      this.#pendingReads.push(resolve);
      if (this.#timer === undefined) this.#scheduleNextTick();
    });
  }

  return(): Promise<IteratorResult<number>> {
    this.cancel();
    return Promise.resolve(doneResult);
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  cancel(): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#timer?.cancel();
    this.#timers?.remove(this);
    this.#removeAbortListener?.();
    for (const waiter of this.#pendingReads.splice(0)) waiter(doneResult);
  }

  /** The number of the most recent tick that is due. */
  get #latestTick(): number {
    return Math.floor((this.#clock.monotonicMs() - this.#startMs) / this.#everyMs);
  }

  #scheduleNextTick(): void {
    this.#tickNumber = Math.max(this.#tickNumber + 1, this.#latestTick);
    const dueMs = this.#startMs + this.#tickNumber * this.#everyMs;
    this.#timer = this.#clock.after(Math.max(0, dueMs - this.#clock.monotonicMs()), () => {
      this.#timer = undefined;
      // A late tick replaces the ticks that were missed.
      this.#tickNumber = Math.max(this.#tickNumber, this.#latestTick);
      this.#pendingReads.shift()?.({ value: this.#tickNumber, done: false });
      if (this.#pendingReads.length > 0) this.#scheduleNextTick();
    });
  }
}
