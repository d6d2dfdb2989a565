// Turns the clock into ticks, and notices when time has passed in which this process did nothing: blocked, stopped, or asleep
// with its machine. What is due after that comes after the messages that waited meanwhile, or a node that slept would stand
// against a leader whose heartbeats it has not read.
import type { Runtime, Timer } from '@actor/core';

export interface HeartOptions {
  readonly runtime: Runtime;
  readonly tickMs: number;
  /** A longer silence of the own clock is a pause. */
  readonly pauseMs: number;
  readonly tick: (ticks: number) => void;
  /** The clock can't be trusted about the past. */
  readonly paused: () => void;
}

export class Heart {
  #options: HeartOptions;
  #timer: Timer | undefined;
  /** When the last tick was due, by the one clock, and when it came, by the other. */
  #tickedMs = 0;
  #wallMs = 0;
  #isOver = false;

  constructor(options: HeartOptions) {
    this.#options = options;
  }

  start(): void {
    this.#note(this.#options.runtime.monotonicMs());
    this.#arm();
  }

  stop(): void {
    this.#isOver = true;
    this.#timer?.cancel();
  }

  /** Ticks have another length from now on. */
  retime(times: Pick<HeartOptions, 'tickMs' | 'pauseMs'>): void {
    if (this.#isOver || times.tickMs === this.#options.tickMs) return;
    this.#options = { ...this.#options, ...times };
    this.start();
  }

  /** Brings the ticks up to now, also before something relies on them between two beats. */
  check(): void {
    const { runtime, tickMs, pauseMs, tick, paused } = this.#options;
    const elapsedMs = runtime.monotonicMs() - this.#tickedMs;
    // The monotonic clock may stand still while the machine sleeps.
    const wallMs = runtime.wallMs() - this.#wallMs;
    if (Math.max(elapsedMs, wallMs) > pauseMs) {
      this.#note(runtime.monotonicMs());
      paused();
      // Some of it counts: else a process that is stalled again and again waits for ever until an election is due. Were it all,
      // no election would end before the next one is due.
      const ticks = Math.floor(Math.min(elapsedMs, pauseMs / 2) / tickMs);
      runtime.macrotask(() => !this.#isOver && tick(ticks));
      return;
    }
    const ticks = Math.floor(elapsedMs / tickMs);
    if (ticks === 0) return;
    this.#note(this.#tickedMs + ticks * tickMs);
    tick(ticks);
  }

  #note(tickedMs: number): void {
    this.#tickedMs = tickedMs;
    this.#wallMs = this.#options.runtime.wallMs();
  }

  #arm(): void {
    const { runtime, tickMs } = this.#options;
    const restMs = this.#tickedMs + tickMs - runtime.monotonicMs();
    this.#timer?.cancel();
    this.#timer = runtime.after(Math.max(0, restMs), () => {
      this.check();
      if (!this.#isOver) this.#arm();
    });
  }
}
