// Converts elapsed time into Raft ticks, and detects pauses in which the process was blocked, stopped or
// suspended. After a pause, ticks are delivered after the queued messages. Otherwise the node would start an
// election against a leader whose heartbeats it has not read yet.
import type { Runtime, Timer } from '@actor/core';
import { momentOf } from '@actor/core/plugin';

export interface TickerOptions {
  readonly runtime: Runtime;
  readonly tickMs: number;
  /** The gap between two ticks above which the process counts as paused. */
  readonly pauseMs: number;
  readonly tick: (ticks: number) => void;
  /** Called after a pause, when leases based on the elapsed time are no longer safe. */
  readonly onPause: () => void;
}

export class Ticker {
  #options: TickerOptions;
  #timer: Timer | undefined;
  /** The monotonic time at which the last tick was due. */
  #lastTickDueMs = 0;
  #lastTickWallMs = 0;
  #isStopped = false;

  constructor(options: TickerOptions) {
    this.#options = options;
  }

  start(): void {
    this.#recordTick(this.#options.runtime.monotonicMs());
    this.#scheduleNextTick();
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  /** Changes the tick interval and the pause threshold. */
  setIntervals(times: Pick<TickerOptions, 'tickMs' | 'pauseMs'>): void {
    if (this.#isStopped || times.tickMs === this.#options.tickMs) return;
    this.#options = { ...this.#options, ...times };
    this.start();
  }

  /**
   * Delivers all ticks that are due. Also called between ticks, before a decision that depends on the time.
   */
  catchUp(): void {
    const { runtime, tickMs, pauseMs, tick, onPause } = this.#options;
    const elapsedMs = runtime.monotonicMs() - this.#lastTickDueMs;
    // Check the wall clock too, because the monotonic clock may stop while the machine is suspended.
    const wallMs = momentOf(runtime).wallMs - this.#lastTickWallMs;
    if (Math.max(elapsedMs, wallMs) > pauseMs) {
      this.#recordTick(runtime.monotonicMs());
      onPause();
      // The process was paused. Count at most half of the pause threshold, `pauseMs`, as elapsed time. If the
      // pause didn't count at all, a process that stalls repeatedly would never reach its election timeout.
      // If it counted in full, every pause would time out the election in progress.
      const ticks = Math.floor(Math.min(elapsedMs, pauseMs / 2) / tickMs);
      runtime.macrotask(() => !this.#isStopped && tick(ticks));
      return;
    }
    const ticks = Math.floor(elapsedMs / tickMs);
    if (ticks === 0) return;
    this.#recordTick(this.#lastTickDueMs + ticks * tickMs);
    tick(ticks);
  }

  #recordTick(tickedMs: number): void {
    this.#lastTickDueMs = tickedMs;
    this.#lastTickWallMs = momentOf(this.#options.runtime).wallMs;
  }

  #scheduleNextTick(): void {
    const { runtime, tickMs } = this.#options;
    const remainingMs = this.#lastTickDueMs + tickMs - runtime.monotonicMs();
    this.#timer?.cancel();
    this.#timer = runtime.after(Math.max(0, remainingMs), () => {
      this.catchUp();
      if (!this.#isStopped) this.#scheduleNextTick();
    });
  }
}
